#include "api/retry_slot.hpp"

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

namespace shardbus::detail {

struct RetrySlot::State {
  std::array<char, wire::kSlotIdBytes> id{};
  std::uint32_t uses = 0;
  std::uint32_t process = 0;
};

namespace {

struct SlotPool {
  std::mutex mutex;
  std::vector<std::unique_ptr<RetrySlot::State>> idle;
  std::atomic<std::uint32_t> process{1};  // grows in a forked child
};

// It is never destroyed, because calls may end while the process exits.
SlotPool& slot_pool() {
  static SlotPool* const kPool = [] {
    ::pthread_atfork([] { slot_pool().mutex.lock(); }, [] { slot_pool().mutex.unlock(); },
                     [] {
                       ++slot_pool().process;
                       slot_pool().mutex.unlock();
                     });
    return new SlotPool;
  }();
  return *kPool;
}

std::unique_ptr<RetrySlot::State> take_idle_slot() {
  SlotPool& pool = slot_pool();
  const std::lock_guard lock(pool.mutex);
  if (pool.idle.empty()) return nullptr;
  std::unique_ptr<RetrySlot::State> state = std::move(pool.idle.back());
  pool.idle.pop_back();
  if (state->process != pool.process) state.reset();
  return state;
}

}  // namespace

RetryRandom& retry_random() {
  thread_local RetryRandom random;
  thread_local std::uint32_t seeded_in = 0;
  if (const std::uint32_t now = slot_pool().process; std::exchange(seeded_in, now) != now) {
    std::random_device entropy;
    std::seed_seq seed{entropy(), entropy(), entropy(), entropy()};
    random.seed(seed);
  }
  return random;
}

std::string_view RetrySlot::take() {
  std::unique_ptr<State> state = take_idle_slot();
  if (state == nullptr) {
    state = std::make_unique<State>();
    for (char& byte : state->id) byte = static_cast<char>(retry_random()());
    std::ranges::copy(wire::kSlotIdMarker, state->id.begin());
    state->process = slot_pool().process;
  }
  state->id[wire::kSlotBytes] = static_cast<char>(state->uses >> 8U);
  state->id[wire::kSlotBytes + 1] = static_cast<char>(state->uses);
  state_.reset(state.release());
  return {state_->id.data(), state_->id.size()};
}

void RetrySlot::discard() {
  const std::unique_ptr<State> ended(state_.release());
}

void RetrySlot::GiveBack::operator()(State* state) const {
  constexpr std::size_t kIdleMax = 65536;
  std::unique_ptr<State> owned(state);
  if (++state->uses > UINT16_MAX) return;
  SlotPool& pool = slot_pool();
  const std::lock_guard lock(pool.mutex);
  if (pool.idle.size() < kIdleMax) pool.idle.push_back(std::move(owned));
}

}  // namespace shardbus::detail
