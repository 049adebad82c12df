// IPv4 and IPv6 literals, written without brackets. Nothing here resolves a name or blocks.
#pragma once

#include <sys/socket.h>
#include <cstdint>
#include <optional>
#include <string>

namespace shardbus::transport {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  [[nodiscard]] int family() const { return storage.ss_family; }
  [[nodiscard]] sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  // The shortest form of the address, with the zone of a link-local one.
  [[nodiscard]] std::string host() const;
};

// Nothing if `host` is not a literal. An IPv6 literal may have a zone: "fe80::1%eth0".
std::optional<SocketAddress> socket_address(const std::string& host, std::uint16_t port = 0);

[[nodiscard]] inline bool is_literal(const std::string& host) {
  return socket_address(host).has_value();
}
[[nodiscard]] inline bool is_ipv6(const std::string& host) {
  return host.find(':') != std::string::npos;
}
// These two expect the shortest form, which parse_endpoint and the resolver return.
[[nodiscard]] inline bool is_wildcard(const std::string& host) {
  return host == "0.0.0.0" || host == "::" || host == "*";
}
[[nodiscard]] inline bool is_loopback(const std::string& host) {
  return host.starts_with("127.") || host == "::1";
}
// Whether this machine can listen on the literal.
[[nodiscard]] bool can_bind(const std::string& host);

}  // namespace shardbus::transport
