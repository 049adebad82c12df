// The least that a lifecycle worker can do, so that its node's work dominates the count.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "wire/lifecycle_codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::bench {

// Echoes every call. If the type is durable, each turn also reports a new state.
class EchoWorker {
 public:
  explicit EchoWorker(bool durable) : durable_(durable) {}

  [[nodiscard]] std::string hello(const HostedType& type, std::uint64_t sender) const {
    wire::Hello hello;
    hello.role = wire::Role::worker;
    hello.sender = sender;
    hello.types = {type};
    hello.max_batch = wire::kBatchMax / 2;  // so that the replies and their report fit one frame
    hello.credit = {kMaxWireInteger, kMaxWireInteger};
    hello.lifecycle = true;
    hello.durable = durable_;
    if (durable_) hello.behaviours[type.name].persistence = Persistence::state;
    std::string frame;
    wire::encode(frame, hello);
    return frame;
  }

  // The result may be empty, and is valid until the next call.
  std::string_view answer(std::string_view frame) {
    out_.clear();
    completed_.entries.clear();
    if (durable_) change_state();
    wire::Envelope envelope;
    while (!frame.empty()) {
      require(wire::next_envelope(frame, envelope) == Errc::ok);
      run(envelope);
    }
    if (!completed_.entries.empty()) wire::encode(out_, completed_);
    return out_;
  }

 private:
  static void require(bool expected) {
    if (!expected) throw std::runtime_error("the worker received an unexpected envelope");
  }

  void run(const wire::Envelope& envelope) {
    if (envelope.kind == wire::Kind::invoke) {
      invoke_.calls.clear();
      require(wire::decode(envelope, invoke_) == Errc::ok);
      for (const wire::Call& call : invoke_.calls)
        wire::encode(out_, wire::Reply{call.correlation, 0, {}, call.payload});
      completed_.entries.push_back({invoke_.head.turn});
      if (durable_) completed_.entries.back().data = changes_;
    } else if (envelope.kind == wire::Kind::activate) {
      wire::Activate activate;
      require(wire::decode(envelope, activate) == Errc::ok);
      completed_.entries.push_back({activate.head.turn});
    } else {
      require(envelope.kind == wire::Kind::welcome || envelope.kind == wire::Kind::credit);
    }
  }

  void change_state() {
    changes_.clear();
    wire::Writer to(changes_);
    to.array(7);
    to.uint(1);
    to.bin(std::to_string(++frames_));
    to.array(0);
    to.boolean(false);
    for (int list = 0; list < 3; ++list) to.array(0);  // tells, reminders and replies
  }

  bool durable_;
  std::uint64_t frames_ = 0;
  wire::Invoke invoke_;
  wire::Completed completed_;
  std::string changes_;
  std::string out_;
};

}  // namespace shardbus::bench
