#include "store/session_pool.hpp"

#include "transport/threads.hpp"

namespace shardbus::store {

SessionPool::SessionPool(std::unique_ptr<SessionSource> source, const PoolOptions& options)
    : source_(std::move(source)),
      timeout_(options.timeout),
      breaker_(options.breaker),
      log_(options.log),
      idle_{source_->connect()} {}

SessionPool::~SessionPool() {
  if (dialer_.joinable()) dialer_.join();
}

Status SessionPool::run(Call& call, bool may_repeat) {
  auto borrowed = borrow(call.kind() == CallKind::renew);
  if (!borrowed) return borrowed.error();
  std::shared_ptr<Session> session = std::move(*borrowed);
  Status status = call.run(*session);
  const bool repeats =
      may_repeat && status.code() == Errc::store_unavailable && session->redirected();
  if (!status && !session->connected()) session.reset();
  Lock lock(mutex_);
  --lent_;
  if (!status) last_error_ = status.text();
  if (session) {
    if (lent_ + idle_.size() < kept_max_) idle_.push_back(std::move(session));
  } else {
    idle_.clear();  // They are probably dead too, and finding out could take a timeout each.
  }
  changed_.notify_all();
  lock.unlock();
  return repeats ? run(call, false) : status;
}

Result<std::shared_ptr<Session>> SessionPool::borrow(bool urgent) {
  Lock lock(mutex_);
  if (!urgent) return take(lock, false);
  ++urgent_;
  auto taken = take(lock, true);
  --urgent_;
  changed_.notify_all();
  return taken;
}

Result<std::shared_ptr<Session>> SessionPool::take(Lock& lock, bool urgent) {
  const auto deadline = Clock::now() + timeout_;
  while (!closed_) {
    while (idle_.size() > (urgent ? 0 : urgent_)) {
      auto session = std::move(idle_.back());
      idle_.pop_back();
      if (!session->connected()) continue;
      most_lent_ = std::max(most_lent_, ++lent_);
      return session;
    }
    const auto now = Clock::now();
    if (now >= deadline || (!available_ && (connecting_ > 0 || now < next_attempt_))) {
      return Status(Errc::store_unavailable, last_error_);
    }
    if (now < next_attempt_) {
      // The breaker is still closed, or the connections that we have still work.
      changed_.wait_until(lock, std::min(deadline, next_attempt_));
    } else if (dialling_ || !idle_.empty() || (urgent && lent_ > 0 && connect_in_background())) {
      // A renewal that has the only session returns it sooner than an attempt that hangs.
      changed_.wait_until(lock, deadline);
    } else {
      urgent_ -= urgent ? 1 : 0;  // it could not take a session meanwhile
      connect(lock);
      urgent_ += urgent ? 1 : 0;
    }
  }
  return Status(Errc::store_unavailable, "the store is closed");
}

// False: the process can have no more threads.
bool SessionPool::connect_in_background() {
  if (dialer_.joinable()) dialer_.join();
  try {
    dialer_ = transport::start_thread("sb-store-dial", [this] {
      Lock lock(mutex_);
      connect(lock);
      dialling_ = false;
      changed_.notify_all();
    });
  } catch (const std::system_error&) {
    return false;
  }
  return dialling_ = true;
}

void SessionPool::connect(Lock& lock) {
  ++connecting_;
  lock.unlock();
  std::shared_ptr<Session> session;
  std::string problem;
  try {
    session = source_->connect();
  } catch (const ResultError& error) {
    problem = error.status().text();
  } catch (const std::exception& error) {
    problem = error.what();
  }
  lock.lock();
  --connecting_;
  backoff_ = session ? milliseconds(0)
                     : std::min(std::max(backoff_ * 2, breaker_.backoff), breaker_.backoff_max);
  failures_ = session ? 0 : failures_ + 1;
  next_attempt_ = Clock::now() + backoff_;
  if (session) {
    idle_.push_back(std::move(session));
  } else {
    last_error_ = problem;
  }
  changed_.notify_all();
  const bool available = lent_ > 0 || !idle_.empty() || failures_ < breaker_.failures;
  if (std::exchange(available_, available) == available || closed_ || !log_) return;
  lock.unlock();
  if (available) {
    log_(LogLevel::info, "store.reconnected", "store=" + describe().location);
  } else {
    log_(LogLevel::warn, "store.disconnected", "error=" + problem);
  }
  lock.lock();
}

void SessionPool::keep_at_most(std::uint32_t sessions) {
  const Lock lock(mutex_);
  kept_max_ = sessions;
  while (!idle_.empty() && lent_ + idle_.size() > sessions) idle_.pop_back();
}

void SessionPool::close_unused() {
  const Lock lock(mutex_);
  const std::uint32_t needed = std::max(std::exchange(most_lent_, lent_), 1U);
  while (!idle_.empty() && lent_ + idle_.size() > needed) idle_.erase(idle_.begin());
}

void SessionPool::close() {
  const Lock lock(mutex_);
  closed_ = true;
  source_->interrupt();
  changed_.notify_all();
}

Health SessionPool::health() const {
  const Lock lock(mutex_);
  return {available_, last_error_, lent_ + static_cast<std::uint32_t>(idle_.size()), 0};
}

}  // namespace shardbus::store
