#include "runtime/subscriptions/origins.hpp"

namespace shardbus::subscription {
namespace {

std::string origin_name(const Record& record, const Subscription& subscription) {
  return Origin::name_for(subscription.receiver, subscription.receiver_of(record.id));
}

bool belongs_to(const Origin& origin, const Subscription& subscription) {
  return origin.name.starts_with(Origin::name_for(subscription.receiver, ""));
}

// Over all receivers and each `after` that the source has had.
std::optional<std::uint64_t> highest_settled(Record& record, const Subscription& subscription) {
  std::optional<std::uint64_t> settled;
  for (const Origin& one : EntityPositions::of(record).origins) {
    if (belongs_to(one, subscription)) settled = std::max(settled.value_or(0), one.settled());
  }
  return settled;
}

}  // namespace

Origin* Origins::find(Record& record, const Subscription& subscription) {
  std::vector<Origin>& origins = EntityPositions::of(record).origins;
  if (origins.empty()) return nullptr;
  const auto found = std::ranges::find(origins, origin_name(record, subscription), &Origin::name);
  return found == origins.end() ? nullptr : &*found;
}

bool Origins::is_missing(Record& record, const Subscription& subscription) {
  const Origin* const known = find(record, subscription);
  return known == nullptr || !known->holds_for(subscription.spec.after);
}

void Origins::set(Record& record, const Subscription& subscription, Origin value) const {
  Origin* own = find(record, subscription);
  if (own == nullptr) own = &EntityPositions::of(record).origins.emplace_back();
  value.name = origin_name(record, subscription);
  value.delivered = own->provisional ? own->delivered : own->settled();
  *own = std::move(value);
  put_row(parts_.table, record, own->row());
}

// A node that does not know the subscription trims without regard to it, even under a mark. Before
// the first delivery, only an origin shows whether the receiver was owed those events.
//
// `after=0` needs none. But its start outlasts it, and so must the record of what was delivered.
void Origins::ensure(Record& record, const Subscription& subscription) const {
  const SubscriptionSpec::After after = subscription.spec.after;
  const bool wants_all = after == SubscriptionSpec::After::zero;
  inherit(record, subscription);
  if (wants_all ? !subscription.start : !is_missing(record, subscription)) return;
  const std::optional<std::uint64_t> settled = highest_settled(record, subscription);
  if (wants_all && settled) return;
  std::uint64_t revision = record.stored.revision;
  if (!wants_all && keeper_.trusts_origins(subscription)) {
    revision = 0;
  } else if (subscription.precedes(record.epoch) || keeper_.doubts_floor(subscription)) {
    // A mark without an origin is from `after=0`, or from the time of a damaged registry.
    const auto* const marked = EntityPositions::find(record, subscription.receiver);
    revision = settled.value_or(marked == nullptr ? 0 : marked->mark.intact);
    if (!subscription.precedes(record.epoch) && revision < record.stored.revision)
      keeper_.report_lost_floor(subscription);
  }
  set(record, subscription, {.revision = revision, .after = after, .provisional = true});
}

// With another `after`, `ensure` or the subscription's start shows that the source was written.
void Origins::note_missed_erase(Record& record, const Subscription& removed) const {
  const SubscriptionSpec& spec = removed.spec;
  if (spec.after != SubscriptionSpec::After::zero || spec.on_notice.empty()) return;
  if (is_missing(record, removed)) set(record, removed, {.after = spec.after, .provisional = true});
}

void Origins::inherit(Record& record, const Subscription& subscription) const {
  const SubscriptionSpec::After after = subscription.spec.after;
  if (after == SubscriptionSpec::After::zero) return;
  const Origin* const own = find(record, subscription);
  if (own != nullptr && !own->provisional) return;
  bool has_predecessor = false;
  std::uint64_t settled = 0;
  for (const Origin& one : EntityPositions::of(record).origins) {
    if (&one == own || !belongs_to(one, subscription)) continue;
    has_predecessor |= one.holds_for(after);
    // What was delivered under another `after` counts too.
    settled = std::max(settled, one.holds_for(after) ? one.settled() : one.delivered);
  }
  if (!has_predecessor || (own != nullptr && own->holds_for(after) && settled <= own->revision))
    return;
  set(record, subscription, {.revision = settled, .after = after, .provisional = true});
}

// With `after=0`, a receiver may have no origin. Then those of its predecessors stand in.
void Origins::note_delivered(Record& record, const Subscription& subscription,
                             std::uint64_t revision) {
  const Origin* const own = find(record, subscription);
  for (Origin& one : EntityPositions::of(record).origins) {
    const bool applies = own != nullptr ? &one == own : belongs_to(one, subscription);
    if (!applies || revision <= one.settled()) continue;
    one.delivered = revision;
    one.is_unsaved = true;
  }
}

void Origins::save(Record& record) const {
  for (Origin& one : EntityPositions::of(record).origins) {
    if (std::exchange(one.is_unsaved, false)) put_row(parts_.table, record, one.row());
  }
}

}  // namespace shardbus::subscription
