// The senders of benchmarks against a messenger that breaks its promises: a run has to notice it.
#include <gtest/gtest.h>

#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ctl/bench/entities.hpp"
#include "ctl/bench/sender.hpp"
#include "ctl/bench/stamp.hpp"

namespace bench_test {
namespace {

using shardbus::Errc;
using shardbus::ReplyView;
using shardbusctl::bench::Entities;
using shardbusctl::bench::Sender;
using shardbusctl::bench::Stamp;
using shardbusctl::bench::Tally;

// A pause of the machine must not make a paced sender give up.
constexpr std::chrono::hours kNeverLate{1};

enum class Break { nothing, lose_tell, repeat_tell, swap_tells, fail_ask, refuse_ask, wrong_reply };

// Handles each message at once, but for the 100th one, with which it does what it was told.
class Broken final : public shardbus::Messenger {
 public:
  explicit Broken(Break how) : how_(how) {}

  shardbus::Status tell(const shardbus::Outgoing& message) override {
    const bool now = ++count_ == 100;
    if (now && how_ == Break::lose_tell) return {};
    if (now && how_ == Break::swap_tells) {
      kept_ = std::string(message.payload);
      return {};
    }
    (void)handle(message.payload);
    if (now && how_ == Break::repeat_tell) (void)handle(message.payload);
    if (kept_) (void)handle(*std::exchange(kept_, {}));
    return {};
  }
  void ask(const shardbus::Outgoing& message, shardbus::milliseconds,
           shardbus::ReplyCallback done) override {
    const bool now = ++count_ >= 100 && !std::exchange(asked_, count_ >= 100);
    if (asked_ && how_ == Break::refuse_ask) return hold(message.payload, now, std::move(done));
    std::string reply = handle(message.payload);
    if (now && how_ == Break::fail_ask) return done({Errc::timeout, "too late", {}});
    if (now && how_ == Break::wrong_reply) reply[offsetof(Stamp, ask)] ^= 1;
    done({Errc::ok, {}, reply});
  }
  shardbus::Result<std::string> ask_and_wait(const shardbus::Outgoing& message,
                                             shardbus::milliseconds timeout) override {
    std::string reply;
    ask(message, timeout, [&](const ReplyView& view) { reply = std::string(view.payload); });
    return reply;
  }
  shardbus::Status answer(const shardbus::ReplyAddress&, const ReplyView&) override { return {}; }

 private:
  // The refusal comes back when more have been sent, and their replies after it.
  void hold(std::string_view payload, bool refused, shardbus::ReplyCallback done) {
    held_.emplace_back(std::move(done), refused ? "" : handle(payload));
    if (held_.size() < 8) return;
    for (auto& [callback, reply] : std::exchange(held_, {}))
      callback({reply.empty() ? Errc::mailbox_full : Errc::ok, {}, reply});
  }
  std::string handle(std::string_view payload) {
    std::string reply(payload);
    Stamp stamp;
    std::memcpy(&stamp, reply.data(), sizeof stamp);
    if (!entities_[stamp.entity].note(stamp)) stamp.in_order = 0;
    std::memcpy(reply.data(), &stamp, sizeof stamp);
    return reply;
  }

  Break how_;
  int count_ = 0;
  bool asked_ = false;
  std::optional<std::string> kept_;
  std::vector<std::pair<shardbus::ReplyCallback, std::string>> held_;
  std::map<std::uint32_t, shardbusctl::bench::Witness> entities_;
};

void run(Sender& sender) {
  ASSERT_TRUE(sender.wait_until(shardbusctl::bench::steady_clock::now() + std::chrono::minutes(1)));
}

shardbusctl::bench::SenderOptions options(std::uint32_t entities) {
  return {"bench", 0, std::make_shared<const Entities>(entities, 0), 32, 40};
}

// What 1000 tells bring to light, once each entity was asked.
Tally tell(Break how, std::uint32_t entities) {
  const auto sender = make_callback_sender(std::make_shared<Broken>(how), options(entities), true);
  sender->start(1000);
  run(*sender);
  Tally tally = sender->tally();
  EXPECT_EQ(tally.tells + tally.asks, 1000U);
  sender->start_with_each();
  run(*sender);
  tally.add(sender->tally());
  return tally;
}

TEST(BenchSender, NoticesWhatBecameOfTells) {
  EXPECT_TRUE(tell(Break::nothing, 10).clean());
  EXPECT_GT(tell(Break::lose_tell, 10).out_of_order, 0U);
  EXPECT_GT(tell(Break::repeat_tell, 10).out_of_order, 0U);
  EXPECT_GT(tell(Break::swap_tells, 1).out_of_order, 0U);
}

TEST(BenchSender, NoticesWhatBecameOfAsks) {
  for (const Break how : {Break::nothing, Break::fail_ask, Break::wrong_reply}) {
    const auto broken = [how] { return std::make_shared<Broken>(how); };
    const std::uint64_t errors = how == Break::nothing ? 0 : 1;
    for (const auto& sender : {make_callback_sender(broken(), options(10), false),
                               make_paced_sender(broken(), options(10), {1e6, true, kNeverLate})}) {
      sender->start(1000);
      run(*sender);
      EXPECT_EQ(sender->tally().asks == 1000, errors == 0) << "it ends at the first error";
      EXPECT_EQ(sender->tally().errors, errors);
      EXPECT_EQ(sender->tally().replies, sender->tally().asks - errors);
      EXPECT_EQ(sender->tally().clean(), errors == 0);
    }
  }
}

TEST(BenchSender, ARefusedAskDoesNotPutTheNextOutOfOrder) {
  const auto sender =
      make_callback_sender(std::make_shared<Broken>(Break::refuse_ask), options(1), false);
  sender->start(1000);
  run(*sender);
  EXPECT_EQ(sender->tally().errors, 1U);
  EXPECT_EQ(sender->tally().replies, 106U);
  EXPECT_EQ(sender->tally().out_of_order, 0U);
}

TEST(BenchSender, SendsNoMoreWhenItsTimeIsOver) {
  constexpr std::uint64_t kTooMany = 20'000'000;  // in 0.2 s
  const auto sender =
      make_paced_sender(std::make_shared<Broken>(Break::nothing), options(10), {1e8, false});
  sender->start(kTooMany);
  run(*sender);
  EXPECT_LT(sender->tally().asks, kTooMany);
  EXPECT_TRUE(sender->tally().clean());
}

TEST(BenchSender, CountsFromWhenAnAskWasDue) {
  const auto sender = make_paced_sender(std::make_shared<Broken>(Break::nothing), options(10),
                                        {1000, false, kNeverLate});
  const auto begin = shardbusctl::bench::steady_clock::now();
  sender->start(50);
  run(*sender);
  EXPECT_GE(shardbusctl::bench::steady_clock::now() - begin, std::chrono::milliseconds(50));
  EXPECT_EQ(sender->tally().latency_ns.total(), 50U);
  EXPECT_GE(sender->tally().latency_ns.max(), sender->tally().late_ns.quantile(0.5));
}

}  // namespace
}  // namespace bench_test
