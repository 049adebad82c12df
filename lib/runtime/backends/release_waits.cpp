#include "runtime/backends/release_waits.hpp"

#include <set>

#include "core/subscription/positions.hpp"
#include "runtime/entity/call_request.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

// An outbox tries again sooner than this.
constexpr Duration kUnmetLasts = std::chrono::seconds(2);
constexpr Duration kLastMoment = milliseconds(100);
// A plain tell has no deadline of its own, and holds up its sender.
constexpr Duration kTellWaitsForRelease = std::chrono::seconds(60);

std::string text_of(const TypeInfo& type, const Missing& missing) {
  const std::string subject = (type.local ? "no node of " : "no worker of ") + type.name;
  if (missing.hopeless) return subject + " has " + missing.what + "; run the retired program again";
  if (missing.earlier) {
    return subject + " has " + missing.what + "; run release " + std::to_string(missing.release) +
           " again, or retire it";
  }
  return subject + " has " + missing.what + "; run " +
         (missing.release == 0
              ? "the newer program"
              : "the newer program (release " + std::to_string(missing.release) + ")");
}

// A timer's tick and the read of a watch or a GET have no place in any sender's order.
bool keeps_order(const Letter& letter) {
  return letter.progress.tick == 0 && !wire::parse_headers(letter.message().headers).read;
}

bool is_nearly_late(const Letter& letter, Time now) {
  const Time deadline = letter.kept.deadline();
  return letter.kept.asker() != kNoNode &&
         now >= deadline - std::max((deadline - letter.queued) / 10, kLastMoment);
}

// A client keeps its tag when it changes nodes. Entities move too, and so count as one sender.
std::uint64_t sender_of(const Letter& letter) {
  if (letter.client() != 0) return letter.client();
  return (letter.message().flags & wire::kFlagFromEntity) != 0 ? 0 : letter.kept.sender();
}

// The first later message of its sender that the host could take, if any.
const Letter* held_up_by(const Letter& letter, const Work& work, const release::Gaps* gaps) {
  if (gaps == nullptr || !keeps_order(letter)) return nullptr;
  return work.mailbox.find([&](const Letter& other) {
    return sender_of(other) == sender_of(letter) && keeps_order(other) &&
           (letter.kept.asker() != kNoNode || other.kept.asker() != kNoNode) &&
           !gaps->lack_in(other.message().method, other.message().payload);
  });
}

// Callers of a defined type's other methods come first. An ask gives way at once, because its
// caller can repeat it. A tell, or an ask whose workers are reconnecting, is `patient`: it does so
// only to an ask that has used up half of its time.
bool must_yield(const Work& work, const Letter& letter, const Missing& missing, std::uint64_t host,
                bool patient, Time now) {
  const TypeReleases& releases = *work.shard->kind.info->releases;
  const release::Release* const own = releases.history().find(host);
  if (own == nullptr || !own->description->defined || missing.release == 0 ||
      releases.runs_one_with(missing.need))
    return false;
  const Letter* const other = held_up_by(letter, work, releases.gaps_of(host));
  return other != nullptr && (!patient || now - other->queued >= other->kept.deadline() - now);
}

// Whether a stored message is on record, follows one that is not, or has yet to be looked up.
bool may_be_settled(Work& work, const Letter& letter) {
  return letter.traits.outbox && work.shard->kind.durable != nullptr && is_repeat(work, letter);
}

}  // namespace

void ReleaseWaits::wait(Work& work, Letter* letter, const Missing& missing, std::uint64_t host) {
  using Waits = Work::Hints::Waits;
  work.involved = true;
  if (missing.of_data && settles_positions(work)) return entities_.table.schedule(work);
  if (letter != nullptr && may_be_settled(work, *letter)) {  // this one has been looked up
    std::unique_ptr<Letter> settled = work.mailbox.take(*letter);
    (void)entities_.calls.begin(request_of(work, *settled));
    entities_.table.recycle(std::move(settled));
    return entities_.table.schedule(work);
  }
  work.hints.waits = missing.of_data ? Waits::for_version : Waits::for_method;
  note(work, missing);
  if (!missing.of_data) {
    const bool patient =
        letter->kept.asker() == kNoNode || catalog_.expects_workers(*work.shard->kind.info);
    const bool yields = must_yield(work, *letter, missing, host, patient, context_.now);
    if (letter->traits.outbox || (yields && letter->kept.asker() != kNoNode)) {
      Letters one;
      one.push(work.mailbox.take(*letter));
      return refuse(work, std::move(one), missing);
    }
    if (ends_tell(work, *letter, missing, yields) || lets_others_pass(work, *letter))
      return entities_.table.schedule(work);
  }
  if (context_.now < work.hints.reviewed + kLastMoment / 4 && !missing.hopeless) return;
  work.hints.reviewed = context_.now;
  refuse(work, work.mailbox.take_if([&](const Letter& one) {
    return missing.hopeless ||
           (missing.of_data && one.traits.outbox && !may_be_settled(work, one)) ||
           is_nearly_late(one, context_.now);
  }),
         missing);
}

// Marks and cursors belong to the node, so changing them needs no host that can load the entity.
bool ReleaseWaits::settles_positions(Work& work) {
  if (!work.turns.empty() || work.shard->draining()) return false;
  Letter* const change = work.mailbox.find([](const Letter& one) {
    return one.traits.event && one.message().method == subscription::kControlMethod;
  });
  if (change == nullptr || !work.shard->kind.durable->settles(work, *change)) return false;
  entities_.table.recycle(work.mailbox.take(*change));
  return true;
}

void ReleaseWaits::note(const Work& work, const Missing& missing) {
  constexpr std::size_t kReasonsMax = 16, kEntitiesMax = 10'000;
  const TypeInfo& type = *work.shard->kind.info;
  OfType& waits = types_[type.index];
  Unmet& unmet = waits.shards[work.shard->id];
  unmet = {missing.need, context_.now + kUnmetLasts, std::min(unmet.since, context_.now)};
  forget_outdated(waits, *type.releases);
  // Operators need not act while the shard is on its way to such a host.
  const bool may_move = type.releases->runs_one_with(missing.need) &&
                        context_.now - unmet.since < context_.config.handoff_timeout;
  if (missing.hopeless || may_move ||
      (waits.reasons.size() >= kReasonsMax && !waits.reasons.contains(missing.what)))
    return;
  Waiting& waiting = waits.reasons[missing.what];
  waiting.release = missing.release;
  waiting.of_data = missing.of_data;
  // Stored data goes on lacking its host after its callers have given up.
  const bool lasts = missing.of_data && !type.releases->runs_one_with(missing.need);
  const std::string id(work.cell->id());
  if (waiting.entities.size() < kEntitiesMax || waiting.entities.contains(id))
    waiting.entities[id] = lasts ? kNever : context_.now + kUnmetLasts;
}

bool ReleaseWaits::ends_tell(Work& work, Letter& letter, const Missing& missing, bool yields) {
  const TypeInfo& type = *work.shard->kind.info;
  const bool is_over = yields || context_.now - letter.queued >= kTellWaitsForRelease;
  if (letter.kept.asker() != kNoNode || !is_over || type.releases->runs_one_with(missing.need))
    return false;
  const std::string text = text_of(type, missing);
  if (!letter.is_durable_tell()) {
    entities_.turns.refuse(work.mailbox.take(letter), Errc::no_such_method, text);
    return true;
  }
  entities_.calls.interrupted().add(letter.copy(), "it has not run: " + text);
  entities_.table.recycle(work.mailbox.take(letter));
  return true;
}

// Moves the waiting messages, and those that must follow them, behind all others.
bool ReleaseWaits::lets_others_pass(Work& work, Letter& letter) {
  letter.progress.lacks_host = true;
  std::set<std::uint64_t> senders;
  const auto is_held = [&senders](const Letter& one) {
    const bool follows = senders.contains(sender_of(one)) && keeps_order(one);
    if (one.progress.lacks_host && keeps_order(one)) senders.insert(sender_of(one));
    return one.progress.lacks_host || follows;
  };
  if (work.shard->draining() || &letter != work.mailbox.front() ||
      work.mailbox.find(std::not_fn(is_held)) == nullptr)
    return false;
  senders.clear();
  for (Letters held = work.mailbox.take_if(is_held); !held.empty();) work.mailbox.push(held.pop());
  return true;
}

void ReleaseWaits::refuse(Work& work, Letters late, const Missing& missing) {
  if (late.empty()) return;
  const std::string text = text_of(*work.shard->kind.info, missing);
  if (!missing.expected) {
    context_.count(Count::recovery_failures);
    context_.listener->log(LogLevel::error, "entity.recovery_failed",
                           describe(*work.shard, *work.cell) + " error=" + text);
  }
  const Status error = Status(missing.expected ? Errc::expired : Errc::recovery_failed, text)
                           .with_cause(kCauseNoRelease);
  // To an outbox, the cause also proves that its message has not been applied.
  const ReplyView unproven{error.code(), text, {}};
  while (!late.empty()) {
    const bool proves = !may_be_settled(work, *late.front());
    entities_.turns.refuse(late.pop(), proves ? ReplyView::of(error) : unproven);
  }
  work.hints.reviewed = {};
  entities_.table.schedule(work);
}

void ReleaseWaits::forget_outdated(OfType& waits, const TypeReleases& releases) const {
  if (waits.running == releases.running() && waits.revision == releases.revision()) return;
  waits.running = releases.running();
  waits.revision = releases.revision();
  waits.reasons.clear();
}

void ReleaseWaits::tick() {
  const bool cleans = !types_.empty() && next_cleanup_ <= context_.now;
  if (cleans) next_cleanup_ = context_.now + kUnmetLasts / 8;
  // The notice that a release was retired may not have reached this node.
  const bool doubts = cleans && next_doubt_ <= context_.now;
  if (doubts) next_doubt_ = context_.now + std::chrono::seconds(5);
  bool changed = false;
  for (auto& [index, waits] : types_) {
    TypeInfo& type = catalog_.at(index);
    changed |= report(type, waits);
    forget_outdated(waits, *type.releases);
    if (doubts && !waits.reasons.empty()) catalog_.change_releases(type.name).doubt();
    if (!cleans) continue;
    for (auto& [what, waiting] : waits.reasons)
      std::erase_if(waiting.entities,
                    [this](const auto& one) { return one.second <= context_.now; });
    std::erase_if(waits.reasons, [](const auto& one) { return one.second.entities.empty(); });
  }
  std::erase_if(types_, [](const auto& one) {
    return one.second.shards.empty() && one.second.reasons.empty();
  });
  if (changed) catalog_.announce();
}

// Returns whether the report has changed.
bool ReleaseWaits::report(TypeInfo& type, OfType& waits) {
  std::erase_if(waits.shards, [&](const auto& one) {
    const EntityShard& shard = *entities_.table.kind(type).shards[one.first.value];
    return one.second.until <= context_.now || shard.backend == nullptr;
  });
  const HostedType* const others = catalog_.known(type.name);
  std::vector<UnmetNeed> unmet;
  for (const auto& [shard, one] : waits.shards) {
    if (others == nullptr || unmet.size() == Workforce::kUnmetMax) break;
    if (others->workers.declares(one.need)) unmet.push_back({shard, one.need});
  }
  return std::exchange(type.workers.unmet, unmet) != unmet;
}

}  // namespace shardbus::runtime
