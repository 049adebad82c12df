// The grammar of addresses and address lists. The programs reach it through
// shardbus/detail/address.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/status.hpp"

namespace shardbus::transport {

// Shape: host is a name, "*", an IPv4 literal, or an IPv6 literal without its brackets.
struct Endpoint {
  std::string host;
  std::uint16_t port = 0;
  // "tcp://HOST:PORT"
  [[nodiscard]] std::string text() const;
};

// "[tcp://]HOST:PORT", with the scheme in any case, an IPv6 host in brackets, and any white space
// around it. Errors: bad_address with the text and what is wrong with it.
Result<Endpoint> parse_endpoint(std::string_view text);
// The same for an address to connect to, which excludes port 0 and the host "*".
Result<Endpoint> parse_destination(std::string_view text);

std::string_view trimmed(std::string_view text);
// Removes a leading `scheme`, such as "tcp://", in any case. False: there is none.
bool take_scheme(std::string_view& text, std::string_view scheme);
// The comma-separated items, trimmed, without empty ones.
std::vector<std::string> split_list(std::string_view text);

}  // namespace shardbus::transport
