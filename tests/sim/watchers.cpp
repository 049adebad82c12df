#include "sim/watchers.hpp"

#include "wire/watch_codec.hpp"

namespace shardbus::sim {

Watchers::Watchers(World& world, Branch& branch, std::size_t accounts)
    : world_(world), branch_(branch) {
  Random& random = branch.random;
  for (auto left = random.between(2, 8); left > 0; --left) {
    watchers_.push_back({random.below(random.chance(0.6) ? 2 : accounts), random.next()});
    revive_later(watchers_.back());
  }
}

// The asks of a killed process never end, and a paused one sends none.
void Watchers::revive_later(Watcher& watcher) {
  world_.after(milliseconds(branch_.random.between(100, 3000)), [this, &watcher] {
    if (watcher.via == nullptr || watcher.via->caller() == kNoNode) {
      watcher.via = nullptr;
      if (branch_.random.chance(0.5)) watcher.pick = branch_.random.next();
      poll(watcher);
    }
    revive_later(watcher);
  });
}

void Watchers::poll(Watcher& watcher) {
  if (closed_) return;
  // A change of node causes a new read, which at the end would hide a missed change.
  if (!branch_.quiet && branch_.random.chance(0.1)) watcher.pick = branch_.random.next();
  world_.call_from(watcher.pick, [this, &watcher](CancellingCaller& via) {
    if (watcher.via != nullptr) return;
    watcher.via = &via;
    if (watcher.cursor.empty()) watcher.floor = branch_.books.safe_floor(watcher.account);
    const std::string request = wire::packed(wire::WatchRequest{
        branch_.type_of(watcher.account).name, "audit", pack(PostingValue{}), watcher.cursor});
    via.open_ask({wire::kWatch, Books::id_of(watcher.account), wire::kWatchNext, request},
                 milliseconds(!branch_.quiet && branch_.random.chance(0.1) ? 20 : 4000),
                 [this, &watcher, ask = ++watcher.asks](const ReplyView& reply) {
                   if (ask == watcher.asks) on_answer(watcher, reply);
                 });
  });
}

void Watchers::on_answer(Watcher& watcher, const ReplyView& reply) {
  watcher.via = nullptr;
  const bool pauses = !branch_.quiet && branch_.random.chance(0.03);
  if (!pauses)
    world_.after(milliseconds(reply.ok() ? branch_.random.below(10) : 100),
                 [this, &watcher] { poll(watcher); });
  const auto account = static_cast<std::uint32_t>(watcher.account);
  if (!reply.ok()) {
    watcher.last_error = reply.status().message();
    const bool ends = reply.error == Errc::no_such_type
                          ? watcher.seen.has_value()
                          : error_info(reply.error).retry == Retry::no;
    const bool excused =
        reply.error == Errc::stopped || (reply.error == Errc::recovery_failed && branch_.versions);
    if (ends && !excused) branch_.ledger.fail(account, "ended a watch: " + watcher.last_error);
    return;
  }
  const wire::WatchAnswer answer = wire::parse_watch_answer(reply.payload).value();
  watcher.cursor = answer.cursor;
  if (!answer.value) return;
  const std::size_t posting = unpack<std::size_t>(*answer.value).value();
  branch_.ledger.count("watched_values");
  if (std::exchange(watcher.seen, posting) == posting)
    branch_.ledger.fail(account, "showed a watcher the same value twice");
  branch_.books.was_read(watcher.account, branch_.books.rolled_back() ? 0 : watcher.floor, posting);
  watcher.floor = branch_.books.posting(posting).revision;
}

std::string Watchers::behind() const {
  for (const Watcher& watcher : watchers_) {
    if (closed_ || watcher.seen == branch_.books.head(watcher.account)) continue;
    return "a watcher of " + Books::id_of(watcher.account) +
           " lacks the latest value; last error: " + watcher.last_error;
  }
  return {};
}

}  // namespace shardbus::sim
