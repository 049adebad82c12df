#include "core/journal/paging.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "core/journal/anchor.hpp"
#include "wire/patch.hpp"

namespace shardbus::core {
namespace {

using PositionKind = wire::EventPosition::Kind;

// For a slice that was read forwards.
std::uint64_t last_unreadable(const JournalSlice& slice) {
  const auto next = std::ranges::find_if_not(slice.events, wire::is_patch, &store::Event::data);
  if (next != slice.events.end()) return next->revision - 1;
  return slice.events.empty() ? slice.revision : slice.events.back().revision;
}

// `oldest` would be bad advice, because the events before an erase may wait for a subscriber.
Status expired_at(const wire::EventsRequest& request, std::uint64_t revision,
                  const JournalSlice& slice) {
  const bool is_own = revision == request.from.revision;
  const char* const own = is_own ? ", so the cursor that names it cannot be checked" : "";
  const std::string loss =
      "revision " + std::to_string(revision) + " was trimmed or erased" + own + "; ";
  if (request.backwards)
    return {Errc::history_expired, loss + "the history that can be read backwards ends here"};
  const char* const doubt =
      is_own ? "start again if the database has lost commits; otherwise " : "";
  return {Errc::history_expired, loss + doubt + "continue after revision " +
                                     std::to_string(last_unreadable(slice)) +
                                     ", or from the entity's state"};
}

Status changed_because(const std::string& why) {
  return {Errc::history_changed, why +
                                     ", so the position is from another entity or from commits "
                                     "that the database has lost; start again"};
}

// For a cursor that lacks an event.
Status check_anchor(const wire::EventsRequest& request, const JournalSlice& slice) {
  const std::optional<Anchor> stored = Anchor::decode(slice.anchor);
  if (stored && stored->cursor() == request.from) return {};
  const std::uint64_t revision = request.from.revision;
  if (stored && stored->revision > revision) return expired_at(request, revision, slice);
  return changed_because("the store has no record of this cursor at revision " +
                         std::to_string(revision));
}

// Takes a cursor's own event off the slice.
Status check_position(const wire::EventsRequest& request, JournalSlice& slice) {
  const wire::EventPosition& from = request.from;
  const bool is_cursor = from.kind == PositionKind::cursor;
  if (from.revision > slice.revision + (request.backwards && !is_cursor ? 1 : 0)) {
    return changed_because("the entity has revision " + std::to_string(slice.revision) +
                           ", and not " + std::to_string(from.revision));
  }
  if (!is_cursor) return {};
  if (slice.events.empty() || slice.events.front().revision != from.revision) {
    if (!from.lacks_event()) return expired_at(request, from.revision, slice);
    if (Status anchored = check_anchor(request, slice); !anchored) return anchored;
    if (slice.events.size() > request.limit) slice.events.pop_back();
    return {};
  }
  if (wire::EventPosition::of(slice.events.front()) != from)
    return changed_because("revision " + std::to_string(from.revision) + " is another event");
  slice.events.erase(slice.events.begin());
  return {};
}

// Its time is 0 unless the entity has an anchor there.
wire::EventPosition missing_end(const JournalSlice& slice) {
  const std::optional<Anchor> stored = Anchor::decode(slice.anchor);
  return stored && stored->revision == slice.revision
             ? stored->cursor()
             : wire::EventPosition::of_missing(slice.revision);
}

// The position as one that names a revision.
wire::EventPosition resolve_position(const wire::EventsRequest& request,
                                     const JournalSlice& slice) {
  if (request.from.has_revision()) return request.from;
  const bool is_now = request.from.kind == PositionKind::now;
  // The events before an erase may be waiting for a subscriber.
  const bool is_erased =
      !slice.has_state && (slice.events.empty() || slice.events.front().revision < slice.revision);
  if (request.backwards) return {.revision = is_now && !is_erased ? slice.revision + 1 : 0};
  if (slice.events.empty()) return missing_end(slice);
  const store::Event& first = slice.events.front();
  if (!is_now) return {.revision = first.revision - 1};
  return first.revision == slice.revision ? wire::EventPosition::of(first) : missing_end(slice);
}

}  // namespace

JournalRange range_for(const wire::EventsRequest& request, std::uint64_t committed) {
  const wire::EventPosition& from = request.from;
  const bool with_anchor = from.has_revision() ? from.lacks_event() : !request.backwards;
  if (from.kind == PositionKind::now) {
    return {.lowest = 1,
            .highest = committed,
            .limit = request.backwards ? request.limit : 1,
            .backwards = true,
            .with_anchor = with_anchor};
  }
  const std::uint32_t own = from.kind == PositionKind::cursor ? 1 : 0;
  JournalRange range{
      .limit = request.limit + own, .backwards = request.backwards, .with_anchor = with_anchor};
  range.lowest = request.backwards ? 1 : from.revision + 1 - own;
  const std::uint64_t before = std::max<std::uint64_t>(from.revision + own, 1) - 1;
  range.highest = request.backwards ? std::min(before, committed) : committed;
  return range;
}

Result<wire::EventsPage> page_for(const wire::EventsRequest& request, std::uint64_t committed,
                                  JournalSlice slice) {
  if (!slice.fault) return slice.fault;
  slice.revision = std::min(slice.revision, committed);
  if (const Status fits = check_position(request, slice); !fits) return fits;
  wire::EventsPage page{resolve_position(request, slice)};
  if (request.backwards ? page.next.revision <= 1 : page.next.revision == slice.revision)
    return page;
  const auto wanted = [&] {
    return request.backwards ? page.next.revision - 1 : page.next.revision + 1;
  };
  std::size_t bytes = 0;
  for (store::Event& event : slice.events) {
    // A patch is left from a time when the type stored states.
    if (event.revision != wanted() || wire::is_patch(event.data)) break;
    bytes += event.data.size();
    if (bytes > JournalRange::kBytes && !page.events.empty()) break;
    if (bytes > wire::kFollowedBytesMax) {
      return Status(Errc::too_large, "event " + std::to_string(wanted()) + " has " +
                                         std::to_string(bytes) + " bytes, and a page carries " +
                                         std::to_string(wire::kFollowedBytesMax) +
                                         "; continue from that revision to skip it");
    }
    page.next = wire::EventPosition::of(event);
    page.events.push_back(std::move(event));
  }
  if (page.events.empty()) return expired_at(request, wanted(), slice);
  invariant(page.events.size() <= request.limit && page.next.revision <= committed,
            "a page has only the committed events that were asked for");
  return page;
}

}  // namespace shardbus::core
