#include "shardbus/watch.hpp"

#include <condition_variable>
#include <mutex>

#include "api/watch_poller.hpp"
#include "runtime/node/handler_threads.hpp"
#include "transport/fork_guard.hpp"
#include "transport/reactor.hpp"

namespace shardbus {

// Keeps the one value that arrives after its `next` has timed out.
class RawWatch::Impl : public std::enable_shared_from_this<Impl>, public transport::OwningProcess {
 public:
  Impl(std::shared_ptr<Messenger> via, const Outgoing& read)
      : poller_(std::make_shared<detail::WatchPoller>(std::move(via), read,
                                                      detail::WatchPoller::OnOutage::retry)) {}

  void next(ReplyCallback done) {
    if (inherited()) return done(ReplyView::of(transport::inherited_error()));
    std::unique_lock lock(mutex_);
    if (!callback_ && !blocked_ && !outcome_) {
      callback_ = std::move(done);
      return poll(lock);
    }
    const Result<std::string> outcome = callback_ || blocked_ ? already_waiting() : take();
    lock.unlock();
    done(outcome ? ReplyView{Errc::ok, {}, *outcome} : ReplyView::of(outcome.error()));
  }

  Result<std::string> wait(milliseconds timeout) {
    constexpr milliseconds kCentury = std::chrono::years(100);
    if (inherited()) return transport::inherited_error();
    if (transport::Reactor::inside_pass())
      return Status(Errc::would_deadlock, "use the callback form inside handlers and callbacks");
    const runtime::HandlerThreads::Blocked others_may_run;
    std::unique_lock lock(mutex_);
    if (callback_ || blocked_) return already_waiting();
    if (outcome_) return take();
    blocked_ = true;
    poll(lock);
    lock.lock();
    arrived_.wait_for(lock, std::min(timeout, kCentury), [this] { return outcome_.has_value(); });
    blocked_ = false;
    if (outcome_) return take();
    return Status(Errc::timeout, "no new value came in time; the watch goes on");
  }

  void close() {
    if (inherited()) return;
    finish({Errc::cancelled, "the watch is closed", {}});
    poller_->stop();
  }

 private:
  static Result<std::string> already_waiting() {
    return Status(Errc::invalid_argument,
                  "another `next` of this watch is waiting; open a second watch");
  }

  // An error stays.
  Result<std::string> take() { return *outcome_ ? *std::exchange(outcome_, {}) : *outcome_; }

  // Releases the lock.
  void poll(std::unique_lock<std::mutex>& lock) {
    const bool open = std::exchange(polling_, true);
    lock.unlock();
    if (!open)
      poller_->next([self = shared_from_this()](const ReplyView& got) { self->finish(got); });
  }

  void finish(const ReplyView& reply) {
    std::unique_lock lock(mutex_);
    if (outcome_ && !*outcome_) return;
    polling_ = false;
    ReplyCallback done = std::exchange(callback_, {});
    if (!reply.ok()) outcome_.emplace(reply.status());
    if (reply.ok() && !done) outcome_.emplace(std::string(reply.payload));
    arrived_.notify_one();
    lock.unlock();
    if (done) done(reply);
  }

  const std::shared_ptr<detail::WatchPoller> poller_;
  std::mutex mutex_;
  std::condition_variable arrived_;
  ReplyCallback callback_;
  std::optional<Result<std::string>> outcome_;
  bool polling_ = false, blocked_ = false;
};

RawWatch::RawWatch(std::shared_ptr<Messenger> via, const Outgoing& read)
    : impl_(std::make_shared<Impl>(std::move(via), read)) {}

RawWatch& RawWatch::operator=(RawWatch&& other) noexcept {
  RawWatch replaced(std::move(other));
  impl_.swap(replaced.impl_);
  return *this;
}

RawWatch::~RawWatch() {
  close();
}

// Each holds the state itself, because a callback may destroy the watch.
void RawWatch::next(ReplyCallback done) {
  impl_->shared_from_this()->next(std::move(done));
}

Result<std::string> RawWatch::next(milliseconds timeout) {
  return impl_->shared_from_this()->wait(timeout);
}

void RawWatch::close() {
  if (impl_ != nullptr) impl_->shared_from_this()->close();
}

}  // namespace shardbus
