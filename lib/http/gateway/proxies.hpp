// The proxies whose headers say who the client is, and what it has asked for.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "http/server/exchange.hpp"
#include "shardbus/status.hpp"

namespace shardbus::http {

class Proxies {
 public:
  // Each is an address, or a network as ADDRESS/BITS. Errors: invalid_argument (names it).
  static Result<Proxies> parse(const std::vector<std::string>& texts);

  [[nodiscard]] bool has_sent(const Exchange& exchange) const {
    return !networks_.empty() && includes(exchange.peer());
  }
  // The last address on the request's way that is none of these proxies.
  [[nodiscard]] std::string client_of(const Exchange& exchange) const;
  // What the nearest proxy says in X-Forwarded-Host or -Proto; empty unless it is one of these.
  [[nodiscard]] std::string forwarded(const Exchange& exchange, std::string_view header) const;

 private:
  struct Network {
    std::array<unsigned char, 16> address{};  // IPv4 is mapped into IPv6
    unsigned bits = 0;
  };

  [[nodiscard]] bool includes(const std::string& address) const;

  std::vector<Network> networks_;
};

}  // namespace shardbus::http
