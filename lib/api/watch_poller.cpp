#include "api/watch_poller.hpp"

#include "base/delay.hpp"
#include "wire/error_codec.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::detail {

void WatchPoller::next(ReplyCallback done) {
  constexpr milliseconds kPollTime{30'000};
  if (token_.stop_requested()) return done({Errc::cancelled, {}, {}});
  const std::string request =
      wire::packed(wire::WatchRequest{read_.type, read_.method, read_.payload, cursor_});
  via_->ask({wire::kWatch, read_.id, wire::kWatchNext, request, {}, false, &token_}, kPollTime,
            [self = shared_from_this(), done = std::move(done)](const ReplyView& reply) mutable {
              self->on_reply(reply, std::move(done));
            });
}

void WatchPoller::on_reply(const ReplyView& reply, ReplyCallback done) {
  if (reply.error == Errc::invalid_argument && reply.cause() == wire::kCauseReservedWatch &&
      wire::parse_watch_request(
          wire::packed(wire::WatchRequest{read_.type, read_.method, read_.payload})))
    return done({Errc::version_mismatch, "the node is older than 0.4.0; upgrade it to follow", {}});
  if (reply.error == Errc::no_such_type) {
    if (reply.cause() != wire::kCauseNoWatches) return done(reply);
    return done({Errc::version_mismatch, "the node is older than 0.3.0; upgrade it to watch", {}});
  }
  if (!reply.ok()) {
    if (on_outage_ == OnOutage::fail || error_info(reply.error).retry == Retry::no)
      return done(reply);
    return retry(std::move(done));
  }
  const auto answer = wire::parse_watch_answer(reply.payload);
  if (!answer) return done({Errc::malformed, "the answer to a watch cannot be read", {}});
  cursor_ = answer->cursor;
  if (answer->value) return done({Errc::ok, {}, *answer->value});
  next(std::move(done));
}

// A node that rejoins its cluster ends the pause early, with not_ready. A fenced handler's
// messenger says the same at once and for ever, which must not become a loop.
void WatchPoller::retry(ReplyCallback done) {
  constexpr milliseconds kPause{100};
  thread_local const WatchPoller* starting = nullptr;
  const WatchPoller* const outer = std::exchange(starting, this);
  via_->ask({kDelayType, "", "watch", {}, {}, false, &token_}, kPause,
            [self = shared_from_this(), done = std::move(done)](const ReplyView& reply) mutable {
              const bool waited = reply.error == Errc::expired ||
                                  (reply.error == Errc::not_ready && starting != self.get());
              if (!waited) return done(reply);
              self->next(std::move(done));
            });
  starting = outer;
}

}  // namespace shardbus::detail
