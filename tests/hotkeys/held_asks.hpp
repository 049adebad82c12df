// A messenger whose asks and timers end when the test says so.
#pragma once

#include <deque>
#include <map>
#include <shardbus/read_cache.hpp>
#include <shardbus/split_key.hpp>

#include "api/hotkeys/relay.hpp"

namespace shardbus::test {

using namespace std::chrono_literals;

struct HeldAsks final : Messenger {
  struct Ask {
    detail::KeptMessage message;
    milliseconds timeout;
    ReplyCallback done;
  };

  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    (message.type == "$delay" ? timers : asks)
        .push_back({detail::KeptMessage(message), timeout, std::move(done)});
  }
  Result<std::string> ask_and_wait(const Outgoing&, milliseconds) override { return std::string(); }
  Status tell(const Outgoing& message) override {
    told.emplace_back(message.id);
    return message.id == full ? Status(Errc::overloaded) : Status();
  }
  Status answer(const ReplyAddress&, const ReplyView&) override { return {}; }

  // Each ends the oldest one, and gives its id.
  static std::string end(std::deque<Ask>& from, const ReplyView& reply) {
    Ask ask = std::move(from.at(0));
    from.pop_front();
    ask.done(reply);
    return ask.message.id;
  }
  template <class T>
  std::string reply(const T& value) {
    return end(asks, {Errc::ok, {}, std::string(pack(value))});
  }
  std::string fail(Errc error) { return end(asks, {error, {}, {}}); }
  void fire_timer() { end(timers, {Errc::expired, {}, {}}); }

  std::deque<Ask> asks, timers;
  std::vector<std::string> told;
  std::string full = "nobody";  // the id whose tells are refused
};

// What an ask has ended in so far: "", its value, or the name of its error.
using Outcome = std::shared_ptr<std::string>;

inline Outcome call(const EntityRef& entity, const char* method = "get", milliseconds timeout = 1h,
                    int argument = 0) {
  auto outcome = std::make_shared<std::string>();
  entity.ask<int>(method, argument, timeout, [outcome](const Result<int>& got) {
    outcome->append(got ? std::to_string(*got) : std::string(got.error().name()));
  });
  return outcome;
}

}  // namespace shardbus::test
