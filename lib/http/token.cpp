#include "http/token.hpp"

#include <strings.h>

#include <algorithm>
#include <cstdint>

namespace shardbus::http {

namespace {

// Empty if `text` is not Base64.
std::string from_base64(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string bytes;
  std::uint32_t bits = 0, count = 0;
  for (const char digit : text.substr(0, text.find_last_not_of('=') + 1)) {
    const std::size_t value = kDigits.find(digit);
    if (value == std::string_view::npos) return "";
    bits = bits << 6U | static_cast<std::uint32_t>(value);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count);
  }
  return bytes;
}

bool take_scheme(std::string_view& header, std::string_view scheme) {
  if (header.size() < scheme.size() ||
      ::strncasecmp(header.data(), scheme.data(), scheme.size()) != 0)
    return false;
  header.remove_prefix(std::min(header.find_first_not_of(' ', scheme.size()), header.size()));
  return true;
}

std::string presented_token(std::string_view header) {
  if (take_scheme(header, "Bearer ")) return std::string(header);
  if (!take_scheme(header, "Basic ")) return "";
  const std::string login = from_base64(header);
  const std::size_t colon = login.find(':');
  return colon == std::string::npos ? "" : login.substr(colon + 1);
}

// `secret` is not empty. The volatile keeps the compiler from leaving the loop early.
bool equal_in_constant_time(std::string_view presented, std::string_view secret) {
  volatile std::size_t difference = presented.size() ^ secret.size();
  for (std::size_t i = 0; i < presented.size(); ++i)
    difference = difference | static_cast<unsigned char>(presented[i] ^ secret[i % secret.size()]);
  return difference == 0;
}

}  // namespace

void Token::replace(std::string secret) {
  const std::lock_guard lock(mutex_);
  secret_ = std::move(secret);
}

bool Token::admits(std::string_view authorization) const {
  const std::string presented = presented_token(authorization);
  const std::lock_guard lock(mutex_);
  return secret_.empty() || equal_in_constant_time(presented, secret_);
}

bool Token::matches(std::string_view authorization) const {
  const std::string presented = presented_token(authorization);
  const std::lock_guard lock(mutex_);
  return !secret_.empty() && equal_in_constant_time(presented, secret_);
}

}  // namespace shardbus::http
