#include "runtime/durable/queue_gate.hpp"

#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {
namespace {

// Of one lane. A later release costs a second write, and an early one risks a dead letter.
constexpr std::size_t kReleasedMax = 1024;
// Otherwise the messages to a misspelt type would take up room for ever.
constexpr milliseconds kLongestQueueWait = std::chrono::days(14);

std::int64_t released_at(const store::OutboxMessage& message) {
  return wire::parse_stored_mark(message.headers).released_ms;
}

const OutboxLane* lane_for(const Record& queue, const store::OutboxMessage& tell) {
  if (queue.mail == nullptr) return nullptr;
  const auto found = queue.mail->lanes.find({tell.type, tell.id});
  return found == queue.mail->lanes.end() ? nullptr : found->second.get();
}

// Empty if one more message fits.
std::string describe_excess(const Usage& used, const Usage& limit, std::size_t bytes) {
  if (used.items < limit.items && used.bytes + bytes <= limit.bytes) return {};
  return std::to_string(used.items) + " stored tells with " + std::to_string(used.bytes) +
         " bytes, and the limit is " + std::to_string(limit.items) + " or " +
         std::to_string(limit.bytes >> 20) + " MiB";
}

}  // namespace

bool QueueGate::has_host(std::string_view type) const {
  if (catalog_.known(type) != nullptr) return true;
  const TypeInfo* const own = catalog_.find(type);
  return own != nullptr && own->hosted();
}

std::string QueueGate::refusal(const Record& queue, const store::OutboxMessage& tell) const {
  if (const OutboxLane* const lane = lane_for(queue, tell)) {
    const Usage limit{context_.config.stored_tells_per_entity, kEntityBytesMax};
    const std::string full =
        describe_excess({lane->messages.size(), lane->payload_bytes}, limit, tell.payload.size());
    if (!full.empty()) {
      return "the queue of " + tell.type + "/" + tell.id + " has " + full +
             "; try again once a worker has handled some";
    }
  }
  // Half is kept for the types that can drain their queues.
  const std::size_t share = has_host(tell.type) ? 1 : 2;
  const std::string full = describe_excess(
      table_.enqueued(), {kNodeLimit.items / share, kNodeLimit.bytes / share}, bytes_of(tell));
  if (full.empty()) return {};
  return "the queues of node '" + context_.config.self.name + "' have " + full +
         (share == 1 ? "; try again later, or add workers or nodes"
                     : " for a type without a worker; start one for " + tell.type);
}

void QueueGate::mark(const Record& queue, store::OutboxMessage& tell) const {
  const OutboxLane* const lane = lane_for(queue, tell);
  const bool is_next = lane == nullptr || (lane->messages.size() < kReleasedMax &&
                                           released_at(lane->messages.rbegin()->second) != 0);
  tell.headers =
      wire::with_stored_mark(tell.headers, is_next && has_host(tell.type) ? tell.created_ms : 0);
}

// For the message that was added last. The former owner may have sent whatever it had released.
void QueueGate::on_restored(OutboxLane& lane) {
  const store::OutboxMessage& last = lane.messages.rbegin()->second;
  const wire::StoredMark mark = wire::parse_stored_mark(last.headers);
  lane.unreadable |= mark.version != wire::StoredMark::kVersion;
  if (mark.released_ms != 0) lane.last_sendable = lane.last_in_doubt = last.sequence;
}

void QueueGate::on_committed(OutboxLane& lane, const store::OutboxMessage& written) {
  const auto current = lane.messages.find(written.sequence);
  const std::int64_t released = released_at(written);
  if (released != 0 && current != lane.messages.end() && released == released_at(current->second))
    lane.last_sendable = std::max(lane.last_sendable, written.sequence);
}

Status QueueGate::check_first(const OutboxLane& lane, std::int64_t oldest_ms) const {
  const store::OutboxMessage& first = lane.messages.begin()->second;
  if (lane.unreadable) return {};
  if (first.sequence <= lane.last_in_doubt)
    return released_at(first) < oldest_ms ? Status(Errc::timeout, kNotAcknowledged) : Status();
  if (first.created_ms >= std::min(oldest_ms, now_ms() - kLongestQueueWait.count())) return {};
  if (!has_host(first.type)) {
    return {Errc::no_such_type, "it has waited for 14 days, and the type " + first.type +
                                    " has no worker; start one, and redeliver it"};
  }
  constexpr std::uint32_t kRefusalsMax = 16;  // a worker that has only just come gets its chance
  if (lane.failures < kRefusalsMax || lane.lacked_release != 0) return {};
  return {Errc::expired, "it is still refused after 14 days; the log's `outbox.stalled` says why"};
}

bool QueueGate::open(const Lane& lane, std::int64_t oldest_ms) {
  const store::OutboxMessage& first = lane->messages.begin()->second;
  if (lane->unreadable) {
    context_.listener->log(LogLevel::error, "outbox.stalled",
                           "type=$enqueue id=" + first.id + " to_type=" + first.type +
                               " error=a stored tell has an unknown format; upgrade this node");
    lane->queued = true;
    return false;
  }
  if (!has_host(first.type)) {
    take_back_releases(*lane);
    waiting_[first.type].push_back(lane);
    lane->queued = true;
    lane->failures = 0;
    return false;
  }
  const std::int64_t released = released_at(first);
  if (released != 0 && released >= oldest_ms) return first.sequence <= lane->last_sendable;
  lane->last_sendable = 0;
  std::size_t left = kReleasedMax;
  for (auto at = lane->messages.begin(); at != lane->messages.end() && left > 0; ++at, --left)
    rewrite(*lane, at->second, now_ms());
  return false;
}

// So that a later owner also knows that these have not been applied.
void QueueGate::take_back_releases(OutboxLane& lane) {
  lane.last_sendable = lane.last_in_doubt;
  for (auto at = lane.messages.upper_bound(lane.last_in_doubt);
       at != lane.messages.end() && released_at(at->second) != 0; ++at)
    rewrite(lane, at->second, 0);
}

void QueueGate::renew_releases(OutboxLane& lane, std::int64_t due_ms, std::int64_t proven_ms) {
  if (released_at(lane.messages.begin()->second) >= due_ms) return;
  lane.renewed = true;
  for (auto& [sequence, message] : lane.messages) {
    if (sequence > lane.last_sendable) break;
    if (released_at(message) < proven_ms) rewrite(lane, message, proven_ms);
  }
}

void QueueGate::rewrite(OutboxLane& lane, store::OutboxMessage& message, std::int64_t released_ms) {
  UsageShare& usage = lane.sender.mail->usage;
  table_.unwrite(lane.sender, message.sequence, true);
  usage.remove(0, bytes_of(message));
  message.headers = wire::with_stored_mark(message.headers, released_ms);
  usage.add(0, bytes_of(message));
  table_.write(lane.sender, bytes_of(message)).outbox.push_back(message);
}

std::vector<QueueGate::Lane> QueueGate::take_woken() {
  const bool sweeps = next_sweep_ <= context_.app_now();  // for those that have waited too long
  const bool news = std::exchange(news_, catalog_.news()) != catalog_.news();
  std::vector<Lane> woken;
  // A test does not wait for the news of a type that it has just hosted.
  if (!sweeps && !news && context_.config.test == nullptr) return woken;
  if (sweeps) next_sweep_ = context_.app_now() + std::chrono::minutes(10);
  std::erase_if(waiting_, [&](const auto& of_type) {
    if (!sweeps && !has_host(of_type.first)) return false;
    for (const std::weak_ptr<OutboxLane>& weak : of_type.second) {
      if (Lane lane = weak.lock()) woken.emplace_back(std::move(lane))->queued = false;
    }
    return true;
  });
  return woken;
}

}  // namespace shardbus::runtime
