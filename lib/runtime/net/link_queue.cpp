#include "runtime/net/link_queue.hpp"

#include "wire/codec.hpp"
#include "wire/time_left.hpp"

namespace shardbus::runtime {

QueueSize LinkQueue::limit_of(Sort sort) const {
  constexpr std::size_t kReplyShare = 8;  // the handlers have run, so replies get more room
  const std::size_t credit = context_.config.peer_credit;
  if (sort == Sort::accepted) return context_.tell_limit();
  if (sort == Sort::reply) return {SIZE_MAX, kReplyShare * kWaitingBytesMax};
  if (sort == Sort::answer) return {2 * credit, (kReplyShare + 1) * kWaitingBytesMax};
  return {credit, kWaitingBytesMax};
}

QueueSize& LinkQueue::total_of(Sort sort) {
  if (of_handoff(sort)) return totals_.streams;
  return sort == Sort::accepted ? totals_.accepted : totals_.bounded;
}

bool LinkQueue::push(std::string_view envelope, Sort sort) {
  QueueSize& total = total_of(sort);
  const QueueSize limit = limit_of(sort);
  const bool full = total.messages >= limit.messages || total.bytes + envelope.size() > limit.bytes;
  if (full && !of_handoff(sort)) return false;
  items_.push_back({std::string(envelope), sort, context_.recent()});
  total.messages += sort == Sort::reply ? 0 : 1;
  total.bytes += envelope.size();
  return true;
}

void LinkQueue::took_out(const Item& item) {
  QueueSize& total = total_of(item.sort);
  total.messages -= item.sort == Sort::reply ? 0 : 1;
  total.bytes -= item.envelope.size();
}

std::optional<LinkQueue::Item> LinkQueue::pop() {
  Item item = std::move(items_.front());
  items_.pop_front();
  took_out(item);
  if (!wire::deduct_wait(item.envelope, context_.now - item.queued)) return std::nullopt;
  return item;
}

std::vector<std::string> LinkQueue::take_messages() {
  std::vector<std::string> messages;
  std::erase_if(items_, [&](Item& item) {
    if (!is_message(item.sort)) return false;
    took_out(item);
    messages.push_back(std::move(item.envelope));
    return true;
  });
  return messages;
}

std::vector<std::uint64_t> LinkQueue::ask_slots() const {
  std::vector<std::uint64_t> slots;
  for (const Item& item : items_) {
    if (!is_message(item.sort)) continue;
    const wire::Message message = wire::own_envelope(item.envelope).message;
    if (message.kind == wire::Kind::ask) slots.push_back(message.correlation.slot);
  }
  return slots;
}

Pressure LinkQueue::pressure() const {
  const QueueSize size{totals_.bounded.messages + totals_.accepted.messages,
                       totals_.bounded.bytes + totals_.accepted.bytes};
  const QueueSize limit = limit_of(Sort::message);
  if (!size.reaches_half_of(limit)) return Pressure::none;
  return std::max(Pressure::slow, pressure_of(size, limit));
}

bool LinkQueue::is_pressed() const {
  return totals_.bounded.bytes >= kBehindBytes || pressure() != Pressure::none ||
         totals_.streams.reaches_half_of(context_.buffer_limit());
}

bool LinkQueue::holds_replies() const {
  return totals_.bounded.bytes >= kBehindBytes && !items_.empty() &&
         items_.back().sort == Sort::reply;
}

}  // namespace shardbus::runtime
