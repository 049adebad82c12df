#include "http/gateway/proxies.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

#include "http/text.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::http {
namespace {

std::optional<std::array<unsigned char, 16>> as_ipv6(const std::string& address) {
  const std::string text = transport::is_ipv6(address) ? address : "::ffff:" + address;
  std::array<unsigned char, 16> bytes{};
  if (::inet_pton(AF_INET6, text.substr(0, text.find('%')).c_str(), bytes.data()) != 1 ||
      (!transport::is_ipv6(address) && address.find('.') == std::string::npos))
    return std::nullopt;
  return bytes;
}

// Removes and returns the last item of a list with commas; empty if there is none.
std::string_view take_last(std::string_view& list) {
  list = list.substr(0, list.find_last_not_of(", \t") + 1);
  const std::size_t start = list.rfind(',') + 1;
  return transport::trimmed(std::exchange(list, list.substr(0, start)).substr(start));
}

}  // namespace

Result<Proxies> Proxies::parse(const std::vector<std::string>& texts) {
  Proxies proxies;
  for (const std::string& text : texts) {
    std::string_view length = text;
    const std::string host(take_until(length, '/'));
    const unsigned most = transport::is_ipv6(host) ? 128 : 32;
    unsigned bits = most;
    const char* const end = length.data() + length.size();
    const bool has_length = host.size() < text.size();
    const auto read = std::from_chars(length.data(), end, bits);
    const auto address = as_ipv6(host);
    if (!address || bits > most || (has_length && (read.ec != std::errc() || read.ptr != end))) {
      return Status(Errc::invalid_argument,
                    "'" + excerpt(text) + "' must be an IP address, or a network as 10.0.0.0/8");
    }
    proxies.networks_.push_back({*address, bits + 128 - most});
  }
  return proxies;
}

bool Proxies::includes(const std::string& address) const {
  const auto bytes = as_ipv6(address);
  return bytes && std::ranges::any_of(networks_, [&bytes](const Network& one) {
           for (unsigned bit = 0; bit < one.bits; ++bit) {
             if ((((*bytes)[bit / 8] ^ one.address[bit / 8]) & (0x80 >> (bit % 8))) != 0)
               return false;
           }
           return true;
         });
}

std::string Proxies::client_of(const Exchange& exchange) const {
  std::string address = exchange.peer();
  const std::string hops = exchange.header_list("X-Forwarded-For");
  for (std::string_view rest = hops; includes(address);) {
    std::string earlier(take_last(rest));
    // What is no address must not reach the log.
    if (earlier.find('%') != std::string::npos || !as_ipv6(earlier)) break;
    address = std::move(earlier);
  }
  return address;
}

std::string Proxies::forwarded(const Exchange& exchange, std::string_view header) const {
  const std::string values = exchange.header_list(header);
  std::string_view rest = values;
  return !values.empty() && has_sent(exchange) ? lower_case(take_last(rest)) : "";
}

}  // namespace shardbus::http
