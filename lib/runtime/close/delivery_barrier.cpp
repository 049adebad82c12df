#include "runtime/close/delivery_barrier.hpp"

namespace shardbus::runtime {

DeliveryBarrier::DeliveryBarrier(DataContext& context, const RoutingParts& parts, Router& router)
    : context_(context), parts_(parts) {
  router.set_barrier([this](const wire::FenceOk& answer) {
    const auto found = open_.find(answer.id);
    if (found != open_.end() && answer.sender == sender_of(found->second.path)) open_.erase(found);
  });
}

void DeliveryBarrier::begin() {
  begun_ = requested_;
  for (const Type& type : parts_.shards.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      const Shard& shard = type.shards[i];
      if (shard.route.used()) open_[++last_id_] = {type.index, ShardId{i}, Path::route};
      if (shard.region.takes() && !shard.region.serves())
        open_[++last_id_] = {type.index, ShardId{i}, Path::region};
    }
  }
}

void DeliveryBarrier::tick() {
  if (open_.empty() && requested_ > begun_) begin();
  // An answer may come during the call.
  for (auto at = open_.begin(); at != open_.end();) {
    const std::uint64_t id = at->first;
    if (at->second.resend_at <= context_.now) send(id);
    at = open_.upper_bound(id);
  }
}

void DeliveryBarrier::send(std::uint64_t id) {
  // A forwarder that is changing its own route drops a fence, and so does a broken link.
  constexpr Duration kFirstResend = milliseconds(50), kSlowestResend = milliseconds(1000);
  Fence& open = open_.at(id);
  const Type& type = parts_.shards.types()[open.type];
  NodeKey via = open.shard.value < type.slots() ? context_.self() : kNoNode;
  if (via != kNoNode && open.path == Path::route) {
    const core::Route& route = type.shards[open.shard.value].route;
    if (route.fence_id() != 0) return;  // it follows once the route has changed
    via = route.used() ? route.via() : kNoNode;
  }
  if (via != context_.self() && !parts_.links.knows(via)) {
    open_.erase(id);
    return;
  }
  open.pause = std::clamp(2 * open.pause, kFirstResend, kSlowestResend);
  open.resend_at = context_.now + open.pause;
  const wire::Fence fence{{type.name, open.shard}, id, sender_of(open.path), {}, kNoNode, {}};
  if (via == context_.self()) return parts_.regions.on_fence(via, fence);
  (void)parts_.links.send(via, fence);
}

}  // namespace shardbus::runtime
