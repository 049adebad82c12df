// The payloads with which events are followed and read (EVENTS.md).
#pragma once

#include "base/model/journal.hpp"
#include "wire/watch_codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::wire {

// Of an event. It leaves room for the page around it.
inline constexpr std::size_t kFollowedBytesMax = kWatchedBytesMax - 256;

// A hash of an entity's type and id. The events of one commit may agree in all else that their
// cursors hold.
struct EntityTag {
  static EntityTag of(std::string_view type, std::string_view id);
  friend bool operator==(const EntityTag&, const EntityTag&) = default;

  std::uint32_t value = 0;
};

// A place in an entity's history.
struct EventPosition {
  enum class Kind : std::uint8_t { revision, cursor, oldest, now };

  static EventPosition of(const store::Event& event) {
    return {Kind::cursor, event.revision, event.epoch, event.time_ms};
  }
  // A cursor for a revision that has no stored event. The time is that of its core::Anchor.
  static EventPosition of_missing(std::uint64_t revision, std::int64_t time_ms = 0) {
    return {revision == 0 ? Kind::revision : Kind::cursor, revision, 0, time_ms};
  }
  // Errors: invalid_argument, history_changed (it is a cursor of another entity).
  static Result<EventPosition> parse(std::string_view text, EntityTag entity);
  [[nodiscard]] std::string text(EntityTag entity) const;
  [[nodiscard]] bool has_revision() const { return kind <= Kind::cursor; }
  [[nodiscard]] bool lacks_event() const { return kind == Kind::cursor && epoch == 0; }
  friend bool operator==(const EventPosition&, const EventPosition&) = default;

  Kind kind = Kind::revision;
  std::uint64_t revision = 0;
  // With a cursor. A database that went back in time may use a revision and an epoch again.
  std::uint64_t epoch = 0;
  std::int64_t time_ms = 0;
};

struct EventsRequest {
  static constexpr std::uint32_t kLimitMax = 1000;

  friend bool operator==(const EventsRequest&, const EventsRequest&) = default;

  EventPosition from{};
  std::uint32_t limit = kLimitMax;
  bool backwards = false;
  bool follows = false;
  bool waits = false;    // its follower has had a first page, so an empty one is of no use
  bool resumes = false;  // its follower knows that the type exists
  EntityTag entity{};
};

struct EventsPage {
  EventPosition next;
  std::vector<store::Event> events{};
};

// For a watch of kFollow or kHistory. Errors: as for a position.
Result<EventsRequest> parse_events_request(const WatchRequest& watch, std::string_view id);
// As a WatchRequest. Equal requests give equal bytes.
std::string packed(std::string_view type, const EventsRequest& request);
// The five elements of an event, without the head of their array.
void write_event_elements(Writer& to, const store::Event& event, EntityTag entity);
// As a WatchAnswer.
std::string packed(const EventsPage& page, EntityTag entity);
// The WatchAnswer that has its sender ask again.
std::string packed_repeat(const EventsRequest& request);

}  // namespace shardbus::wire
