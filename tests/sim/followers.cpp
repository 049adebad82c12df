#include "sim/followers.hpp"

#include "shardbus/follower.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::sim {

EventFollowers::EventFollowers(World& world, Branch& branch, std::size_t accounts)
    : world_(world), branch_(branch) {
  Random& random = branch.random;
  for (auto left = random.between(3, 8); left > 0; --left) {
    const std::size_t account = random.below(random.chance(0.6) ? 2 : accounts);
    revive_later(readers_.emplace_back(Reader{account, random.next()}));
  }
}

// The asks of a killed process never end, and a paused one sends none.
void EventFollowers::revive_later(Reader& reader) {
  world_.after(milliseconds(branch_.random.between(100, 3000)), [this, &reader] {
    if (reader.via == nullptr || reader.via->caller() == kNoNode) {
      reader.via = nullptr;
      reader.pick = branch_.random.next();
      poll(reader);
    }
    revive_later(reader);
  });
}

void EventFollowers::poll(Reader& reader) {
  if (closed_) return;
  world_.call_from(reader.pick, [this, &reader](CancellingCaller& via) {
    if (reader.via != nullptr) return;
    reader.via = &via;
    const bool varies = !branch_.quiet && branch_.random.chance(0.1);
    const std::string query = detail::pack_history_query({reader.start, {}, varies ? 1U : 100U});
    const std::string request = wire::packed(wire::WatchRequest{
        branch_.type_of(reader.account).name, wire::kFollow, query, reader.cursor});
    const auto done = [this, &reader, ask = ++reader.asks](const ReplyView& reply) {
      if (ask != reader.asks) return;
      reader.via = nullptr;
      reply.ok() ? on_page(reader, reply.payload) : on_error(reader, reply);
      if (!branch_.quiet && branch_.random.chance(0.02)) return;
      world_.after(milliseconds(reply.ok() ? branch_.random.below(10) : 100),
                   [this, &reader] { poll(reader); });
    };
    via.open_ask({wire::kWatch, Books::id_of(reader.account), wire::kWatchNext, request},
                 milliseconds(varies ? 20 : 12'000), done);
  });
}

Result<wire::EventPosition> EventFollowers::position_of(const Reader& reader,
                                                        std::string_view text) const {
  const std::string& type = branch_.type_of(reader.account).name;
  return wire::EventPosition::parse(text, wire::EntityTag::of(type, Books::id_of(reader.account)));
}

void EventFollowers::on_page(Reader& reader, std::string_view payload) {
  const wire::WatchAnswer answer = wire::parse_watch_answer(payload).value();
  auto at = position_of(reader, reader.cursor.empty() ? reader.start : reader.cursor).value();
  reader.cursor = answer.cursor;
  if (!answer.value) return;
  const auto page = detail::unpack_event_page(*answer.value);
  if (!reader.postings) reader.postings = branch_.books.postings();
  if (at.lacks_event()) branch_.ledger.count("anchored_pages");
  for (const RawEvent& event : page.value().events) {
    const std::size_t number = unpack<PostingValue>(event.event).value().first;
    const Posting& posting = branch_.books.posting(number);
    const std::string name = "p" + std::to_string(number);
    if ((!posting.committed && !posting.lost) || posting.account != reader.account ||
        posting.revision != event.revision)
      fail(reader, name + ", which is not committed at that revision");
    if (reader.seen.value_or(posting.parent) != posting.parent ||
        (at.has_revision() && at.revision + 1 != event.revision))
      fail(reader, name + " after " + std::to_string(at.revision));
    if (!reader.seen && posting.parent >= *reader.postings)
      fail(reader, name + ", but not the event before it, which came after its start");
    branch_.ledger.count("followed_events");
    reader.seen = number;
    at = {.revision = event.revision};
  }
}

void EventFollowers::on_error(Reader& reader, const ReplyView& reply) {
  reader.last_error = reply.status().message();
  const Books& books = branch_.books;
  const bool lost = reader.seen ? books.posting(*reader.seen).lost : books.rolled_back();
  if (reply.error == Errc::history_changed || reply.error == Errc::history_expired) {
    const bool trims = branch_.type_of(reader.account).options.durability.keep_events >= 0;
    if (reply.error == Errc::history_changed ? !lost : !trims) fail(reader, reader.last_error);
    branch_.ledger.count(reply.error == Errc::history_changed ? "changed_histories"
                                                              : "expired_histories");
    reader.start = branch_.random.chance(0.5) ? "oldest" : "now";
    reader.cursor.clear();
    reader.seen.reset();
    reader.postings.reset();
  } else if (reply.error == Errc::no_such_type
                 ? !reader.cursor.empty()
                 : error_info(reply.error).retry == Retry::no && reply.error != Errc::stopped) {
    fail(reader, reader.last_error);
  }
}

void EventFollowers::fail(const Reader& reader, const std::string& what) {
  branch_.ledger.fail(static_cast<std::uint32_t>(reader.account), "gave a follower " + what);
}

std::string EventFollowers::behind() const {
  for (const Reader& reader : readers_) {
    const auto at = position_of(reader, reader.cursor);
    const std::size_t head = branch_.books.head(reader.account);
    if (closed_ || (at && at->revision == branch_.books.revision(reader.account) &&
                    reader.seen.value_or(head) == head))
      continue;
    return "a follower of " + Books::id_of(reader.account) + " is at '" + reader.cursor +
           "'; last error: " + reader.last_error;
  }
  return {};
}

}  // namespace shardbus::sim
