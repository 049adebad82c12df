// shardbusd: one node of a cluster as a process of its own. bin/docs/running.md is its manual.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <future>
#include <optional>
#include <shardbus/shardbus.hpp>
#include <string>
#include <vector>

#include "daemon/builtin_types.hpp"
#include "daemon/config.hpp"
#include "daemon/exit_codes.hpp"
#include "daemon/log.hpp"
#include "daemon/observability.hpp"
#include "daemon/resources.hpp"
#include "daemon/signals.hpp"

namespace shardbusd {
namespace {

using shardbus::Errc;
using shardbus::Node;
using shardbus::Status;

// A node that never became ready owns nothing that a hand-over could save.
constexpr milliseconds kLeaveBeforeReady{1000};
// One that comes sooner after the first is the same one, sent twice: `timeout` signals its child
// and then the whole group, and a shell signals the group that its own child is in.
constexpr milliseconds kSameSignal{250};

Environment environment_of(char** variables) {
  Environment all;
  for (char** variable = variables; *variable != nullptr; ++variable) {
    const std::string_view text(*variable);
    const std::size_t equals = std::min(text.find('='), text.size());
    all.emplace_back(text.substr(0, equals), text.substr(std::min(equals + 1, text.size())));
  }
  return all;
}

Exit fail(Exit code, const std::string& text) {
  std::fprintf(stderr, "shardbusd: error: %s\n", text.c_str());
  return code;
}

Exit exit_of(const Status& status) {
  switch (status.code()) {
    case Errc::bad_address:
    case Errc::address_in_use:
      return Exit::address;
    case Errc::exhausted:
      return Exit::resources;
    case Errc::invalid_argument:
      return Exit::usage;
    default:
      return Exit::runtime_failure;
  }
}

// Before a node has joined, only its stores give these errors.
Exit exit_of_start(const Status& status) {
  switch (status.code()) {
    case Errc::store_unavailable:
    case Errc::unknown_outcome:
      return Exit::store_unavailable;
    case Errc::not_authorised:
    case Errc::store_corrupt:
    case Errc::version_mismatch:
    case Errc::config_mismatch:
      return Exit::store_refused;
    default:
      return exit_of(status);
  }
}

// What the ready line tells; the rest of the status is for shardbusctl.
struct Addresses {
  std::string peer, gossip;
  MSGPACK_DEFINE_MAP(peer, gossip)
};

std::string ready_line(const Node& node, const DaemonOptions& options, const std::string& http) {
  std::string line = "ready name=" + node.name() + " listen=" + node.listen_address();
  const auto addresses =
      node.entity("$node", "").ask<Addresses>("status", msgpack::type::nil_t(), milliseconds(1000));
  if (addresses) line += " peer=" + addresses->peer + " gossip=" + addresses->gossip;
  line += " cluster=" + one_line(options.node.cluster) + " pid=" + std::to_string(::getpid());
  return line + (http.empty() ? "" : " http=" + http) + "\n";
}

Exit say(const std::string& text) {
  return std::fputs(text.c_str(), stdout) < 0 ? Exit::runtime_failure : Exit::ok;
}

bool write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

// Waits until the node takes part in a cluster, then says so once.
void announce_when_ready(const Node& node, const Config& config, const std::string& http,
                         std::atomic<bool>& ready) {
  Status up;
  do up = node.wait_ready(milliseconds(60'000));
  while (up.code() == Errc::timeout);
  if (!up) return;
  ready = true;
  const std::string line = ready_line(node, config.options, http);
  // A closed stdout is no reason to stop serving.
  (void)write_all(STDOUT_FILENO, line);
  if (config.request.ready_fd >= 0 && !write_all(config.request.ready_fd, line))
    config.options.node.log(
        shardbus::LogLevel::warn, "daemon.ready_fd",
        "descriptor " + std::to_string(config.request.ready_fd) + " cannot be written");
}

void log_signal(const DaemonOptions& options, int signal, const char* what) {
  options.node.log(shardbus::LogLevel::info, "daemon.signal",
                   std::string("name=") + (signal == SIGINT ? "SIGINT" : "SIGTERM") + " " + what);
}

// Waits for the end of the work (0), or for a signal that is not the first one once more.
int wait_for_second(Signals& signals, const Background& work) {
  const auto first = std::chrono::steady_clock::now();
  int signal = 0;
  do signal = signals.wait(&work);
  while (signal != 0 && std::chrono::steady_clock::now() - first < kSameSignal);
  return signal;
}

// Hands everything over, unless a second signal comes.
Exit leave(Node& node, Signals& signals, const DaemonOptions& options, milliseconds deadline) {
  Status left;
  std::optional<Background> leaving(std::in_place, [&] { left = node.leave(deadline); });
  if (const int second = wait_for_second(signals, *leaving); second != 0) {
    log_signal(options, second, "second signal: stopping at once");
    std::_Exit(static_cast<int>(Exit::second_signal));
  }
  leaving.reset();  // joins: a readable descriptor alone does not order what the thread wrote
  if (left) return Exit::ok;
  return fail(left.code() == Errc::timeout ? Exit::leave_timeout : Exit::runtime_failure,
              "leaving the cluster: " + left.message() +
                  (left.text().starts_with("shards were not") ? "; raise --leave-timeout" : ""));
}

Exit serve(Node& node, Signals& signals, const Config& config, const std::string& http) {
  const DaemonOptions& options = config.options;
  std::atomic<bool> ready = false;
  // Ends at latest when the node stops, as wait_ready() does.
  const Background announcing([&] { announce_when_ready(node, config, http, ready); });
  int signal = signals.wait(&announcing);
  if (signal == 0 && !ready)
    return fail(Exit::runtime_failure, "the node stopped before it was ready");
  if (signal == 0) signal = signals.wait();
  log_signal(options, signal, ready ? "leaving the cluster" : "not ready yet: stopping");
  const milliseconds deadline =
      ready ? options.leave_timeout : std::min(kLeaveBeforeReady, options.leave_timeout);
  const Exit end = leave(node, signals, options, deadline);
  node.stop();
  if (!ready || end == Exit::ok)
    options.node.log(shardbus::LogLevel::info, "daemon.stopped", "name=" + node.name());
  return ready ? end : Exit::ok;
}

// A silent database holds up the start for store_timeout, which a signal must not wait for.
shardbus::Result<Node> start_node(const DaemonOptions& options, Signals& signals) {
  std::packaged_task<shardbus::Result<Node>()> start([&] { return Node::start(options.node); });
  auto started = start.get_future();
  const Background starting([&] { start(); });
  if (const int signal = signals.wait(&starting); signal != 0) {
    if (started.wait_for(kLeaveBeforeReady / 2) != std::future_status::ready) {
      log_signal(options, signal,
                 options.node.store.url.empty() ? "still starting: stopping"
                                                : "the store has not opened yet: stopping");
      std::_Exit(static_cast<int>(Exit::ok));
    }
    (void)std::raise(signal);  // for serve(), as the node may have joined by now
  }
  return started.get();
}

Exit run(Config& config, Signals& signals) {
  DaemonOptions& options = config.options;
  options.node.log = stderr_sink(options.log_format, options.log_level);
  if (const std::string missing = raise_descriptor_limit(options.node.sessions); !missing.empty())
    return fail(Exit::resources, missing);
  Observability observability;
  if (const Status started = observability.start_exporter(options); !started)
    return fail(exit_of(started), "otlp_endpoint: " + started.message());
  shardbus::Result<Node> node = start_node(options, signals);
  if (!node) return fail(exit_of_start(node.error()), node.error().message());
  options.node.log(shardbus::LogLevel::info, "daemon.started",
                   "name=" + node->name() + " listen=" + node->listen_address());
  if (const Status started = observability.start_endpoint(*node, options); !started)
    return fail(exit_of(started), "http_listen: " + started.message());
  if (options.builtin_types) {
    if (const Status hosted = host_builtin_types(*node, options.builtin); !hosted)
      return fail(exit_of(hosted), "built-in entity types: " + hosted.message());
  }
  return serve(*node, signals, config, observability.url());
}

Exit refuse(const Config& config) {
  for (const std::string& problem : config.problems) fail(Exit::usage, problem);
  return Exit::usage;
}

// The start needs them, too; an address is tried only by binding it.
Exit check_resources(const Config& config) {
  constexpr std::string_view kFile = "file://";
  for (const std::string& seed : config.options.node.seeds) {
    // It may come later: a node that waits for it goes on trying.
    const bool absent = seed.starts_with(kFile) && ::access(seed.c_str() + kFile.size(), R_OK) != 0;
    if (absent)
      std::fprintf(stderr, "shardbusd: warning: seeds: %s cannot be read: %s\n", seed.c_str(),
                   std::strerror(errno));
  }
  const std::string missing = raise_descriptor_limit(config.options.node.sessions);
  return missing.empty() ? Exit::ok : fail(Exit::resources, missing);
}

Exit main_with(const std::vector<std::string>& arguments, const Environment& environment) {
  Config config = load_config(arguments, environment);
  const Request& request = config.request;
  if (request.action == Action::help) return say(request.help);
  if (request.action == Action::version)
    return say(std::string("shardbusd ") + shardbus::kVersion + "\n");
  if (!config.problems.empty()) return refuse(config);
  if (request.action == Action::check_config) return check_resources(config);
  if (request.action == Action::print_config)
    return say(request.json ? print_config_json(config) : print_config(config));
  Signals signals;
  return run(config, signals);
}

}  // namespace
}  // namespace shardbusd

int main(int count, char** arguments) {
  try {
    return static_cast<int>(shardbusd::main_with({arguments + 1, arguments + count},
                                                 shardbusd::environment_of(::environ)));
  } catch (const std::exception& error) {
    std::fprintf(stderr, "shardbusd: error: %s\n", error.what());
    return static_cast<int>(shardbusd::Exit::runtime_failure);
  }
}
