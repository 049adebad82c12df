#include "common/duration.hpp"

#include <charconv>
#include <cstdint>

#include "common/words.hpp"

namespace shardbus_tools {
namespace {

constexpr std::uint64_t kLongestMs = 1ULL << 50;
// Fractions are counted in billionths, so that "0.1s" is exact.
constexpr std::uint64_t kBillion = 1'000'000'000;
constexpr std::size_t kFractionDigits = 9;

std::string_view take_while(std::string_view& text, std::string_view letters) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(letters));
  text.remove_prefix(taken.size());
  return taken;
}

// Of any number of digits, or none; saturates.
std::uint64_t value_of(std::string_view digits) {
  std::uint64_t value = digits.empty() ? 0 : UINT64_MAX;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

// 0: not a unit.
std::uint64_t milliseconds_per(std::string_view unit) {
  if (unit == "ms") return 1;
  if (unit == "s") return 1000;
  if (unit == "m") return 60'000;
  if (unit == "h") return 3'600'000;
  return unit == "d" ? 86'400'000 : 0;
}

}  // namespace

std::optional<milliseconds> parse_duration(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string lower = normal_word(text);
  std::string_view rest = lower;
  std::uint64_t total = 0;
  std::uint64_t billionths = 0;
  do {
    const std::string_view whole = take_while(rest, kDigits);
    if (rest.starts_with('.')) rest.remove_prefix(1);
    std::string fraction(take_while(rest, kDigits));
    if (whole.empty() && fraction.empty()) return {};
    fraction.resize(kFractionDigits, '0');
    rest = trimmed(rest);
    const std::uint64_t unit = milliseconds_per(take_while(rest, "mshd"));
    if (unit == 0 || value_of(whole) > kLongestMs / unit) return {};
    billionths += value_of(fraction) * unit;
    total += value_of(whole) * unit + billionths / kBillion;
    billionths %= kBillion;
    if (total > kLongestMs) return {};
    rest = trimmed(rest);
  } while (!rest.empty());
  return milliseconds(static_cast<milliseconds::rep>(total + (billionths > 0 ? 1 : 0)));
}

std::string format_duration(milliseconds duration) {
  const auto ms = duration.count();
  if (ms != 0 && ms % 1000 == 0) return std::to_string(ms / 1000) + "s";
  return std::to_string(ms) + "ms";
}

}  // namespace shardbus_tools
