#include "daemon/lifecycle.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <memory>
#include <optional>

#include "daemon/audit_log.hpp"
#include "daemon/builtin_types.hpp"
#include "daemon/failure.hpp"
#include "daemon/hangups.hpp"
#include "daemon/log.hpp"
#include "daemon/observability.hpp"
#include "daemon/readiness.hpp"
#include "daemon/reload.hpp"
#include "daemon/resources.hpp"
#include "daemon/service_manager.hpp"
#include "daemon/signals.hpp"
#include "os/threads.hpp"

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
Exit leave(Node& node, GatewayPort& gateway, Signals& signals, const DaemonOptions& options,
           milliseconds deadline) {
  Status left;
  std::optional<Background> leaving(std::in_place, [&] { left = gateway.leave(node, deadline); });
  if (const int second = wait_for_second(signals, *leaving); second != 0) {
    log_signal(options, second, "second signal: stopping at once");
    std::_Exit(static_cast<int>(Exit::second_signal));
  }
  leaving.reset();  // joins: a readable descriptor alone does not order what the thread wrote
  if (left) return Exit::ok;
  return fail(left.code() == Errc::timeout ? Exit::leave_timeout : Exit::runtime_failure,
              "leaving the cluster: " + left.message());
}

Exit serve(Node& node, GatewayPort& gateway, Signals& signals, ServiceManager& manager,
           const Config& config, const Urls& urls) {
  const DaemonOptions& options = config.options;
  std::atomic<bool> ready = false;
  // Ends at latest when the node stops, as wait_ready() does.
  const Background announcing([&] {
    if (!wait_until_ready(node)) return;
    ready = true;
    manager.ready();
    announce_ready(node, config, urls);
  });
  int signal = signals.wait(&announcing);
  if (signal == 0 && !ready)
    return fail(Exit::runtime_failure, "the node stopped before it was ready");
  if (signal == 0) signal = signals.wait();
  manager.stopping();
  log_signal(options, signal, ready ? "leaving the cluster" : "not ready yet: stopping");
  const milliseconds deadline =
      ready ? options.leave_timeout : std::min(kLeaveBeforeReady, options.leave_timeout);
  const Exit end = leave(node, gateway, signals, options, deadline);
  node.stop();
  if (!ready || end == Exit::ok)
    options.node.log(shardbus::LogLevel::info, "daemon.stopped", "name=" + node.name());
  return ready ? end : Exit::ok;
}

// A silent database holds up the start for store_timeout, which a signal must not wait for.
shardbus::Result<Node> start_node(const DaemonOptions& options, Signals& signals) {
  std::packaged_task<shardbus::Result<Node>()> start(
      [&] { return Node::start_with_ports(options.node, options.ports); });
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

}  // namespace

Exit run(Config& config) {
  Signals signals;
  DaemonOptions& options = config.options;
  options.node.log = stderr_sink(options.log_format, options.log_level);
  for (const std::string& warning : config.warnings)
    options.node.log(shardbus::LogLevel::warn, "daemon.environment", warning);
  if (const std::string missing = raise_descriptor_limit(options.node.sessions); !missing.empty())
    return fail(Exit::resources, missing);
  std::unique_ptr<AuditLog> audit;
  if (!options.audit_log.empty()) {
    audit = std::make_unique<AuditLog>(options.audit_log, options.node.log);
    if (const Status opened = audit->open(); !opened)
      return fail(Exit::usage, "audit_log: " + opened.text());
    options.node.security.audit = audit->sink();
  }
  Observability observability;
  if (const Status started = observability.start_exporter(options); !started)
    return fail(exit_of(started), "otlp_endpoint: " + started.message());
  shardbus::Result<Node> node = start_node(options, signals);
  if (!node) return fail(exit_of_start(node.error()), node.error().message());
  options.node.log(shardbus::LogLevel::info, "daemon.started",
                   "name=" + node->name() + " listen=" + node->listen_address());
  GatewayPort gateway;
  if (const Status started = gateway.start(*node, options); !started)
    return fail(exit_of(started), "gateway_listen: " + started.message());
  if (const Status started = observability.start_endpoint(*node, options, gateway); !started)
    return fail(exit_of(started), "http_listen: " + started.message());
  if (options.builtin_types) {
    if (const Status hosted = host_builtin_types(*node, options.builtin); !hosted)
      return fail(exit_of(hosted), "built-in entity types: " + hosted.message());
  }
  if (options.builtin_topic) {
    if (const Status hosted = node->host(topic_type(options.builtin, options.topic)); !hosted)
      return fail(exit_of(hosted), "builtin_topic: " + hosted.message());
  }
  ServiceManager manager(options.node.log);
  const Hangups hangups([&] {
    manager.reloading();
    reload(options, *node, observability, gateway, audit.get());
    manager.reloaded();
  });
  return serve(*node, gateway, signals, manager, config, {observability.url(), gateway.url()});
}

void exit_if_dialing(int code) {
  if (shardbus::os::thread_named("sb-store-dial") == 0) return;
  (void)std::fflush(nullptr);
  std::_Exit(code);
}

}  // namespace shardbusd
