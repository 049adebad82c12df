#include "runtime/watch/watch_hub.hpp"

namespace shardbus::runtime {
namespace {

// It bounds how long a lost ask or answer goes unnoticed.
constexpr milliseconds kAskOwnerFor{10'000};

}  // namespace

void WatchHub::on_ask(const FrontSession& session, const wire::Message& ask) {
  take(ask, {{session.number, std::string(ask.correlation.opaque)}});
}

void WatchHub::on_ask(std::uint64_t slot, const wire::Message& ask) {
  take(ask, {{context_.self().value, std::to_string(slot)}, slot});
}

void WatchHub::take(const wire::Message& ask, Waiter waiter) {
  const auto request = wire::parse_watch_request(ask.payload);
  if (request && request->reads_events() && ask.method == wire::kWatchNext)
    return events_.add(ask, *request, waiter);
  add(0, ask, std::move(waiter));
}

void WatchHub::withdraw(const FrontSession& session, std::string_view correlation,
                        std::string_view id) {
  const core::Feed::Name name{session.number, correlation};
  events_.withdraw(id, name);
  for (auto at = entries().lower_bound({0, std::string(id)});
       at != entries().end() && at->first.id == id; ++at) {
    cancel(*at->second, name);
  }
}

void WatchHub::wake_sessions() {
  wake_if([](const Waiter& waiter) { return waiter.slot == 0; });
}

void WatchHub::wake(const std::set<std::uint64_t>& sessions) {
  wake_if([&](const Waiter& one) { return one.slot == 0 && sessions.contains(one.name.first); });
}

void WatchHub::wake_if(const core::Feed::Filter& filter) {
  for (const auto& [key, entry] : entries()) dismiss(*entry, filter);
  events_.dismiss(filter);
}

void WatchHub::close() {
  FeedTable::close();
  events_.close();
}

void WatchHub::advance(Entry& entry) {
  if (context_.has_older_member())
    return end(entry, {Errc::version_mismatch, std::string(kNeedsWatches)});
  auto& relayed = static_cast<Relayed&>(entry);
  // The owner answers an unconfirmed cursor without waiting for a change, so newcomers can wait.
  const bool rejoins = entry.feed.has_newcomers() && relayed.at_owner.confirmed();
  if (relayed.asking && !rejoins) return;
  if (rejoins) relayed.at_owner = {.hash = relayed.at_owner.hash};
  if (rejoins || !entry.feed.reading()) relayed.read = entry.feed.begin_read();
  relayed.asking = true;
  const Key& key = entry.key;
  const std::string request = wire::packed(
      wire::WatchRequest{key.type, key.method, key.payload, wire::packed(relayed.at_owner)});
  send(entry, relayed.read, {key.type, key.id, wire::kWatch, request}, kAskOwnerFor,
       [this](Entry& asked, const ReplyView& reply) {
         on_reply(static_cast<Relayed&>(asked), reply.payload);
       });
}

void WatchHub::on_reply(Relayed& entry, std::string_view payload) {
  const auto got = wire::parse_watch_answer(payload);
  if (!got) return end(entry, {Errc::version_mismatch, std::string(kNeedsWatches)});
  entry.asking = false;
  entry.at_owner = wire::parse_watch_cursor(got->cursor);
  entry.at_owner.confirmed() ? end_read(entry, got->value) : touch(entry);
}

}  // namespace shardbus::runtime
