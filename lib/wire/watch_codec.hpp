// The payloads of watches (WATCHES.md). Decoded views point into the payload.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/model/watch_cursor.hpp"
#include "wire/limits.hpp"

namespace shardbus::wire {

// The reserved type that clients ask, and the method with which nodes ask an owner.
inline constexpr std::string_view kWatch = "$watch";
inline constexpr std::string_view kWatchNext = "next";
// A watch of one of these two methods gives pages of events (EVENTS.md).
inline constexpr std::string_view kFollow = "$follow", kHistory = "$history";
inline constexpr std::string_view kReadHeaders = "\x81\xa5$read\xc3";
// Of a watched payload or value. It leaves room for what surrounds them.
inline constexpr std::size_t kWatchedBytesMax = kPayloadBytesMax - 512;

struct WatchRequest {
  [[nodiscard]] bool reads_events() const { return method == kFollow || method == kHistory; }
  [[nodiscard]] bool names_entity_type() const { return !type.empty() && !type.starts_with('$'); }

  std::string_view type, method, payload;
  std::string_view cursor{};  // empty: none
};

struct WatchAnswer {
  std::string_view cursor;
  std::optional<std::string_view> value{};  // none: unchanged
};

std::string packed(const WatchRequest& request);
std::string packed(const WatchAnswer& answer);
std::string packed(const WatchCursor& cursor);
std::optional<WatchRequest> parse_watch_request(std::string_view payload);
std::optional<WatchAnswer> parse_watch_answer(std::string_view payload);
// Bytes that are no cursor start the watch again.
WatchCursor parse_watch_cursor(std::string_view bytes);

}  // namespace shardbus::wire
