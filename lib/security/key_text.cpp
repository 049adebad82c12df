#include "security/key_text.hpp"

#include <algorithm>
#include <cstdint>

#include "wire/text.hpp"

namespace shardbus::security {
namespace {

constexpr std::size_t kKeyLength = 40;
// The digits of Z85 in ascending order (ZeroMQ RFC 32).
constexpr std::string_view kDigits =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";

// Paths consist of Z85 digits too. A random key almost always has several of the rarer ones, or
// many capitals.
bool may_be_key(std::string_view run) {
  constexpr std::size_t kShortest = 30;  // a key with a few characters missing is still a secret
  if (run.size() < kShortest) return false;
  const auto capitals = std::ranges::count_if(run, [](char c) { return c >= 'A' && c <= 'Z'; });
  return run.find_first_of(":+=^!*?&<>()[]{}@%$#") != std::string_view::npos ||
         (run.size() == kKeyLength && capitals > 4);
}

}  // namespace

std::string fault_of_key(std::string_view text) {
  if (text.size() != kKeyLength) {
    return "has " + std::to_string(text.size()) + " characters instead of " +
           std::to_string(kKeyLength);
  }
  std::uint64_t group = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::size_t digit = kDigits.find(text[i]);
    if (digit == std::string_view::npos)
      return "has a character that is not Z85 at position " + std::to_string(i + 1);
    group = (i % 5 == 0 ? 0 : group * kDigits.size()) + digit;
    if (group > UINT32_MAX) return "is not valid Z85 at position " + std::to_string(i + 1);
  }
  return text.find_first_not_of('0') == std::string_view::npos ? "is all zeros" : "";
}

std::string without_keys(std::string_view text) {
  constexpr std::size_t kShownMax = 512;
  std::string shown;
  while (!text.empty() && shown.size() < kShownMax) {
    const std::string_view run =
        text.substr(0, std::max<std::size_t>(text.find_first_not_of(kDigits), 1));
    shown += may_be_key(run) ? "(hidden, as it may be a key)" : run.substr(0, kShownMax);
    text.remove_prefix(run.size());
  }
  std::ranges::replace_if(
      shown, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
  std::string scratch;  // clipping may have split a character
  return std::string(wire::clean_text(shown, scratch));
}

}  // namespace shardbus::security
