// Addresses in settings, read by the library's parser so that shardbusd can check them without
// starting a node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus_tools {

struct Address {
  std::string host;  // a name, "*", or a literal in its shortest form and without brackets
  std::uint16_t port = 0;
  [[nodiscard]] bool is_ipv6() const { return host.find(':') != std::string::npos; }
  [[nodiscard]] bool is_wildcard() const {
    return host == "0.0.0.0" || host == "::" || host == "*";
  }
  // "tcp://HOST:PORT"
  [[nodiscard]] std::string text() const;
};

// "[tcp://]HOST:PORT", with the scheme in any case and an IPv6 host in brackets.
std::optional<Address> parse_address(std::string_view text);
// The same with an optional port, which is then 0 and may otherwise not be.
std::optional<Address> parse_advertise(std::string_view text);

struct Seed {
  std::string text;                // trimmed, with its scheme in lower case
  std::optional<Address> address;  // of all but a file
};
// An address, dns://NAME:PORT or file:///PATH.
std::optional<Seed> parse_seed(std::string_view text);

}  // namespace shardbus_tools
