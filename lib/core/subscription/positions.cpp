#include "core/subscription/positions.hpp"

#include <span>
#include <utility>

#include "wire/fields.hpp"
#include "wire/headers.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::subscription {
namespace {

constexpr std::uint64_t kRowFormat = 1;
constexpr std::uint32_t kCursorItems = 7, kRepeatingCursorItems = 11, kMarkItems = 9;

std::int64_t first_due(std::uint32_t number) {
  return kPositionRowsFrom + number * kTimesPerSubscription;
}

std::uint64_t unsigned_time(std::int64_t time_ms) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time_ms, 0));
}

void write_position(wire::Writer& out, const wire::EventPosition& position) {
  out.uint(static_cast<std::uint64_t>(position.kind));
  out.uint(position.revision);
  out.uint(position.epoch);
  out.uint(unsigned_time(position.time_ms));
}

wire::EventPosition read_position(wire::Cursor& in) {
  return {static_cast<wire::EventPosition::Kind>(in.uint(2)), in.uint(), in.uint(UINT64_MAX),
          static_cast<std::int64_t>(in.uint())};
}

void write_cursor(wire::Writer& out, const Cursor& cursor) {
  out.array(cursor.is_repeating() ? kRepeatingCursorItems : kCursorItems);
  out.uint(kRowFormat);
  write_position(out, cursor.at);
  out.uint(cursor.generation);
  out.uint(cursor.resets);
  if (cursor.is_repeating()) write_position(out, cursor.high_water);
}

Cursor read_cursor(wire::Cursor& in) {
  const std::uint32_t items = in.array();
  if (items < kCursorItems || in.uint() != kRowFormat) in.fail();
  Cursor cursor{read_position(in), in.uint(), in.uint()};
  const bool repeats = items >= kRepeatingCursorItems;
  if (repeats) cursor.high_water = read_position(in);
  if (in.ok()) in.skip(items - (repeats ? kRepeatingCursorItems : kCursorItems));
  return cursor;
}

void write_failure(wire::Writer& out, const Failure& failure) {
  const std::uint32_t without_generation = failure.deaths.names_sessions() ? 8 : 7;
  const std::uint32_t items = failure.generation != 0 ? 9 : without_generation;
  out.array(items);
  out.uint(failure.revision);
  out.str(failure.notice);
  out.uint(failure.attempts);
  out.uint(failure.deaths.count);
  out.uint(unsigned_time(failure.time_ms));
  out.boolean(failure.skips);
  out.str(failure.error);
  if (items > 7) wire::write_lost_sessions(out, failure.deaths);
  if (items > 8) out.uint(failure.generation);
}

Failure read_failure(wire::Cursor& in) {
  const std::uint32_t items = in.array();
  if (items < 7) in.fail();
  Failure failure{in.uint(),
                  std::string(in.text(in.remaining())),
                  in.narrow<std::uint32_t>(),
                  {in.narrow<std::uint32_t>()},
                  static_cast<std::int64_t>(in.uint()),
                  in.boolean(),
                  std::string(in.text(in.remaining()))};
  if (items > 7) wire::read_lost_sessions(in, failure.deaths);
  if (items > 8) {
    failure.generation = in.uint();
    in.skip(items - 9);
  }
  return failure;
}

using Period = StatePeriods::Period;

// The first period takes two elements. Any others follow in one array.
void write_periods(wire::Writer& out, std::span<const Period> periods) {
  for (std::size_t i = 0; i < periods.size(); ++i) {
    if (i == 1) out.array(static_cast<std::uint32_t>(2 * (periods.size() - 1)));
    out.uint(periods[i].first);
    out.uint(periods[i].last);
  }
}

StatePeriods read_periods(wire::Cursor& in, bool has_others) {
  std::vector<Period> periods{Period{in.uint(), in.uint()}};
  const std::uint32_t numbers = has_others ? in.array() : 0;
  if (numbers % 2 != 0) in.fail();
  for (std::uint32_t i = 0; i < numbers && in.ok(); i += 2)
    periods.push_back({in.uint(), in.uint()});
  return StatePeriods(std::move(periods));
}

}  // namespace

std::optional<Cursor> Cursor::decode(std::string_view bytes) {
  wire::Cursor in(bytes);
  const Cursor cursor = read_cursor(in);
  return in.ok() ? std::optional(cursor) : std::nullopt;
}

std::string Cursor::encode() const {
  std::string bytes;
  wire::Writer out(bytes);
  write_cursor(out, *this);
  return bytes;
}

bool Cursor::matches(const Cursor& other) const {
  if (generation != other.generation || resets != other.resets || high_water != other.high_water)
    return false;
  const auto is_bare = [](const wire::EventPosition& one) {
    return one == wire::EventPosition{.revision = one.revision};
  };
  if (!is_bare(at) && !is_bare(other.at)) return at == other.at;
  return has_begun() && other.has_begun() && at.revision == other.at.revision;
}

Cursor Cursor::moved_to(const wire::EventPosition& position) const {
  Cursor moved{position, generation, resets};
  if (moved.has_begun() && position.revision < furthest().revision) moved.high_water = furthest();
  return moved;
}

// An event that keeps killing workers would hold up all other sources.
std::int64_t Failure::retry_ms(std::int64_t attached_ms) const {
  constexpr std::uint32_t kDoublingsMax = 7, kFrequentAttempts = 30;
  constexpr std::int64_t kMinuteMs = 60'000, kFirstMs = 50;
  if (time_ms == 0) return 0;
  if (deaths.count >= WorkerDeaths::kMax) return time_ms + 60 * kMinuteMs;
  if (time_ms < attached_ms) return 0;
  if (attempts > kFrequentAttempts) return time_ms + kMinuteMs;
  return time_ms + (kFirstMs << std::min(attempts, kDoublingsMax));
}

std::optional<Mark> Mark::decode(std::int64_t due_ms, std::string_view payload) {
  Mark mark{.number = static_cast<std::uint32_t>((due_ms - first_due(0)) / kTimesPerSubscription),
            .since_ms = due_ms % kTimesPerSubscription};
  wire::Cursor in(payload);
  const std::uint32_t items = in.array();
  if (items < kMarkItems || in.uint() != kRowFormat) return std::nullopt;
  mark.receiver = in.text(wire::kTypeBytesMax);
  mark.acknowledged = in.uint();
  mark.intact = in.uint();
  mark.trim_to = in.uint();
  mark.trimmed = in.boolean();
  mark.overflowed = in.boolean();
  if (!in.take_nil()) mark.failure = read_failure(in);
  mark.erased = in.uint();
  const std::uint32_t optional = items - kMarkItems;
  if (optional >= 1) mark.prior_erase = in.uint();
  if (optional >= 2) mark.states = read_periods(in, optional > 3);
  in.skip(optional - std::min(optional, 4U));
  return in.ok() ? std::optional(std::move(mark)) : std::nullopt;
}

BacklogQuery Mark::query(const std::string& source, std::uint32_t number) {
  return {.type = source, .from_due = first_due(number), .to_due = first_due(number + 1) - 1};
}

store::Reminder Mark::row() const {
  store::Reminder stored{
      "\xff>" + receiver,
      first_due(number) + std::clamp<std::int64_t>(since_ms, 0, kTimesPerSubscription - 1), 0,
      "$backlog"};
  wire::Writer out(stored.payload);
  const std::size_t periods = states.all().size();
  const std::uint32_t without_periods = prior_erase != 0 ? 1 : 0;
  const std::uint32_t with_periods = periods == 1 ? 3 : 4;
  const std::uint32_t used = periods == 0 ? without_periods : with_periods;
  out.array(kMarkItems + used);
  out.uint(kRowFormat);
  out.str(receiver);
  out.uint(acknowledged);
  out.uint(intact);
  out.uint(trim_to);
  out.boolean(trimmed);
  out.boolean(overflowed);
  failure ? write_failure(out, *failure) : out.nil();
  out.uint(erased);
  if (used > 0) out.uint(prior_erase);
  if (periods > 0) write_periods(out, states.all());
  return stored;
}

// The acknowledged event stays too, because the receiver's cursor is compared with it.
std::uint64_t Mark::trim_limit(std::uint64_t wanted, std::int64_t now_ms) const {
  const std::uint64_t spared = now_ms - since_ms > kSparedFor.count() ? 0 : kSparedMax;
  const std::uint64_t delivered = std::max<std::uint64_t>(acknowledged, 1) - 1;
  return std::min(std::clamp(delivered, wanted - std::min(wanted, spared), wanted),
                  intact + kTrimStep);
}

bool Mark::note_trim(std::uint64_t wanted, std::uint64_t allowed) {
  const std::tuple before(trim_to, intact, trimmed, overflowed);
  if (allowed < wanted) trim_to = std::max(trim_to, wanted);
  intact = std::max(intact, allowed);
  trimmed = trimmed || allowed > 0;
  overflowed = overflowed || allowed > acknowledged;
  return before != std::tuple(trim_to, intact, trimmed, overflowed);
}

std::string Origin::name_for(std::string_view receiver_type, std::string_view receiver_id) {
  return std::string("\xff=").append(receiver_type).append("\xff").append(receiver_id);
}

std::optional<Origin> Origin::decode(const store::Reminder& row) {
  Origin origin{row.name};
  wire::Cursor in(row.payload);
  const std::uint32_t items = in.array();
  if (items < 3 || in.uint() != kRowFormat) return std::nullopt;
  origin.revision = in.uint();
  origin.after = static_cast<SubscriptionSpec::After>(in.uint(2));
  origin.provisional = items > 3 && in.boolean();
  if (items > 4) {
    origin.delivered = in.uint();
    in.skip(items - 5);
  }
  return in.ok() ? std::optional(std::move(origin)) : std::nullopt;
}

store::Reminder Origin::row() const {
  store::Reminder stored{name, kPositionRowsFrom + 1, 0, "$origin"};
  wire::Writer out(stored.payload);
  const std::uint32_t without_delivered = provisional ? 4 : 3;
  const std::uint32_t items = delivered > revision ? 5 : without_delivered;
  out.array(items);
  out.uint(kRowFormat);
  out.uint(revision);
  out.uint(static_cast<std::uint64_t>(after));
  if (items > 3) out.boolean(provisional);
  if (items > 4) out.uint(delivered);
  return stored;
}

std::string cursor_name(std::string_view source, std::string_view id) {
  return std::string("\xff<").append(source).append("\xff").append(id);
}

store::Reminder cursor_row(const std::string& name, const Cursor& cursor) {
  return {name, kPositionRowsFrom, 0, "$cursor", cursor.encode()};
}

std::optional<Delivery> Delivery::decode(std::string_view raw) {
  Delivery delivery;
  wire::Cursor in(raw);
  wire::read_array(in, 4, [&] {
    delivery = {static_cast<Kind>(in.uint(static_cast<std::uint64_t>(Kind::mark_if_missing))),
                in.bytes(raw.size()), read_cursor(in), read_cursor(in)};
  });
  return in.ok() ? std::optional(delivery) : std::nullopt;
}

std::string_view Delivery::source() const {
  const std::string_view rest = name.substr(std::min<std::size_t>(name.size(), 2));
  return rest.substr(0, rest.find('\xff'));
}

// The value is a bin, so that the many readers of other headers can pass over it at once.
std::string Delivery::headers(const store::Timeline& sender, std::uint32_t deaths) const {
  constexpr std::size_t kUsualBytes = 128;
  std::string value, all;
  value.reserve(kUsualBytes);
  all.reserve(kUsualBytes + name.size());
  wire::Writer inner(value), out(all);
  inner.array(4);
  inner.uint(static_cast<std::uint64_t>(kind));
  inner.bin(name);
  write_cursor(inner, from);
  write_cursor(inner, to);
  out.map(3);
  out.str("$outbox");
  out.boolean(true);
  out.str("$event");
  out.bin(value);
  out.str("$timeline");
  out.array(2);
  out.uint(sender.database);
  out.uint(sender.number);
  return deaths == 0 ? all : wire::with_tries(all, {.deaths = {deaths}});
}

std::string packed_event(const store::Event& event, std::string_view source_id,
                         wire::EntityTag source) {
  constexpr std::size_t kFramingBytes = 96;
  std::string payload;
  payload.reserve(kFramingBytes + event.data.size() + source_id.size());
  wire::Writer out(payload);
  out.array(6);
  wire::write_event_elements(out, event, source);
  out.bin(source_id);
  return payload;
}

std::string packed_notice(std::string_view kind, std::string_view source_id,
                          std::uint64_t revision) {
  std::string payload;
  wire::Writer out(payload);
  out.map(3);
  out.str("kind");
  out.str(kind);
  out.str("source");
  wire::valid_utf8(source_id) ? out.str(source_id) : out.bin(source_id);
  out.str("revision");
  out.uint(revision);
  return payload;
}

}  // namespace shardbus::subscription
