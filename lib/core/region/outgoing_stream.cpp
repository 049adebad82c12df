#include "core/region/outgoing_stream.hpp"

#include <utility>

#include "base/invariant.hpp"

namespace shardbus::core {

void OutgoingStream::start(NodeKey to, Generation generation, Transfer transfer,
                           RegionOutputs& out) {
  invariant(!awaits_ack(), "a shard has one outgoing transfer at a time");
  to_ = to;
  generation_ = generation;
  retained_.emplace_back(StreamHead{std::move(transfer.marks)});
  for (SavedEntity& entity : transfer.states) {
    if (entity.shared != nullptr) {
      sent_ahead_.push_back(std::move(entity));
    } else {
      retained_.emplace_back(std::move(entity));
    }
  }
  for (Parked& message : transfer.queue) retained_.emplace_back(std::move(message));
  retained_.emplace_back(StreamTail{});
  sent_ = retained_.size();
  resend(out);
}

void OutgoingStream::redirect(NodeKey to) {
  invariant(!awaits_ack(), "a transfer keeps its destination");
  to_ = to;
  generation_ = {};
}

void OutgoingStream::append(StreamItem item, RegionOutputs& out) {
  if (awaits_ack()) retained_.push_back(item);
  out.emplace_back(SendItem{to_, generation_, sent_++, std::move(item)});
}

void OutgoingStream::append_behind(const OwnFence& fence, StreamItem item, RegionOutputs& out) {
  out.emplace_back(SendItem{fence.via(), fence.stream(), sent_++, std::move(item)});
}

void OutgoingStream::resend(RegionOutputs& out) const {
  invariant(retained_.size() == sent_, "every item is retained until the transfer ends");
  std::uint64_t index = 0;
  for (const StreamItem& item : retained_) {
    out.emplace_back(SendItem{to_, generation_, index++, item});
  }
}

void OutgoingStream::lose(NodeKey self, RegionOutputs& out) {
  for (StreamItem& item : end_transfer()) {
    if (auto* message = std::get_if<Parked>(&item)) {
      out.emplace_back(FailParked{std::move(*message), Errc::unknown_outcome});
    } else if (const auto* fence = std::get_if<PassingFence>(&item)) {
      out.emplace_back(AnswerFence{*fence, self, {}, true});
    }
  }
}

std::list<StreamItem> OutgoingStream::take_back(RegionOutputs& out) {
  for (SavedEntity& entity : sent_ahead_) out.emplace_back(RestoreEntity{std::move(entity)});
  return end_transfer();
}

bool OutgoingStream::ack_overdue(Time now) {
  constexpr Duration kAckPatience = std::chrono::seconds(2);
  if (!overtaken_) return false;
  if (ack_due_ == Time{}) ack_due_ = now + kAckPatience;
  return now >= ack_due_;
}

std::list<StreamItem> OutgoingStream::end_transfer() {
  invariant(awaits_ack(), "a transfer ends once");
  sent_ahead_ = std::vector<SavedEntity>();
  overtaken_ = false;
  ack_due_ = {};
  return std::exchange(retained_, {});
}

}  // namespace shardbus::core
