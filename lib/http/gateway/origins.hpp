// Which web pages may call the gateway.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/status.hpp"

namespace shardbus::http {

class Origins {
 public:
  // Errors: invalid_argument (names the origin).
  static Result<Origins> parse(const std::vector<std::string>& texts);

  // Both take the values of headers. The gateway's own pages are always allowed.
  [[nodiscard]] bool allows(std::string_view origin, std::string_view host) const;
  [[nodiscard]] bool lists(std::string_view origin) const;
  [[nodiscard]] bool empty() const { return listed_.empty(); }
  // Such as that of an upstream in nginx. No public name lacks a dot.
  static bool is_internal_name(std::string_view host);
  // False for a name that a stranger may have pointed at this machine (DNS rebinding).
  [[nodiscard]] bool knows_host(std::string_view host) const;

 private:
  std::vector<std::string> listed_;  // as browsers send them
};

}  // namespace shardbus::http
