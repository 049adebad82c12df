#include "runtime/subscriptions/confirmations.hpp"

#include "base/model/epoch_floor.hpp"

namespace shardbus::subscription {
namespace {

// Then a database or a member counts as silent. Workers try their next address after three seconds.
constexpr Duration kHostPatience = std::chrono::seconds(2);
// So that a worker that comes back from its other addresses is told the obstacle.
constexpr Duration kRemembered = std::chrono::seconds(60);

// What a census is valid for. A failover may lose a declaration, and another may take its place.
auto declaration_of(const Subscription& one, std::uint64_t timeline) {
  return std::tuple(one.since_ms, one.sweeps, timeline);
}

}  // namespace

struct Confirmations::Attempt {
  Key key;
  SubscriptionSpec spec;
  Time patient_until, wanted_until = patient_until, not_before{};
  Status obstacle{Errc::not_ready, "the store or a member is slow to answer; try again"};
  std::uint32_t setbacks = 0;
  std::uint64_t custody = 0;  // before the floor was raised
  bool busy = false;
  bool is_marked = false;  // by all members, while the registry is damaged
  LeaseCensus census{};
  decltype(declaration_of({}, 0)) counted_for{};
};

bool Confirmations::has_begun(const Key& key, bool with_start) const {
  const Subscription* const stored = keeper_.registry().find(key.first, key.second);
  return stored != nullptr && !stored->removed && stored->confirmed &&
         (!with_start || stored->start);
}

// A type that this node hosts itself makes no request, and its release need not be the latest.
bool Confirmations::needs_start(const Key& key, const SubscriptionSpec& spec) const {
  return spec.after != SubscriptionSpec::After::zero || keeper_.needs_start(key);
}

bool Confirmations::is_complete(const Key& key, const SubscriptionSpec& spec) const {
  return has_begun(key, needs_start(key, spec));
}

void Confirmations::want(const Key& key, const SubscriptionSpec& spec) {
  if (is_complete(key, spec)) return;
  const Time until = parts_.context.now + kHostPatience;
  AttemptPtr& attempt = attempts_[key];
  if (attempt == nullptr) attempt = std::make_shared<Attempt>(Attempt{key, spec, until});
  const bool has_lapsed = attempt->wanted_until <= parts_.context.now && !hosted_.contains(key);
  if (has_lapsed) attempt->patient_until = until;
  attempt->wanted_until = until;
  attempt->spec = spec;
}

// A host that has left must not declare a subscription again once that is removed.
void Confirmations::review() {
  const auto former = std::exchange(hosted_, keeper_.hosted());
  for (const auto& [key, attempt] : attempts_) {
    if (former.contains(key) && !hosted_.contains(key)) attempt->wanted_until = parts_.context.now;
  }
  for (const auto& [key, spec] : hosted_) want(key, spec);
}

void Confirmations::request(const std::string& receiver, const release::Description& description) {
  for (const auto& [source, spec] : description.subscriptions) {
    const Key key{receiver, source};
    if (attempts_.size() < Registry::kSubscriptionsMax || attempts_.contains(key)) want(key, spec);
  }
}

runtime::HostVerdict Confirmations::judge(const std::string& receiver,
                                          const release::Description& description) const {
  runtime::HostVerdict verdict;
  for (const auto& [source, spec] : description.subscriptions) {
    const Key key{receiver, source};
    const auto found = attempts_.find(key);
    const Attempt* const attempt = found == attempts_.end() ? nullptr : found->second.get();
    const bool wants_all = spec.after == SubscriptionSpec::After::zero;
    if (has_begun(key, !wants_all)) continue;
    if (keeper_.is_damaged() && attempt != nullptr && attempt->is_marked) continue;
    const bool waits = attempt != nullptr && parts_.context.now < attempt->patient_until;
    if (!waits && wants_all) continue;
    std::string why = "the subscription of " + receiver;
    why += " to " + source + (keeper_.has_read() ? " has not begun: " : " may not have begun: ");
    why += attempt != nullptr ? attempt->obstacle.text() : "it waits behind others; try again";
    if (!waits) return {runtime::HostVerdict::Kind::refuse, std::move(why)};
    verdict = {runtime::HostVerdict::Kind::wait, std::move(why)};
  }
  return verdict;
}

void Confirmations::step() {
  if (std::exchange(seen_changes_, keeper_.changes()) != keeper_.changes()) review();
  std::erase_if(attempts_, [this](const auto& entry) {
    const auto& [key, attempt] = entry;
    const bool is_forgotten = attempt->wanted_until + kRemembered <= parts_.context.now;
    return is_complete(key, attempt->spec) ||
           (is_forgotten && !attempt->busy && !hosted_.contains(key));
  });
  for (const auto& [key, attempt] : attempts_) {
    if (next_round(*attempt) > parts_.context.now) continue;
    attempt->busy = true;
    keeper_.refresh([this, attempt = attempt](const Status& read) {
      read ? on_read(attempt) : on_unread(attempt, read);
    });
  }
}

Time Confirmations::next_round(const Attempt& attempt) const {
  const bool is_wanted = parts_.context.now < attempt.wanted_until || hosted_.contains(attempt.key);
  return is_wanted && !attempt.busy ? attempt.not_before : kNever;
}

Time Confirmations::next_deadline() const {
  Time next = kNever;
  for (const auto& [key, attempt] : attempts_) next = std::min(next, next_round(*attempt));
  return next;
}

bool Confirmations::is_busy() const {
  return std::ranges::any_of(attempts_, [this](const auto& entry) {
    return parts_.context.now < entry.second->patient_until;
  });
}

// A damaged registry must not stop the hosts of earlier subscriptions, whose sources still mark.
void Confirmations::on_unread(const AttemptPtr& attempt, const Status& error) {
  if (!keeper_.is_damaged() || !keeper_.marks(attempt->key) || attempt->is_marked ||
      parts_.context.joining)
    return end_round(*attempt, error);
  const auto outcome = std::make_shared<Status>();
  parts_.ask_members(
      kSyncMethod, sync_request(kMarkingAction, attempt->key),
      [outcome](const std::string& name, const ReplyView& reply) {
        if (*outcome) *outcome = outcome_of_sync(name, reply);
      },
      [this, attempt, outcome] {
        attempt->is_marked = static_cast<bool>(*outcome);
        end_round(*attempt, *outcome);
      });
}

void Confirmations::on_read(const AttemptPtr& attempt) {
  attempt->is_marked = false;
  if (is_complete(attempt->key, attempt->spec)) return end_round(*attempt, {});
  if (parts_.context.joining)
    return end_round(*attempt, {Errc::not_ready, "this node has not joined its cluster"});
  if (parts_.context.has_member_before_0_4) {
    attempt->patient_until = {};
    return end_round(*attempt, {Errc::not_ready,
                                "a member before 0.4.0 would not keep its events; finish the "
                                "upgrade first, or subscribe after 0"});
  }
  const auto& [receiver, source] = attempt->key;
  const Subscription* const stored = keeper_.registry().find(receiver, source);
  if (stored == nullptr || stored->removed) return declare(attempt);
  take_census(attempt, *stored);
}

void Confirmations::declare(const AttemptPtr& attempt) {
  auto edit = [attempt](Registry& registry, std::int64_t now_ms) -> Status {
    const auto& [receiver, source] = attempt->key;
    if (registry.find_live(receiver, source) != nullptr) return {};
    return registry.declare(receiver, source, attempt->spec, now_ms);
  };
  keeper_.store(std::move(edit),
                [this, attempt](const Status& stored) { end_round(*attempt, stored); });
}

void Confirmations::take_census(const AttemptPtr& attempt, const Subscription& stored) {
  const auto declaration = declaration_of(stored, keeper_.timeline());
  if (std::exchange(attempt->counted_for, declaration) != declaration) attempt->census = {};
  const bool takes_start = !stored.start && needs_start(attempt->key, attempt->spec);
  auto counted = [this, attempt, takes_start](const Status& known) {
    if (!known) return end_round(*attempt, known);
    takes_start ? take_start(attempt) : confirm(attempt, std::nullopt);
  };
  attempt->census.take(parts_, LeaseCensus::Of::sources_if_any, stored.source, std::move(counted));
}

// A release that does not know the subscription can only write under a later lease.
void Confirmations::take_start(const AttemptPtr& attempt) {
  attempt->custody = keeper_.custody().number;
  auto raised = [this, attempt](const Result<std::uint64_t>& floor) {
    if (!floor) return end_round(*attempt, floor.error());
    confirm(attempt, *floor);
  };
  dynamic_cast<EpochFloor&>(parts_.link.store())
      .raise_epoch_floor(attempt->key.second, keeper_.custody().lapses.of(attempt->key.second),
                         parts_.link.completions()->into_pass(std::move(raised)));
}

void Confirmations::confirm(const AttemptPtr& attempt, std::optional<std::uint64_t> start) {
  auto edit = [this, attempt, start](Registry& registry, std::int64_t /*now_ms*/) {
    Subscription* const one = registry.find_live(attempt->key.first, attempt->key.second);
    if (one == nullptr || declaration_of(*one, keeper_.timeline()) != attempt->counted_for ||
        parts_.context.has_member_before_0_4)
      return Status();
    one->confirmed = true;
    if (one->start || !start) return Status();
    one->start = start;
    one->custody = attempt->custody;
    // Its sources have had no origins so far, and those with a mark get one only in a sweep.
    if (one->spec.after == SubscriptionSpec::After::zero) one->begin_sweep();
    return Status();
  };
  keeper_.store(std::move(edit),
                [this, attempt](const Status& noted) { end_round(*attempt, noted); });
}

void Confirmations::end_round(Attempt& attempt, const Status& outcome) const {
  constexpr std::uint32_t kDoublingsMax = 7;
  attempt.busy = false;
  if (outcome) return;
  attempt.obstacle = outcome;
  attempt.not_before =
      parts_.context.now + milliseconds(5 << std::min(attempt.setbacks++, kDoublingsMax));
}

void confirm_marking(RegistryKeeper& keeper, const Key& key, RegistryKeeper::Done done) {
  if (keeper.marks(key)) return done({});
  keeper.refresh([&keeper, key, done = std::move(done)](const Status& read) {
    if (keeper.marks(key)) return done({});
    done(read ? unknown_subscription(key) : read);
  });
}

}  // namespace shardbus::subscription
