// Times and dates as MessagePack timestamps and ISO 8601 text.
#include <cstdio>

#include "api/values/tree.hpp"

namespace shardbus::detail {
namespace {

bool starts_with_digit(std::string_view text) {
  return !text.empty() && text[0] >= '0' && text[0] <= '9';
}

int take_number(std::string_view& text, int digits, int most) {
  int number = 0;
  for (; digits > 0 && starts_with_digit(text); --digits, text.remove_prefix(1))
    number = number * 10 + (text[0] - '0');
  if (digits > 0 || number > most) throw msgpack::type_error();
  return number;
}

char take_one_of(std::string_view& text, std::string_view choices) {
  if (text.find_first_of(choices) != 0) throw msgpack::type_error();
  return std::exchange(text, text.substr(1))[0];
}

std::chrono::minutes take_hours_and_minutes(std::string_view& text) {
  const std::chrono::hours hours(take_number(text, 2, 23));
  take_one_of(text, ":");
  return hours + std::chrono::minutes(take_number(text, 2, 59));
}

WideInteger read_rfc_3339(std::string_view text) {
  constexpr std::size_t kDateLength = 10;
  std::chrono::sys_seconds time = std::chrono::sys_days(read_date(text.substr(0, kDateLength)));
  text.remove_prefix(kDateLength);
  take_one_of(text, "Tt ");
  time += take_hours_and_minutes(text);
  take_one_of(text, ":");
  time += std::chrono::seconds(take_number(text, 2, 60));
  std::int64_t fraction = 0;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    std::int64_t unit = kNanosecondsPerSecond;
    do fraction += take_number(text, 1, 9) * (unit /= 10);
    while (starts_with_digit(text));
  }
  const char zone = take_one_of(text, "Zz+-");
  if (zone == '+') time -= take_hours_and_minutes(text);
  if (zone == '-') time += take_hours_and_minutes(text);
  const bool names_zone = text.starts_with('[') && text.ends_with(']');
  if (!text.empty() && !names_zone) throw msgpack::type_error();
  return WideInteger{time.time_since_epoch().count()} * kNanosecondsPerSecond + fraction;
}

}  // namespace

WideInteger read_time(const msgpack::object& object) {
  if (object.type == msgpack::type::STR) return read_rfc_3339(text_of(object));
  const auto time = object.as<std::timespec>();
  if (time.tv_nsec >= kNanosecondsPerSecond) throw msgpack::type_error();
  return WideInteger{time.tv_sec} * kNanosecondsPerSecond + time.tv_nsec;
}

std::timespec timestamp_of(WideInteger nanoseconds) {
  const WideInteger seconds =
      nanoseconds / kNanosecondsPerSecond - (nanoseconds % kNanosecondsPerSecond < 0 ? 1 : 0);
  if (seconds != static_cast<std::time_t>(seconds))
    throw UnpackableValue("a time exceeds 64 bits of seconds; use an optional for no limit");
  return {static_cast<std::time_t>(seconds),
          static_cast<long>(nanoseconds - seconds * kNanosecondsPerSecond)};
}

std::chrono::year_month_day read_date(std::string_view text) {
  const std::chrono::year year(take_number(text, 4, 9999));
  take_one_of(text, "-");
  const auto month = year / take_number(text, 2, 12);
  take_one_of(text, "-");
  const auto date = month / take_number(text, 2, 31);
  if (!text.empty() || !date.ok()) throw msgpack::type_error();
  return date;
}

std::string date_text(std::chrono::year_month_day date) {
  const int year = static_cast<int>(date.year());
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%04d-%02u-%02u", year,
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
  if (date.ok() && year >= 0 && year <= 9999) return text.data();
  throw UnpackableValue(std::string(text.data()) +
                        " is no date of the years 0 to 9999; use an optional for no date");
}

}  // namespace shardbus::detail
