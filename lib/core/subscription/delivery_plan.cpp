#include "core/subscription/delivery_plan.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "wire/patch.hpp"

namespace shardbus::subscription {
namespace {

using After = SubscriptionSpec::After;
using Check = Progress::Check;
using Position = wire::EventPosition;
using Range = StatePeriods::Period;

constexpr std::uint32_t kSearchPage = 32;

bool is_searching(const Progress& progress) {
  return progress.search && !progress.search->done;
}

// The revision after which the receiver needs events.
std::uint64_t reached_by(const Progress& progress) {
  if (progress.cursor.has_begun() && !progress.rewinds) return progress.cursor.at.revision;
  return progress.search ? progress.search->highest : 0;
}

// Makes one plan.
class Planner {
 public:
  Planner(const Source& source, Progress& progress, JournalSlice slice)
      : source_(source), progress_(progress), slice_(std::move(slice)) {}

  Plan plan() && {
    Plan plan = next_step();
    if (lacks_origin(plan)) plan.origin = Origin{"", 0, After::zero};
    return plan;
  }

 private:
  Plan next_step() {
    if (is_searching(progress_)) return continue_search();
    if (progress_.check == Check::reading) return finish_check();
    if (progress_.rewinds) return rewind();
    if (!cursor_.has_begun()) return begin();
    const bool replays = cursor_.generation < source_.subscription.generation;
    if (replays && !spec_.on_notice.empty()) return restart(Cursor().at);
    if (cursor_.furthest().revision > source_.committed) return reset();
    const bool has_own = has_own_event();
    if (has_own) {
      const Position own = Position::of(events_.front());
      if (progress_.confirmed && own != cursor_.at) return reset();
      cursor_.at = own;
      events_.erase(events_.begin());
    }
    if (needs_check(has_own)) {
      if (progress_.check == Check::differs) return reset();
      progress_.check = Check::reading;
      return {};
    }
    // A replay passes over what is trimmed, so a loss has to be accepted before it.
    const bool lacks_events = !has_own && last_missing() > last_kept();
    if (lacks_events && has_only_remains()) return pass_remains();
    if (lacks_events && may_be_trimmed()) return expire();
    if (replays) return begin_rewind();
    if (last_missing() == reached_) return continue_at_next();
    return has_own ? pass_hole() : jump(in_hole(last_missing()), "erased");
  }

  // Trimming leaves no hole after an event, and an erase does so only under a mark. A read may end
  // inside a hole, so only its first revision is certain. Any other hole is from a time when the
  // type stored states, and a read from its start finds its end.
  Plan pass_hole() {
    const Mark& mark = source_.mark;
    if (reached_ < (reached_ < mark.intact ? mark.prior_erase : mark.erased) &&
        !mark.states.overlaps(reached_ + 1, reached_ + 1))
      return jump(in_hole(reached_ + 1), "erased");
    progress_.is_before_hole = true;
    return {};
  }

  // A cursor with a time is later compared with the last event before it, which is one of these.
  Plan pass_remains() {
    Position to = in_hole(source_.mark.prior_erase);
    if (to.time_ms != 0 && progress_.confirmed) {
      if (!progress_.search) return start_search(INT64_MAX, to.revision);
      to.epoch = progress_.search->found.epoch;
      to.time_ms = progress_.search->found.time_ms;
    }
    return jump(to, "erased");
  }

  // A receiver that has begun without an origin did so while it wanted every event. If it loses its
  // cursor, only an origin shows that, and that it was owed the notice of an erase.
  [[nodiscard]] bool lacks_origin(const Plan& plan) const {
    if (has_final_origin() || !progress_.confirmed || !cursor_.has_begun() ||
        plan.kind == Plan::Kind::read || plan.notice == "changed")
      return false;
    return spec_.after != After::zero || (plan.notice == "erased" && !spec_.on_notice.empty());
  }
  [[nodiscard]] bool has_own_event() const {
    return !events_.empty() && events_.front().revision == reached_;
  }
  [[nodiscard]] bool needs_check(bool has_own) const {
    return (!has_own || cursor_.is_repeating()) && progress_.confirmed &&
           cursor_.furthest().time_ms != 0 && progress_.check != Check::fits;
  }
  // A revision without an event. It keeps the epoch and time of the receiver's last one before it.
  [[nodiscard]] Position in_hole(std::uint64_t revision) const {
    const Position& last = revision < cursor_.furthest().revision ? cursor_.at : cursor_.furthest();
    return {Position::Kind::revision, revision, last.epoch, last.time_ms};
  }
  [[nodiscard]] std::uint64_t last_missing() const {
    return events_.empty() ? source_.committed : events_.front().revision - 1;
  }
  // Without notices, a receiver does not lack the events that it is only being given again.
  [[nodiscard]] std::uint64_t last_kept() const {
    return spec_.on_notice.empty() ? cursor_.furthest().revision : reached_;
  }
  // A hole that the mark cannot explain is from a release that knows no marks. A snapshot says
  // nothing about the events before an erase.
  [[nodiscard]] bool may_be_trimmed() const {
    const Mark& mark = source_.mark;
    if (last_missing() == mark.prior_erase) return false;
    if (mark.states.overlaps(reached_ + 1,
                             last_missing() - (last_missing() == mark.erased ? 1 : 0)))
      return true;
    const bool has_snapshot = slice_.has_state && mark.erased != mark.intact;
    return (reached_ < mark.intact && (mark.trimmed || has_snapshot)) ||
           last_missing() > std::max(mark.intact, mark.erased);
  }
  // The events after the missing ones were erased before the mark, and stay only for another
  // subscription. The receiver must not take them for a whole history.
  [[nodiscard]] bool has_only_remains() const { return last_missing() < source_.mark.prior_erase; }
  [[nodiscard]] bool is_skipped(std::string_view notice) const {
    const std::optional<Failure>& failure = source_.mark.failure;
    return failure && failure->skips && failure->revision == reached_ + 1 &&
           failure->notice == notice;
  }
  // A receiver that has not begun has nothing to replay.
  [[nodiscard]] Plan make(Plan::Kind kind) const {
    Plan plan{kind, true, reached_ + 1, cursor_};
    if (!cursor_.has_begun()) plan.to.generation = latest_generation();
    return plan;
  }
  [[nodiscard]] std::uint64_t latest_generation() const {
    return std::max(cursor_.generation, source_.subscription.generation);
  }

  // With an `error`, the receiver or an operator has to accept it.
  [[nodiscard]] Plan jump(const Position& to, std::string_view notice, Status error = {}) const {
    Plan plan = make(Plan::Kind::jump);
    plan.to = plan.to.moved_to(to);
    if (is_skipped(notice)) return plan;
    plan.notice = notice;
    if (!error && (notice.empty() || spec_.on_notice.empty())) plan.kind = Plan::Kind::park;
    plan.error = std::move(error);
    return plan;
  }

  Plan start_search(std::int64_t before_ms, std::uint64_t highest) {
    progress_.search = {before_ms, std::min(highest, source_.committed)};
    return {};
  }

  Plan continue_search() {
    Progress::Search& search = *progress_.search;
    const auto found = std::ranges::find_if(
        events_, [&search](const store::Event& one) { return one.time_ms < search.before_ms; });
    search.done = found != events_.end() || events_.empty();
    if (found != events_.end()) {
      search.highest = found->revision;
      search.found = Position::of(*found);
    } else {
      search.highest = events_.empty() ? 0 : events_.back().revision - 1;
    }
    return {};
  }

  // Trimming removes the oldest events first. So the last one up to the cursor is the receiver's,
  // unless all are gone or the database has gone back in time.
  Plan finish_check() {
    const Position& last = cursor_.furthest();
    const bool fits = events_.empty() || (events_.front().epoch == last.epoch &&
                                          events_.front().time_ms == last.time_ms);
    progress_.check = fits ? Check::fits : Check::differs;
    return {};
  }

  // For a receiver that has not begun: the revision after which a missing event is a loss.
  [[nodiscard]] std::optional<std::uint64_t> owed_after() const {
    if (spec_.after == After::zero) return 0;
    const Origin* const origin = source_.origin;
    if (has_final_origin()) return origin->revision;
    if (source_.mark.overflowed) return reached_;
    if (origin != nullptr && origin->after == spec_.after) return origin->revision;
    return std::nullopt;
  }
  [[nodiscard]] bool has_final_origin() const {
    return source_.origin != nullptr && !source_.origin->provisional;
  }
  [[nodiscard]] const Origin* current_origin() const {
    return has_final_origin() && source_.origin->after == spec_.after ? source_.origin : nullptr;
  }

  // Whatever was written under the mark counts as new, even if the clock has not moved.
  Plan search_for_now() {
    const Origin* const origin = current_origin();
    return start_search(source_.subscription.since_ms,
                        origin != nullptr ? origin->revision : source_.mark.intact);
  }

  Plan begin() {
    if (spec_.after == After::now && !progress_.search) return search_for_now();
    bool owes_erase = was_purged_under_mark();
    const std::optional<std::uint64_t> owed = owed_after();
    if (owed && last_missing() > std::max(*owed, reached_)) {
      reached_ = std::max(*owed, reached_);
      if (has_only_remains()) return pass_remains();
      if (may_be_trimmed()) return expire();
      owes_erase = owes_erase || has_had_events() || was_written_without_mark();
    }
    if (owes_erase && !spec_.on_notice.empty()) return jump(in_hole(last_missing()), "erased");
    reached_ = last_missing();
    const bool sets_origin =
        !events_.empty() && spec_.after != After::zero && current_origin() == nullptr;
    Plan plan = continue_at_next();
    if (sets_origin && plan.kind != Plan::Kind::read) plan.origin = {"", reached_, spec_.after};
    if (plan.kind == Plan::Kind::rest) plan.origin = moved_provisional_origin();
    plan.needs_lease_check =
        plan.needs_lease_check || reached_ > 0 || progress_.search || plan.origin;
    return plan;
  }

  // The next mark could not tell an erase that was passed over here from trimming.
  [[nodiscard]] std::optional<Origin> moved_provisional_origin() const {
    const Origin* const origin = source_.origin;
    if (origin == nullptr || !origin->provisional || origin->revision >= reached_) return {};
    return Origin{"", reached_, origin->after, true};
  }

  // An erase leaves the events that a mark spares, and one from before the mark is no news. The
  // mark names only the last of them, which may follow the purge.
  [[nodiscard]] bool was_purged_under_mark() const {
    const Mark& mark = source_.mark;
    return reached_ == 0 && mark.intact < std::min(mark.erased, last_missing());
  }

  // Otherwise a mark begins at the provisional origin, which moves with each erase.
  [[nodiscard]] bool was_written_without_mark() const {
    const Origin* const origin = source_.origin;
    return origin != nullptr && origin->provisional && origin->after == spec_.after &&
           origin->revision < source_.mark.intact;
  }

  [[nodiscard]] bool has_had_events() const { return cursor_ != Cursor() || has_final_origin(); }

  // The first missing revisions that the mark knows as erases, if the receiver may have to forget
  // something then. One that begins again, as in a replay, has forgotten it already.
  [[nodiscard]] std::optional<Range> missing_erases() const {
    if (spec_.on_notice.empty() || !cursor_.has_begun()) return std::nullopt;
    const Mark& mark = source_.mark;
    const auto is_missing = [this](std::uint64_t revision) {
      return reached_ < revision && revision <= last_missing();
    };
    if (is_missing(mark.prior_erase)) return Range{mark.prior_erase, mark.prior_erase};
    // The events after `intact` are spared, so what is missing there is a state or an erase. If
    // 0.3.0 has trimmed some, they pass for erases, but only before a real one.
    const std::uint64_t highest = std::min(mark.erased, last_missing());
    const auto gap = mark.states.gap_after(std::max({reached_, mark.intact, mark.prior_erase}));
    if (gap && gap->first <= highest)
      return Range{gap->first, gap->last == 0 ? highest : std::min(gap->last, highest)};
    if (is_missing(mark.erased)) return Range{mark.erased, mark.erased};
    return std::nullopt;
  }

  // A loss ends before such erases, which have a notice of their own.
  [[nodiscard]] Plan expire() const {
    const std::optional<Range> erases = missing_erases();
    if (erases && erases->first == reached_ + 1) return jump(in_hole(erases->last), "erased");
    const std::uint64_t last = erases ? erases->first - 1 : last_missing();
    const bool oldest_accepts_it = !has_had_events() && spec_.after == After::zero;
    return jump(
        in_hole(last), "expired",
        {Errc::history_expired,
         "the revisions " + std::to_string(reached_ + 1) + " to " + std::to_string(last) +
             " were trimmed or erased; skip the notice `expired`, " +
             (oldest_accepts_it ? "subscribe after `oldest`, " : "") + "or handle notices"});
  }

  [[nodiscard]] Plan restart(const Position& to) const {
    Plan plan = jump(to, "replayed");
    plan.to.generation = latest_generation();
    return plan;
  }

  Plan begin_rewind() {
    progress_.rewinds = true;
    return spec_.after == After::now ? search_for_now() : Plan();
  }

  // Without notices the receiver keeps what it has, so its cursor goes back only as far as events
  // can be repeated.
  [[nodiscard]] Plan rewind() const {
    const std::uint64_t after = std::max(last_missing(), source_.mark.prior_erase);
    return restart(after < cursor_.at.revision ? Position{.revision = after} : cursor_.at);
  }

  // After a notice, the receiver gets all events again. After a skip, it gets those that are newer
  // than its last one, and the rest of a replay.
  Plan reset() {
    const Position last = cursor_.furthest();
    Position to = Cursor().at;
    if (is_skipped("changed") && last.time_ms == 0) {
      to = {.revision = std::min(reached_, source_.committed)};
    } else if (is_skipped("changed")) {
      if (!progress_.search) return start_search(last.time_ms + 1, last.revision);
      to = progress_.search->found;
    }
    Plan plan = jump(to, "changed",
                     {Errc::history_changed,
                      "the receiver has applied revision " + std::to_string(last.revision) +
                          ", which the source's database has lost; repair the receiver and skip "
                          "the notice `changed`, or handle notices"});
    plan.to = {to, cursor_.generation, cursor_.resets + 1};
    const bool keeps_place = !has_own_event() || Position::of(events_.front()) == cursor_.at;
    if (to.revision > reached_ && keeps_place) plan.to = plan.to.moved_to(cursor_.at);
    return plan;
  }

  Plan continue_at_next() {
    if (events_.empty()) return make(Plan::Kind::rest);
    if (!slice_.fault && std::exchange(progress_.limit, 1) > 1) return {};  // to find the event
    const store::Event& next = events_.front();
    if (!slice_.fault) return jump({.revision = next.revision}, {}, slice_.fault);
    // A patch is left from a time when the type stored states.
    if (is_skipped({}) || wire::is_patch(next.data)) return jump(Position::of(next), {});
    if (next.data.size() > wire::kFollowedBytesMax) {
      return jump(Position::of(next), {},
                  {Errc::too_large, "the event has " + std::to_string(next.data.size()) +
                                        " bytes, and a delivery carries " +
                                        std::to_string(wire::kFollowedBytesMax) + "; skip it"});
    }
    Plan plan = make(Plan::Kind::events);
    plan.needs_lease_check = false;
    for (store::Event& event : events_) {
      if (event.revision != plan.revision + plan.events.size() ||
          plan.events.size() == progress_.limit || wire::is_patch(event.data) ||
          event.data.size() > wire::kFollowedBytesMax)
        break;
      plan.events.push_back(std::move(event));
    }
    invariant(!plan.events.empty() && plan.events.back().revision <= source_.committed,
              "a receiver gets only committed events, without a gap");
    return plan;
  }

  const Source& source_;
  Progress& progress_;
  JournalSlice slice_;
  const SubscriptionSpec& spec_ = source_.subscription.spec;
  Cursor& cursor_ = progress_.cursor;
  std::vector<store::Event>& events_ = slice_.events;
  std::uint64_t reached_ = reached_by(progress_);
};

}  // namespace

Progress Progress::presumed(const Subscription& subscription, const Mark& mark) {
  Progress progress;
  if (mark.acknowledged > 0)
    progress.cursor = {{.revision = mark.acknowledged}, subscription.generation};
  if (mark.failure) progress.limit = 1;
  return progress;
}

void Progress::confirm(const Cursor& reported) {
  const bool still_fits = check == Check::fits && reported.furthest() == cursor.furthest();
  if (std::exchange(cursor, reported) != reported) forget_reads();
  if (still_fits) check = Check::fits;
  confirmed = true;
}

Cursor Plan::after(std::size_t applied) const {
  if (events.empty()) return to;
  return to.moved_to(Position::of(events.at(applied - 1)));
}

// The cursor's own event is read too, to complete the cursor or to compare it.
JournalRange next_range(const Progress& progress, std::uint64_t committed) {
  if (is_searching(progress)) return {{}, 1, progress.search->highest, kSearchPage, true};
  const Cursor& cursor = progress.cursor;
  if (progress.check == Check::reading) return {{}, 1, cursor.furthest().revision, 1, true};
  const bool is_bare = progress.confirmed && cursor.at.kind == Position::Kind::revision;
  const bool omits_own = progress.rewinds || progress.is_before_hole || is_bare;
  const std::uint32_t own = cursor.has_begun() && !omits_own ? 1 : 0;
  return {.lowest = reached_by(progress) + 1 - own,
          .highest = committed,
          .limit = progress.limit + own,
          .events_suffice = true};
}

// The receiver refuses events that do not continue its cursor, so only those may be sent on a
// guess.
Plan plan_delivery(const Source& source, Progress& progress, JournalSlice slice) {
  Plan plan = Planner(source, progress, std::move(slice)).plan();
  const bool may_guess = plan.kind == Plan::Kind::events && !plan.origin;
  if (progress.confirmed || may_guess || plan.kind == Plan::Kind::read) return plan;
  return {.kind = Plan::Kind::probe, .revision = plan.revision};
}

}  // namespace shardbus::subscription
