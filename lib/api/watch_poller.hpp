// The client's side of a watch (wire/WATCHES.md).
#pragma once

#include "api/hotkeys/relay.hpp"

namespace shardbus::detail {

// Asks until there is a new value or an error. It has one ask open at most, and a pending ask keeps
// it alive. Threads: `stop` from any; `next` only after the last one has called back.
class WatchPoller : public std::enable_shared_from_this<WatchPoller> {
 public:
  enum class OnOutage : std::uint8_t { retry, fail };

  WatchPoller(std::shared_ptr<Messenger> via, const Outgoing& read, OnOutage on_outage)
      : via_(std::move(via)), read_(read), on_outage_(on_outage) {}

  void next(ReplyCallback done);
  void stop() { stop_.request_stop(); }

 private:
  void on_reply(const ReplyView& reply, ReplyCallback done);
  void retry(ReplyCallback done);

  std::shared_ptr<Messenger> via_;
  KeptMessage read_;
  OnOutage on_outage_;
  std::stop_source stop_;
  std::stop_token token_ = stop_.get_token();
  std::string cursor_;
};

}  // namespace shardbus::detail
