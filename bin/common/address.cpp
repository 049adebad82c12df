#include "common/address.hpp"

#include <algorithm>
#include <shardbus/detail/address.hpp>

#include "common/words.hpp"

namespace shardbus_tools {
namespace {

bool take_scheme(std::string_view& text, std::string_view scheme) {
  if (normal_word(text.substr(0, scheme.size())) != scheme) return false;
  text.remove_prefix(scheme.size());
  return true;
}

}  // namespace

std::string Address::text() const {
  return "tcp://" + (is_ipv6() ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::optional<Address> parse_address(std::string_view text) {
  // The zone of "[fe80::1%2]:1" is printed as it was typed, and the node checks its number's range.
  const std::size_t percent = std::min(text.find('%'), text.size());
  const std::string_view zone = text.substr(percent, text.rfind(']') - percent);
  std::string checked(text);
  if (zone.find_first_not_of("0123456789", 1) == std::string_view::npos &&
      zone.find_first_not_of('0', 1) != std::string_view::npos)
    checked.replace(percent + 1, zone.size() - 1, std::string(zone.size() - 2, '0') + "1");
  Address address;
  if (!shardbus::detail::split_address(checked, address.host, address.port)) return std::nullopt;
  address.host = address.host.substr(0, address.host.find('%')).append(zone);
  return address;
}

std::optional<Address> parse_advertise(std::string_view text) {
  const std::string host(trimmed(text));
  if (auto whole = parse_address(host)) return whole->port != 0 ? whole : std::nullopt;
  if (auto bare = parse_address("[" + host + "]:0")) return bare;
  return parse_address(host + ":0");
}

std::optional<Seed> parse_seed(std::string_view text) {
  text = trimmed(text);
  if (take_scheme(text, "file://")) {
    if (text.size() < 2 || text.front() != '/') return std::nullopt;
    return Seed{"file://" + std::string(text), std::nullopt};
  }
  const bool name = take_scheme(text, "dns://");
  const auto address = parse_address((name ? "tcp://" : "") + std::string(text));
  if (!address || address->host == "*") return std::nullopt;
  return Seed{name ? address->text().replace(0, 3, "dns") : address->text(), address};
}

}  // namespace shardbus_tools
