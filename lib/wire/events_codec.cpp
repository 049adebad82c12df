#include "wire/events_codec.hpp"

#include <charconv>

#include "base/hash.hpp"
#include "wire/fields.hpp"

namespace shardbus::wire {
namespace {

template <class Number>
bool take_position_number(std::string_view& text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return error == std::errc{};
}

Status no_position(std::string_view given) {
  constexpr std::size_t kShownMax = 80;
  std::string scratch;
  return {Errc::invalid_argument,
          "'" + std::string(clean_text(given.substr(0, kShownMax), scratch)) +
              "' is no position; give a revision, an event's cursor, `oldest` or `now`"};
}

}  // namespace

EntityTag EntityTag::of(std::string_view type, std::string_view id) {
  const std::uint64_t hash = fnv1a64(id, fnv1a64_add(fnv1a64(type), '\xff'));
  return {static_cast<std::uint32_t>(hash ^ (hash >> 32U))};
}

Result<EventPosition> EventPosition::parse(std::string_view text, EntityTag entity) {
  if (text == "now") return EventPosition{Kind::now};
  if (text == "oldest") return EventPosition{Kind::oldest};
  std::string_view rest = text;
  EventPosition found;
  if (!take_position_number(rest, found.revision) || found.revision > kMaxWireInteger)
    return no_position(text);
  if (rest.empty()) return found;
  const auto take_next = [&rest](auto& number) {
    return rest.starts_with('-') && take_position_number(rest = rest.substr(1), number);
  };
  found.kind = Kind::cursor;
  EntityTag named = entity;
  if (found.revision == 0 || !take_next(found.epoch) || !take_next(found.time_ms) ||
      (!rest.empty() && !take_next(named.value)) || !rest.empty())
    return no_position(text);
  if (named == entity) return found;
  return Status(
      Errc::history_changed,
      "the cursor " + found.text(named) +
          " belongs to another entity or is cut short; keep the whole cursor of each entity");
}

std::string EventPosition::text(EntityTag entity) const {
  if (!has_revision()) return kind == Kind::now ? "now" : "oldest";
  if (kind == Kind::revision) return std::to_string(revision);
  return std::to_string(revision) + "-" + std::to_string(epoch) + "-" + std::to_string(time_ms) +
         "-" + std::to_string(entity.value);
}

Result<EventsRequest> parse_events_request(const WatchRequest& watch, std::string_view id) {
  constexpr std::uint32_t kUsualPage = 100;
  if (!watch.names_entity_type()) {
    std::string scratch;
    return Status(Errc::invalid_argument,
                  "'" + std::string(clean_text(watch.type, scratch)) +
                      "' is no entity type, so it has no events; give a name that is not empty and "
                      "does not start with $");
  }
  EventsRequest request{.follows = watch.method == kFollow,
                        .entity = EntityTag::of(watch.type, id)};
  std::uint64_t limit = request.follows ? EventsRequest::kLimitMax : kUsualPage;
  std::optional<std::string_view> after, before;
  Cursor in(watch.payload);
  if (!watch.payload.empty() && !in.take_nil()) {
    read_map(in, [&](std::string_view key) {
      if (in.take_nil()) return true;
      if (key == "after" || key == "before") {
        (key == "after" ? after : before) = in.bytes(kWatchedBytesMax);
      } else if (key == "limit") {
        limit = Cursor(in.raw()).uint();
      } else if (key == "resumes") {
        request.resumes = in.boolean();
      } else {
        return false;
      }
      return true;
    });
  }
  const auto invalid = [](const char* why) { return Status(Errc::invalid_argument, why); };
  if (!in.ok()) return invalid("give a map with the text `after` or `before`, and a `limit`");
  if (before && request.follows) return invalid("a follower goes forwards; leave out `before`");
  if (before && after) return invalid("give either `after` or `before`, but not both");
  if (limit == 0 || limit > EventsRequest::kLimitMax)
    return invalid("`limit` must be from 1 to 1000; read more events in several pages");
  request.limit = static_cast<std::uint32_t>(limit);
  request.backwards = before.has_value();
  const bool continues = !watch.cursor.empty();
  const std::string_view text = continues ? watch.cursor : before.value_or(after.value_or("0"));
  const Result<EventPosition> from = EventPosition::parse(text, request.entity);
  if (!from) return from.error();
  if (continues && !from->has_revision()) return no_position(text);
  request.from = *from;
  request.waits = continues && request.follows;
  request.resumes = request.resumes || continues;
  return request;
}

std::string packed(std::string_view type, const EventsRequest& request) {
  const std::string from = request.from.text(request.entity);
  std::string payload;
  Writer to(payload);
  to.map(3);
  to.str(request.backwards ? "before" : "after");
  to.str(from);
  to.str("limit");
  to.uint(request.limit);
  to.str("resumes");
  to.boolean(request.resumes);
  return packed(WatchRequest{type, request.follows ? kFollow : kHistory, payload,
                             request.waits ? std::string_view(from) : ""});
}

void write_event_elements(Writer& to, const store::Event& event, EntityTag entity) {
  to.uint(event.revision);
  to.str(EventPosition::of(event).text(entity));
  to.uint(static_cast<std::uint64_t>(std::max<std::int64_t>(event.time_ms, 0)));
  to.uint(event.version);
  to.bin(event.data);
}

std::string packed(const EventsPage& page, EntityTag entity) {
  const std::string next = page.next.text(entity);
  std::string value;
  Writer to(value);
  to.array(2);
  to.str(next);
  to.array(page.events.size());
  for (const store::Event& event : page.events) {
    to.array(5);
    write_event_elements(to, event, entity);
  }
  return packed(WatchAnswer{next, value});
}

std::string packed_repeat(const EventsRequest& request) {
  const bool keeps = request.follows ? request.waits : request.from.has_revision();
  return packed(WatchAnswer{keeps ? request.from.text(request.entity) : ""});
}

}  // namespace shardbus::wire
