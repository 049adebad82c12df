#include "daemon/readiness.hpp"

#include <unistd.h>

#include "common/controls.hpp"
#include "daemon/log.hpp"

namespace shardbusd {
namespace {

// What the ready line tells; the rest of the status is for shardbusctl.
struct Addresses {
  std::string peer, gossip;
  MSGPACK_DEFINE_MAP(peer, gossip)
};

std::string ready_line(const shardbus::Node& node, const DaemonOptions& options, const Urls& urls) {
  std::string line = "ready name=" + node.name() + " listen=" + node.listen_address();
  const auto addresses =
      node.entity("$node", "").ask<Addresses>("status", msgpack::type::nil_t(), milliseconds(1000));
  if (addresses) line += " peer=" + addresses->peer + " gossip=" + addresses->gossip;
  line += " cluster=" + one_line(options.node.cluster) + " pid=" + std::to_string(::getpid());
  if (!urls.http.empty()) line += " http=" + urls.http;
  if (!urls.gateway.empty()) line += " gateway=" + urls.gateway;
  const shardbus::PlainPorts ports = node.ports();
  if (!ports.pull_listen.empty()) line += " pull=" + ports.pull_listen;
  if (!ports.pub_listen.empty()) line += " pub=" + ports.pub_listen;
  return line + "\n";
}

bool write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

}  // namespace

bool wait_until_ready(const shardbus::Node& node) {
  shardbus::Status up;
  do up = node.wait_ready(milliseconds(60'000));
  while (up.code() == shardbus::Errc::timeout);
  return static_cast<bool>(up);
}

void announce_ready(const shardbus::Node& node, const Config& config, const Urls& urls) {
  const std::string line = ready_line(node, config.options, urls);
  // A closed stdout is no reason to stop serving.
  (void)write_all(STDOUT_FILENO, shardbus_tools::escape_controls(line));
  if (config.request.ready_fd >= 0 && !write_all(config.request.ready_fd, line))
    config.options.node.log(
        shardbus::LogLevel::warn, "daemon.ready_fd",
        "descriptor " + std::to_string(config.request.ready_fd) + " cannot be written");
}

}  // namespace shardbusd
