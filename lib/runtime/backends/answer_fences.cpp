#include "runtime/backends/answer_fences.hpp"

#include "wire/limits.hpp"

namespace shardbus::runtime {

namespace {

// The table of open asks owns the calls, so its limit bounds the rest.
void drop_answered(std::vector<std::weak_ptr<Call>>& calls) {
  std::erase_if(calls, [](const std::weak_ptr<Call>& call) { return call.expired(); });
}

}  // namespace

void AnswerFences::add(Worker& worker, const CallPtr& call) {
  Fence& fence = fences_[worker.session];
  fence.pings = &worker.pings;
  if (fence.later.size() == fence.later.capacity()) drop_answered(fence.later);
  fence.later.push_back(call);
  if (fence.pongs_left == 0) start(worker.session, fence);
}

void AnswerFences::start(std::uint64_t session, Fence& fence) {
  drop_answered(fence.covered);
  for (auto& call : std::exchange(fence.later, {})) fence.covered.push_back(std::move(call));
  fence.grant = sessions_.find(session)->credit;
  fence.pongs_left = 2;  // a worker may answer a PING before it uses a CREDIT of the same frame
  fence.ping = fence.pings->send(sessions_, session);
}

void AnswerFences::on_pong(std::uint64_t session) {
  const auto found = fences_.find(session);
  if (found == fences_.end() || found->second.pongs_left == 0) return;
  Fence& fence = found->second;
  if (!fence.pings->is_answered(fence.ping)) return;
  if (--fence.pongs_left > 0) {
    fence.ping = fence.pings->send(sessions_, session);
    return;
  }
  if (!sessions_.find(session)->credit.fits_in(fence.grant, wire::kFrameBytesMax)) return resume();
  const auto covered = std::exchange(fence.covered, {});
  fence.later.empty() ? (void)fences_.erase(found) : start(session, fence);
  for (const std::weak_ptr<Call>& weak : covered) {
    if (const CallPtr call = weak.lock()) calls_.acknowledge(call);
  }
}

void AnswerFences::resume() {
  for (auto& [session, fence] : fences_) {
    const core::CreditGrant& credit = sessions_.find(session)->credit;
    if (fence.pongs_left == 0 && credit.fits_in(credit, wire::kFrameBytesMax))
      start(session, fence);
  }
}

}  // namespace shardbus::runtime
