#include "runtime/durable/undelivered_tells.hpp"

#include "runtime/calls/interrupted_tells.hpp"
#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

UndeliveredTells::UndeliveredTells(DataContext& context, std::shared_ptr<Completions> completions)
    : context_(context), store_(context, std::move(completions), "$undelivered") {}

bool UndeliveredTells::add(store::OutboxMessage tell, const Status& why) {
  const QueueSize limit = context_.tell_limit();  // of the mailboxes, and again of the buffers
  if (waiting().reaches({2 * limit.messages, 2 * limit.bytes})) return false;
  store::DeadLetter letter{std::move(tell), why.code(), std::string(why.text())};
  store::OutboxMessage& message = letter.message;
  if (message.method == InterruptedTells::kMethod) {
    const std::optional<std::string> reason = InterruptedTells::unwrap(message);
    if (!reason) return false;
    letter.code = Errc::unknown_outcome;
    letter.text = *reason;
  }
  message.sequence = stored_ + letters_.size() + 1;
  if (!wire::parse_headers(message.headers).operation) {
    const std::string node = std::to_string(context_.self().value);
    message.headers =
        wire::with_operation(message.headers, "$" + node + ".u" + std::to_string(message.sequence));
  }
  bytes_ += bytes_of(message);
  letters_.push_back(std::move(letter));
  return true;
}

void UndeliveredTells::succeed(const UndeliveredTells& former) {
  letters_ = former.letters_;
  bytes_ = former.bytes_;
  stored_ = former.stored_;
}

void UndeliveredTells::step() {
  if (letters_.empty() || store_.busy() || context_.now < next_attempt_) return;
  store_.write([this](std::int64_t now_ms, std::uint64_t) { return next_batch(now_ms); },
               [this](const Status& outcome) { on_written(outcome); });
}

DocumentStore::Writes UndeliveredTells::next_batch(std::int64_t now_ms) {
  constexpr QueueSize kPerCommit{4096, std::size_t{4} << 20};
  DocumentStore::Writes writes{{context_.config.self.name}};
  QueueSize taken;
  for (auto at = letters_.begin(); at != letters_.end() && !taken.reaches(kPerCommit); ++at) {
    writes.front().dead_letters.emplace_back(*at).message.created_ms = now_ms;
    taken = {taken.messages + 1, taken.bytes + bytes_of(at->message)};
  }
  batch_ = taken.messages;
  return writes;
}

void UndeliveredTells::on_written(const Status& outcome) {
  const bool was_failing = std::exchange(failing_, !outcome && outcome.code() != Errc::busy);
  if (!outcome) next_attempt_ = context_.now + StoreLink::kRetryDelay;
  if (failing_ && !was_failing) {
    context_.listener->log(
        LogLevel::warn, "delivery.letters_delayed",
        "tells=" + std::to_string(letters_.size()) + " error=" + outcome.message());
  }
  if (!outcome) return;
  context_.count(Count::dead_letters, batch_);
  for (stored_ += batch_; batch_ > 0; --batch_) {
    bytes_ -= bytes_of(letters_.front().message);
    letters_.pop_front();
  }
}

}  // namespace shardbus::runtime
