#include "common/address.hpp"

#include <arpa/inet.h>
#include <net/if.h>
#include <array>
#include <charconv>

#include "common/words.hpp"

namespace shardbus_tools {
namespace {

constexpr std::size_t kHostBytesMax = 253;
constexpr std::string_view kHostLetters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

bool take_scheme(std::string_view& text, std::string_view scheme) {
  if (normal_word(text.substr(0, scheme.size())) != scheme) return false;
  text.remove_prefix(scheme.size());
  return true;
}

// With an optional zone, which is an interface or its number: "fe80::1%eth0".
std::optional<std::string> parse_ipv6(const std::string& host) {
  const std::size_t percent = host.find('%');
  in6_addr bytes{};
  if (inet_pton(AF_INET6, host.substr(0, percent).c_str(), &bytes) != 1) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  const std::string shortest = inet_ntop(AF_INET6, &bytes, text.data(), text.size());
  if (percent == std::string::npos) return shortest;
  const std::string zone = host.substr(percent + 1);
  const bool numeric = zone.find_first_not_of("0123456789") == std::string::npos;
  const bool exists = numeric ? zone.find_first_not_of('0') != std::string::npos
                              : if_nametoindex(zone.c_str()) != 0;
  return exists ? std::optional(shortest + "%" + zone) : std::nullopt;
}

std::optional<std::string> parse_host(const std::string& host) {
  if (host == "*") return host;
  if (host.size() > kHostBytesMax || host.find('\0') != std::string::npos) return std::nullopt;
  if (host.find_first_not_of(kHostLetters) != std::string::npos) return parse_ipv6(host);
  if (host.find_first_not_of("0123456789.") != std::string::npos) return host;
  in_addr bytes{};
  if (inet_aton(host.c_str(), &bytes) == 0) return std::nullopt;
  return inet_ntoa(bytes);
}

}  // namespace

std::string Address::text() const {
  return "tcp://" + (is_ipv6() ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::optional<Address> parse_address(std::string_view text) {
  text = trimmed(text);
  take_scheme(text, "tcp://");
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  std::string_view written = text.substr(0, colon);
  if (written.starts_with('[') && written.ends_with(']')) {
    written = written.substr(1, written.size() - 2);
  } else if (written.find(':') != std::string_view::npos) {
    return std::nullopt;
  }
  const std::optional<std::string> host = parse_host(std::string(written));
  const char* end = text.data() + text.size();
  std::uint16_t port = 0;
  const auto [stop, error] = std::from_chars(text.data() + colon + 1, end, port);
  if (!host || error != std::errc() || stop != end) return std::nullopt;
  return Address{*host, port};
}

std::optional<Address> parse_advertise(std::string_view text) {
  const std::string host(trimmed(text));
  if (auto whole = parse_address(host)) return whole->port != 0 ? whole : std::nullopt;
  return parse_address(parse_ipv6(host) ? "[" + host + "]:0" : host + ":0");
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
