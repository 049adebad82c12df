#include "runtime/routing/state_sender.hpp"

#include <algorithm>

namespace shardbus::runtime {

namespace {

// Everything else for that node waits behind the window, so it shrinks when parts take too long.
constexpr Duration kTargetDelay = milliseconds(400);
constexpr std::size_t kWindowMin = 2 * wire::kStatePartBytes;
constexpr std::size_t kWindowMax = std::size_t{4} << 20;

// A handler that awaits a shard in a long transfer is not stuck. A short one is no such excuse.
void note_progress(DataContext& context, EntityShard& shard) {
  shard.progress.advanced = context.now;
  if (context.now - shard.draining_since >= context.config.handoff_timeout / 4)
    context.state_flowed = context.now;
}

}  // namespace

void StateSender::start(Transfer transfer) {
  transfer.shard->progress.advanced = context_.recent();
  pump(transfers_.emplace_back(std::move(transfer)).to);
}

const StateSender::Transfer* StateSender::find(const EntityShard& shard) const {
  const auto found = std::ranges::find(transfers_, &shard, &Transfer::shard);
  return found == transfers_.end() ? nullptr : &*found;
}

bool StateSender::remove(const EntityShard& shard) {
  const auto found = std::ranges::find(transfers_, &shard, &Transfer::shard);
  if (found == transfers_.end()) return false;
  const NodeKey node = found->to;
  for (const InFlight& part : found->in_flight) windows_[node].used -= part.bytes;
  transfers_.erase(found);
  pump(node);
  if (std::ranges::find(transfers_, node, &Transfer::to) == transfers_.end()) windows_.erase(node);
  return true;
}

void StateSender::pump(NodeKey node) {
  if (!links_.is_ready(node) || !links_.transfers(node).value_or(false)) return;
  const Window& window = windows_[node];
  for (Transfer& transfer : transfers_) {
    if (transfer.to != node) continue;
    while (transfer.next.state < transfer.states.size() && window.used < window.size) {
      send_part(transfer);
    }
  }
}

void StateSender::send_part(Transfer& transfer) {
  const TypeInfo& type = *transfer.shard->kind.info;
  Position& at = transfer.next;
  const core::SavedEntity& entity = transfer.states[at.state];
  const std::string_view state = *entity.shared;
  wire::StatePart part{{type.name, transfer.shard->id},
                       transfer.generation,
                       at.part++,
                       type.shard_count,
                       entity.id,
                       state.size(),
                       state.substr(at.offset, wire::kStatePartBytes)};
  at.offset += part.bytes.size();
  if (at.offset == state.size()) at = {at.part, at.state + 1, 0};
  part.last = at.state == transfer.states.size();
  links_.send_stream(transfer.to, [&](std::string& out) { wire::encode(out, part); });
  const std::size_t bytes = part.bytes.size() + part.id.size() + wire::kStatePartOverhead;
  transfer.in_flight.push_back({at, bytes, context_.recent()});
  windows_[transfer.to].used += bytes;
}

void StateSender::acknowledge(Transfer& transfer, std::uint64_t parts) {
  Window& window = windows_[transfer.to];
  bool any = false;
  for (; !transfer.in_flight.empty(); transfer.in_flight.pop_front()) {
    const InFlight& part = transfer.in_flight.front();
    if (part.end.part > parts) break;
    transfer.acknowledged = part.end;
    window.used -= part.bytes;
    const bool quick = context_.now - part.sent < kTargetDelay;
    window.size = std::clamp(quick ? window.size + part.bytes / 2 : window.size - part.bytes / 2,
                             kWindowMin, kWindowMax);
    any = true;
  }
  if (!any) return;
  note_progress(context_, *transfer.shard);
  for (const Transfer& other : transfers_) {  // waiting for one's turn is no stall
    if (other.to == transfer.to && other.next.part == 0)
      other.shard->progress.advanced = context_.now;
  }
}

void StateSender::on_ack(NodeKey from, const wire::StateAck& ack) {
  const auto found = std::ranges::find_if(transfers_, [&](const Transfer& one) {
    return one.to == from && one.generation == ack.generation && one.shard->id == ack.shard.shard &&
           one.shard->kind.info->name == ack.shard.type;
  });
  if (found == transfers_.end()) return;
  acknowledge(*found, ack.parts);
  found->status = ack.status;
  found->failure = ack.text;
  // The next owner limits how long loading may take.
  // Nothing flows meanwhile, so it must not extend the deadlines of other shards.
  if (ack.status == wire::StateStatus::loading) found->shard->progress.advanced = context_.now;
  pump(from);
}

void StateSender::on_link_reset(NodeKey node) {
  if (windows_.erase(node) == 0 && std::ranges::count(transfers_, node, &Transfer::to) == 0) return;
  for (Transfer& transfer : transfers_) {
    if (transfer.to != node) continue;
    transfer.next = transfer.acknowledged;
    transfer.in_flight.clear();
  }
  pump(node);
}

void StateSender::tick() {
  for (Transfer& transfer : transfers_) {
    const EntityShard& shard = *transfer.shard;
    const bool stalled = context_.now - shard.progress.advanced >= context_.config.handoff_timeout;
    if (!stalled || std::exchange(transfer.warned, true)) continue;
    const NodeInfo* const node = links_.info(transfer.to);
    context_.listener->log(
        LogLevel::warn, "move.stalled",
        "type=" + shard.kind.info->name + " shard=" + std::to_string(shard.id.value) +
            " to=" + (node == nullptr ? "unknown" : node->name) +
            " reason=no progress within handoff_timeout; check the link or raise the timeout");
  }
}

}  // namespace shardbus::runtime
