#include "shardbus/follower.hpp"

#include <deque>
#include <mutex>

#include "api/values/tree.hpp"
#include "shardbus/subscription.hpp"
#include "transport/fork_guard.hpp"
#include "wire/events_codec.hpp"
#include "wire/fields.hpp"

namespace shardbus {
namespace {

void read_event_elements(wire::Cursor& in, RawEvent& one) {
  one.revision = in.uint();
  one.cursor = in.text(in.remaining());
  one.time_ms = static_cast<std::int64_t>(in.uint());
  one.version = in.narrow<std::uint32_t>();
  one.event = in.bytes(in.remaining());
}

}  // namespace

Result<RawEvent> detail::unpack_delivery(std::string_view payload, std::string& source) {
  RawEvent one;
  wire::Cursor in(payload);
  wire::read_array(in, 6, [&] {
    read_event_elements(in, one);
    source = in.bytes(in.remaining());
  });
  if (in.ok()) return one;
  return Status(Errc::decode_failed, "this method takes only the events of its subscription");
}

std::string detail::pack_history_query(const HistoryQuery& query, bool resumes) {
  std::string payload;
  wire::Writer to(payload);
  to.map(4);
  to.str("after");
  query.after ? to.bin(query.after->text()) : to.nil();
  to.str("before");
  query.before ? to.bin(query.before->text()) : to.nil();
  to.str("limit");
  to.uint(query.limit);
  to.str("resumes");
  to.boolean(resumes);
  return payload;
}

Result<detail::RawEventPage> detail::unpack_event_page(std::string_view value) {
  RawEventPage page;
  wire::Cursor in(value);
  const auto read_one = [&](RawEvent& one) {
    wire::read_array(in, 5, [&] { read_event_elements(in, one); });
  };
  wire::read_array(in, 2, [&] {
    page.next = in.text(value.size());
    wire::read_list(in, wire::EventsRequest::kLimitMax, page.events, read_one);
  });
  if (!in.ok()) return Status(Errc::malformed, "a page of events cannot be read");
  return page;
}

Result<detail::RawEventPage> detail::read_history(std::shared_ptr<Messenger> via,
                                                  std::string_view type, std::string_view id,
                                                  const HistoryQuery& query, milliseconds timeout) {
  const Result<std::string> value =
      RawWatch(std::move(via), {type, id, wire::kHistory, pack_history_query(query)}).next(timeout);
  if (value) return unpack_event_page(*value);
  if (value.error().code() != Errc::timeout) return value.error();
  return Status(Errc::timeout, "the events did not come in time; read them again");
}

Status detail::match_event_kind(const Shape& shape, std::string& event) {
  const bool is_variant = shape.kind == Shape::Kind::variant;
  if (!is_variant && (shape.name.empty() || field_of(shape, kTypeKey) != nullptr)) return {};
  const Result<msgpack::object> tree = unpack<msgpack::object>(event);
  if (!tree) return tree.error();
  const std::string_view name = type_name_of(*tree);
  if (is_variant) {
    const std::string_view first = shape.parts.front()().name;
    if (name.empty() && !first.empty() && !pick_alternative(shape.parts, *tree))
      event = with_type_name(first, event);
  } else if (name == shape.name) {
    if (const msgpack::object* const value = wrapped_value(*tree)) event = pack(*value);
  } else if (!name.empty() && shape.kind != Shape::Kind::opaque) {
    return {Errc::decode_failed, "it is a " + std::string(name) + ", not a " +
                                     std::string(shape.name) +
                                     "; read a std::variant of all kinds"};
  }
  return {};
}

// Hands out the events of a watch whose values are pages.
class RawFollower::Impl : public std::enable_shared_from_this<Impl> {
 public:
  using Done = UniqueFunction<void(Result<RawEvent>)>;

  explicit Impl(RawWatch pages) : pages_(std::move(pages)) {}

  void next(Done done) {
    if (inherited()) return done(transport::inherited_error());
    std::unique_lock lock(mutex_);
    if (callback_ || blocked_) {
      lock.unlock();
      return done(already_waiting());
    }
    callback_ = std::move(done);
    serve(lock);
  }

  Result<RawEvent> wait(milliseconds timeout) {
    using Clock = std::chrono::steady_clock;
    if (inherited()) return transport::inherited_error();
    const Clock::time_point began = Clock::now();
    std::unique_lock lock(mutex_);
    if (callback_ || blocked_) return already_waiting();
    while (!has_outcome()) {
      blocked_ = true;
      lock.unlock();
      const auto used = std::chrono::duration_cast<milliseconds>(Clock::now() - began);
      const Result<std::string> page = pages_.next(std::max(timeout, used) - used);
      lock.lock();
      blocked_ = false;
      const Errc code = page ? Errc::ok : page.error().code();
      if (code == Errc::timeout) return Status(code, "no event came in time; the follower goes on");
      if (code == Errc::would_deadlock) return page.error();
      accept(page ? ReplyView{code, {}, *page} : ReplyView::of(page.error()));
    }
    return take();
  }

  void close() {
    if (inherited()) return;
    {
      const std::lock_guard lock(mutex_);
      accept({Errc::cancelled, "the follower is closed", {}});
    }
    pages_.close();
  }

 private:
  // It is checked for each event, so it must take no system call.
  [[nodiscard]] bool inherited() const { return forks_ != transport::ForkGuard::forks(); }

  static Status already_waiting() {
    return {Errc::invalid_argument,
            "another `next` of this follower is waiting; open a second one"};
  }

  [[nodiscard]] bool has_outcome() const { return !ending_ || !events_.empty(); }

  Result<RawEvent> take() {
    if (!ending_) return ending_;
    RawEvent first = std::move(events_.front());
    events_.pop_front();
    return first;
  }

  void accept(const ReplyView& reply) {
    if (!ending_) return;
    Result<detail::RawEventPage> page =
        reply.ok() ? detail::unpack_event_page(reply.payload) : reply.status();
    if (!page) return (void)(ending_ = page.error());
    std::ranges::move(page->events, std::back_inserter(events_));
  }

  // Whoever is in this loop also serves the calls of `next` that come meanwhile.
  void serve(std::unique_lock<std::mutex>& lock) {
    if (std::exchange(serving_, true)) return;
    try {
      while (callback_ && !fetching_) {
        has_outcome() ? call_back(lock) : fetch(lock);
        lock.lock();
      }
    } catch (...) {
      if (!lock) lock.lock();
      serving_ = false;
      throw;
    }
    serving_ = false;
  }

  // These two release the lock.
  void call_back(std::unique_lock<std::mutex>& lock) {
    Done done = std::exchange(callback_, {});
    Result<RawEvent> outcome = take();
    lock.unlock();
    done(std::move(outcome));
  }
  void fetch(std::unique_lock<std::mutex>& lock) {
    fetching_ = true;
    lock.unlock();
    pages_.next(ReplyCallback([self = shared_from_this()](const ReplyView& reply) {
      std::unique_lock again(self->mutex_);
      self->fetching_ = false;
      self->accept(reply);
      self->serve(again);
    }));
  }

  const unsigned forks_ = transport::ForkGuard::forks();
  RawWatch pages_;
  std::mutex mutex_;
  std::deque<RawEvent> events_;
  Status ending_;
  Done callback_;
  bool serving_ = false, fetching_ = false, blocked_ = false;
};

RawFollower::RawFollower(std::shared_ptr<Messenger> via, std::string_view type, std::string_view id,
                         const EventPosition& after) {
  const std::string query =
      detail::pack_history_query({.after = after, .limit = wire::EventsRequest::kLimitMax});
  impl_ = std::make_shared<Impl>(RawWatch(std::move(via), {type, id, wire::kFollow, query}));
}

RawFollower& RawFollower::operator=(RawFollower&& other) noexcept {
  RawFollower replaced(std::move(other));
  impl_.swap(replaced.impl_);
  return *this;
}

RawFollower::~RawFollower() {
  close();
}

// Each holds the state itself, because a callback may destroy the follower.
void RawFollower::next(UniqueFunction<void(Result<RawEvent>)> done) {
  impl_->shared_from_this()->next(std::move(done));
}

Result<RawEvent> RawFollower::next(milliseconds timeout) {
  return impl_->shared_from_this()->wait(timeout);
}

void RawFollower::close() {
  if (impl_ != nullptr) impl_->shared_from_this()->close();
}

}  // namespace shardbus
