#include "transport/ip_address.hpp"

#include <arpa/inet.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>
#include <array>
#include <charconv>

namespace shardbus::transport {
namespace {

// 0: this machine has no such interface.
std::uint32_t zone_number(const std::string& zone) {
  std::uint32_t number = 0;
  const char* end = zone.data() + zone.size();
  return std::from_chars(zone.data(), end, number).ptr == end ? number
                                                              : if_nametoindex(zone.c_str());
}

}  // namespace

std::string SocketAddress::host() const {
  std::array<char, NI_MAXHOST> text{};
  getnameinfo(get(), size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

std::optional<SocketAddress> socket_address(const std::string& host, std::uint16_t port) {
  SocketAddress address;
  auto* v4 = reinterpret_cast<sockaddr_in*>(&address.storage);
  if (inet_pton(AF_INET, host.c_str(), &v4->sin_addr) == 1) {
    v4->sin_family = AF_INET;
    v4->sin_port = htons(port);
    address.size = sizeof *v4;
    return address;
  }
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&address.storage);
  const std::size_t zone = host.find('%');
  if (inet_pton(AF_INET6, host.substr(0, zone).c_str(), &v6->sin6_addr) != 1) return std::nullopt;
  if (zone != std::string::npos) {
    v6->sin6_scope_id = zone_number(host.substr(zone + 1));
    if (v6->sin6_scope_id == 0) return std::nullopt;
  }
  v6->sin6_family = AF_INET6;
  v6->sin6_port = htons(port);
  address.size = sizeof *v6;
  return address;
}

bool can_bind(const std::string& host) {
  const std::optional<SocketAddress> address = socket_address(host);
  if (!address) return false;
  const int descriptor = ::socket(address->family(), SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const bool bound = ::bind(descriptor, address->get(), address->size) == 0;
  ::close(descriptor);
  return bound;
}

}  // namespace shardbus::transport
