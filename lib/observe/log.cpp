#include "observe/log.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/guarded_log.hpp"
#include "wire/text.hpp"

namespace shardbus::observe {
namespace {

constexpr std::uint32_t kLinesPerSecond = 20;

// Of the control character or bidirectional override that `text` begins with; 0: none.
std::size_t control_size(std::string_view text) {
  if (text < "\x20" || text.starts_with('\x7f')) return 1;
  if (text >= "\xc2\x80" && text < "\xc2\xa0") return 2;
  const bool overrides = text >= "\xe2\x80\xa8" && text < "\xe2\x80\xaf";
  return overrides || (text >= "\xe2\x81\xa6" && text < "\xe2\x81\xaa") ? 3 : 0;
}

// Texts contain entity ids and exception messages, which must not forge lines or drive a terminal.
std::string without_controls(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  // In any other encoding, a single byte can be a C1 control.
  const bool utf8 = wire::valid_utf8(text);
  std::size_t escaped_until = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const auto byte = static_cast<unsigned char>(c);
    escaped_until = std::max(escaped_until, i + control_size(text.substr(i)));
    if (i < escaped_until || (!utf8 && byte >= 0x80)) {
      out += {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 15]};
    } else {
      out += c;
    }
  }
  return out;
}

void to_stderr(LogLevel level, std::string_view event, std::string_view text) {
  if (level < LogLevel::warn) return;
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  std::array<char, 24> time{};
  std::strftime(time.data(), time.size(), "%Y-%m-%dT%H:%M:%SZ", &parts);
  std::fprintf(stderr, "%s shardbus %s %.*s %s\n", time.data(),
               level == LogLevel::warn ? "warn" : "error", static_cast<int>(event.size()),
               event.data(), without_controls(text).c_str());
}

}  // namespace

Log::Log(LogSink sink, std::string who)
    : sink_(sink ? guarded_log(std::move(sink)) : LogSink(to_stderr)), who_(std::move(who)) {}

void Log::write(LogLevel level, std::string_view event, std::string_view text) {
  std::string line = who_ + " " + std::string(text);
  {
    const std::lock_guard lock(mutex_);
    auto found = rates_.find(event);
    if (found == rates_.end()) found = rates_.emplace(std::string(event), Rate{}).first;
    Rate& rate = found->second;
    const auto second = std::chrono::duration_cast<std::chrono::seconds>(
                            std::chrono::steady_clock::now().time_since_epoch())
                            .count();
    if (rate.second != second) rate = {second, 0, rate.dropped};
    if (++rate.written > kLinesPerSecond) {
      ++rate.dropped;
      return;
    }
    if (rate.dropped > 0) line += " repeats_not_shown=" + std::to_string(rate.dropped);
    rate.dropped = 0;
  }
  sink_(level, event, line);
}

}  // namespace shardbus::observe
