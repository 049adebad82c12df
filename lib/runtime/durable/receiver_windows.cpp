#include "runtime/durable/receiver_windows.hpp"

namespace shardbus::runtime {

// Each round costs its receiver a commit, so a round of one or two messages drains very slowly.
ReceiverWindows::ReceiverWindows(Usage limit)
    : limit_(limit),
      entity_limit_{std::max(limit.items / 4, std::min<std::size_t>(limit.items / 2, 8)),
                    limit.bytes / 4} {}

ReceiverWindows::Receiver* ReceiverWindows::admit(const std::shared_ptr<OutboxLane>& lane) {
  const store::OutboxMessage& first = lane->messages.begin()->second;
  const bool own = first.id == lane->sender.id && first.type == lane->sender.shard.type();
  auto& [key, window] = *windows_.try_emplace({first.type, own}).first;
  auto& [id, receiver] = *window.receivers.try_emplace(first.id).first;
  window.key = &key;
  receiver.window = &window;
  receiver.id = &id;
  receiver.sending = has_room(receiver) && window.ready.empty();
  if (receiver.sending) return &receiver;
  receiver.waiting.push_back(lane);
  settle(receiver);
  return nullptr;
}

bool ReceiverWindows::has_next() const {
  return std::ranges::any_of(windows_, [this](const auto& one) {
    return !one.second.ready.empty() && fits(one.second.in_flight, limit_);
  });
}

std::pair<ReceiverWindows::Receiver*, std::shared_ptr<OutboxLane>> ReceiverWindows::next() {
  for (auto& [key, window] : windows_) {
    if (window.ready.empty() || !fits(window.in_flight, limit_)) continue;
    Receiver& receiver = window.ready.pop();
    receiver.sending = true;
    std::shared_ptr<OutboxLane> lane = receiver.waiting.front().lock();
    receiver.waiting.pop_front();
    return {&receiver, std::move(lane)};
  }
  return {};
}

void ReceiverWindows::settle(Receiver& receiver) {
  Window& window = *receiver.window;
  receiver.sending = false;
  if (!receiver.waiting.empty()) {
    if (fits(receiver.in_flight, entity_limit_)) window.ready.join(receiver.place, receiver);
  } else if (receiver.in_flight.items == 0) {
    window.receivers.erase(window.receivers.find(*receiver.id));
    if (window.receivers.empty()) windows_.erase(windows_.find(*window.key));
  }
}

bool ReceiverWindows::has_room(const Receiver& receiver) const {
  return fits(receiver.in_flight, entity_limit_) && fits(receiver.window->in_flight, limit_);
}

void ReceiverWindows::on_sent(Receiver& receiver, std::size_t bytes) {
  for (Usage* const used : {&receiver.in_flight, &receiver.window->in_flight})
    *used = {used->items + 1, used->bytes + bytes};
}

void ReceiverWindows::on_answered(Receiver& receiver, std::size_t bytes) {
  for (Usage* const used : {&receiver.in_flight, &receiver.window->in_flight})
    *used = {used->items - 1, used->bytes - bytes};
  if (!receiver.sending) settle(receiver);
}

}  // namespace shardbus::runtime
