#include "transport/endpoint.hpp"

#include <arpa/inet.h>
#include <strings.h>
#include <algorithm>
#include <charconv>
#include <optional>

#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

constexpr std::size_t kHostBytesMax = 253;
constexpr std::string_view kHostLetters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

Status bad_endpoint(std::string_view text, const char* why) {
  return {Errc::bad_address, "\"" + std::string(text) + "\": " + why +
                                 "; write tcp://HOST:PORT, for example tcp://127.0.0.1:7400"};
}

// Literals are returned in their shortest form, so that equal addresses are equal texts.
std::optional<std::string> parse_host(const std::string& host) {
  if (host == "*") return host;
  if (host.size() > kHostBytesMax || host.find('\0') != std::string::npos) return std::nullopt;
  if (const auto literal = socket_address(host)) return literal->host();
  if (host.find_first_not_of(kHostLetters) != std::string::npos) return std::nullopt;
  if (host.find_first_not_of("0123456789.") != std::string::npos) return host;
  in_addr abbreviated{};  // such as 127.1
  if (inet_aton(host.c_str(), &abbreviated) == 0) return std::nullopt;
  return inet_ntoa(abbreviated);
}

}  // namespace

std::string Endpoint::text() const {
  return "tcp://" + (is_ipv6(host) ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<Endpoint> parse_endpoint(std::string_view text) {
  std::string_view rest = trimmed(text);
  if (!take_scheme(rest, "tcp://") && rest.find("://") != std::string_view::npos)
    return bad_endpoint(text, "has a scheme other than tcp://");
  const auto colon = rest.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || rest.ends_with(']'))
    return bad_endpoint(text, "has no host or no port");
  std::string_view written = rest.substr(0, colon);
  if (written.starts_with('[') && written.ends_with(']')) {
    written = written.substr(1, written.size() - 2);
  } else if (written.find(':') != std::string_view::npos) {
    return bad_endpoint(text, "has a colon in its host; IPv6 needs brackets, as in [::1]:7400");
  }
  const std::optional<std::string> host = parse_host(std::string(written));
  if (!host) return bad_endpoint(text, "has a host that is neither a name nor an IP address");
  const std::string_view digits = rest.substr(colon + 1);
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size())
    return bad_endpoint(text, "has a port that is not a number from 0 to 65535");
  return Endpoint{*host, port};
}

Result<Endpoint> parse_destination(std::string_view text) {
  Result<Endpoint> parsed = parse_endpoint(text);
  if (parsed && parsed->port == 0) return bad_endpoint(text, "nobody can be reached at port 0");
  if (parsed && parsed->host == "*") return bad_endpoint(text, "nobody can be reached at host *");
  return parsed;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n\v\f";
  const std::size_t begin = text.find_first_not_of(kSpace);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kSpace) - begin + 1);
}

bool take_scheme(std::string_view& text, std::string_view scheme) {
  if (text.size() < scheme.size() || strncasecmp(text.data(), scheme.data(), scheme.size()) != 0)
    return false;
  text.remove_prefix(scheme.size());
  return true;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    const std::string_view item = trimmed(text.substr(0, comma));
    if (!item.empty()) items.emplace_back(item);
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return items;
}

}  // namespace shardbus::transport
