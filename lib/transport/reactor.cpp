#include "transport/reactor.hpp"

#include <algorithm>

#include "base/quick_hash.hpp"
#include "transport/threads.hpp"

namespace shardbus::transport {
namespace {

// The longest sleep of a poller.
constexpr Duration kNet = std::chrono::milliseconds(50);
// Between two looks while nothing may be read.
constexpr std::chrono::milliseconds kHeld{1};

// The reactor whose pass is on this thread's stack.
[[gnu::tls_model("initial-exec")]] thread_local const Reactor* current_pass = nullptr;

}  // namespace

Reactor::Reactor(PassHooks& hooks, const char* thread_name, int follow_thread)
    : hooks_(hooks), thread_name_(thread_name), follower_(follow_thread) {}

Reactor::~Reactor() {
  stop();
}

void Reactor::start() {
  {
    const std::lock_guard lock(mutex_);
    running_ = true;
  }
  poller_ = start_thread(thread_name_, [this] { poll_loop(); });
}

void Reactor::stop() {
  if (stopping_.exchange(true)) return;
  polls_.wake();
  if (poller_.joinable()) poller_.join();
  run_left_over();  // what came too late for the poller
}

void Reactor::run_left_over() {
  const std::lock_guard lock(mutex_);
  if (!running_) return;
  const Reactor* const before = std::exchange(current_pass, this);
  hooks_.begin_pass(now());
  while (inbox_.depth() > 0) run_inbox();
  end_pass();
  current_pass = before;
}

bool Reactor::inside_pass() {
  return current_pass != nullptr;
}

bool Reactor::in_own_pass() const {
  return current_pass == this;
}

std::optional<Reactor::Pass> Reactor::try_pass() {
  if (current_pass != this && passes_.load(std::memory_order_relaxed) >= kPassesMax) return {};
  auto pass = enter();
  if (pass && pass->lock_.owns_lock()) ++passes_;
  return pass;
}

std::optional<Reactor::Pass> Reactor::enter() {
  std::optional<Pass> pass(std::in_place, *this);
  if (current_pass == this) return pass;
  if (callers_enter_ && !poller_wants_lock_.load(std::memory_order_relaxed)) {
    std::unique_lock lock(mutex_, std::try_to_lock);
    if (lock.owns_lock() && running_) {
      pass->lock_ = std::move(lock);
      pass->before_ = std::exchange(current_pass, this);
      hooks_.begin_pass(now());
      run_inbox();  // what this thread left there earlier comes first
      return pass;
    }
  }
  pass.reset();
  return pass;
}

void Reactor::end_pass() {
  hooks_.end_pass();
  if (!full_.load(std::memory_order_relaxed) || hooks_.full()) return;
  full_ = false;
  for (std::atomic<bool>& full : full_for_) full.store(false, std::memory_order_relaxed);
}

void Reactor::leave(Pass& pass) {
  end_pass();
  const bool left = hooks_.input_left();
  const Time deadline = hooks_.next_deadline();
  bool wake = left || deadline < wake_at_;
  if (pass.polls_next_) {
    home_wakes_at_ = wake_at_;
    wake_at_ = left ? Time{} : deadline;
    wake = false;
  }
  current_pass = pass.before_;
  pass.lock_.unlock();
  // Somebody may have left work after our last look at the inbox.
  wake = wake || inbox_.depth() > 0;
  if (wake) polls_.wake();
}

void Reactor::run(Work work) {
  if (auto pass = try_pass()) {
    work();
    return;
  }
  heed(inbox_.leave(std::move(work)));
}

bool Reactor::leave_message(const Outgoing& message, milliseconds timeout, ReplyCallback& done) {
  if (inbox_.crowded()) return false;
  if (!done && full_.load() && full_for(message).load()) return false;
  heed(inbox_.leave(message, timeout, std::move(done)));
  return true;
}

bool Reactor::leave_if_room(const Outgoing& tell, UniqueFunction<bool()> has_room) {
  std::unique_lock lock(mutex_, std::defer_lock);
  for (const Time end = now() + kMoment; !lock.try_lock(); std::this_thread::yield()) {
    if (now() >= end) return false;
  }
  if (!has_room()) return false;
  full_for(tell) = false;
  lock.unlock();
  ReplyCallback nobody;
  return leave_message(tell, {}, nobody);
}

// Something was left; `first`: where there was nothing.
void Reactor::heed(bool first) {
  if (first) polls_.wake();
  // Nobody looks at the inbox any more, unless the stopping thread has not come to that yet.
  if (stopping_.load()) run_left_over();
}

void Reactor::run_and_wait(Work work) {
  if (stopping_.load()) return run_exclusively(std::move(work));
  Waiting waiting;
  run([&] {
    work();
    waiting.end();
  });
  waiting.sleep();
}

void Reactor::run_exclusively(Work work) {
  const std::lock_guard lock(mutex_);
  const Reactor* const before = std::exchange(current_pass, this);
  work();
  current_pass = before;
}

// Entities have more room than other callers.
std::atomic<bool>& Reactor::full_for(const Outgoing& message) {
  const std::uint64_t hash = quick_hash(message.id, quick_hash(message.type, 0));
  return full_for_[(2 * hash + (message.from_entity ? 1 : 0)) % full_for_.size()];
}

void Reactor::run_inbox() {
  inbox_.empty([this](const Outgoing& message, milliseconds timeout, ReplyCallback done) {
    if (!hooks_.take(message, timeout, std::move(done))) full_ = full_for(message) = true;
  });
}

// --- the poller ---

std::chrono::milliseconds Reactor::patience(Time until) {
  const Duration left = std::clamp<Duration>(until - now(), Duration::zero(), kNet);
  return std::chrono::ceil<std::chrono::milliseconds>(left);
}

std::unique_lock<std::mutex> Reactor::lock_as_poller() {
  poller_wants_lock_ = true;
  std::unique_lock lock(mutex_);
  poller_wants_lock_ = false;
  return lock;
}

void Reactor::poll_loop() {
  Time until{};
  bool held = false;
  bool lends = false;
  while (!stopping_.load()) {
    if (held) polls_.wait_for_wake(kHeld);
    const auto timeout = patience(until);
    const bool slept = lends && !polls_.wait_at_home(timeout) && timeout.count() > 0;
    if (!lends) polls_.wait(ready_, timeout);
    const auto lock = lock_as_poller();
    if (leader_ != nullptr) {
      until = home_wakes_at_ = now() + kNet;
      held = false;
      continue;
    }
    if (lends) {
      polls_.wait(ready_, std::chrono::milliseconds(0));
      ready_.all = slept;
    }
    turn();
    until = wake_at_;
    held = held_;
    lends = lends_ = turns_alone_++ < kTurnsAlone;
  }
}

bool Reactor::turn() {
  const Reactor* const before = std::exchange(current_pass, this);
  bool more = true;
  while (more) {
    hooks_.begin_pass(now());
    run_inbox();
    const ReadOutcome read = hooks_.read(ready_);
    held_ = read.held;
    if (ready_.all && read.any) ++net_catches_;
    ready_.clear();
    end_pass();
    more = read.more || inbox_.depth() > 0 || hooks_.input_left();
    // Neither a stop nor who has its reply is kept waiting by input that does not end.
    if (stopping_.load() || (leader_ != nullptr && leader_->ended())) break;
  }
  passes_.store(0, std::memory_order_relaxed);
  wake_at_ = std::min(hooks_.next_deadline(), now() + kNet);
  follower_.follow();
  current_pass = before;
  return more;
}

void Reactor::start_and_wait(Waiting& waiting, Work start) {
  bool leads = false;
  {
    auto pass = enter();
    start();
    if (pass && !waiting.ended() && !stopping_.load()) {
      turns_alone_ = 0;
      leads = lends_ && leader_ == nullptr;
    }
    if (leads) {
      pass->polls_next_ = true;
      leader_ = &waiting;
      waiting.poll_with(polls_);
      polls_.lend(true);
    }
  }
  if (leads) lead(waiting);
  waiting.sleep();
}

void Reactor::lead(const Waiting& waiting) {
  for (;;) {
    if (held_) polls_.wait_for_wake(kHeld);
    // The end of the pass in which this thread asked may have brought the answer already.
    polls_.wait(ready_, waiting.ended() ? std::chrono::milliseconds(0) : patience(wake_at_));
    const auto lock = lock_as_poller();
    const bool left = turn();
    if (waiting.ended() || stopping_.load()) return give_back(left);
  }
}

void Reactor::give_back(bool left) {
  leader_ = nullptr;
  const bool wake = left || stopping_.load() || wake_at_ < home_wakes_at_;
  wake_at_ = home_wakes_at_;
  polls_.lend(false);
  if (wake) polls_.wake();
}

}  // namespace shardbus::transport
