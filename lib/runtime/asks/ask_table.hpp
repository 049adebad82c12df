// The asks that wait on this node, and the way of every reply. Each ask is completed exactly once.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/delivery/pending_asks.hpp"
#include "core/traffic/ask_timer.hpp"
#include "runtime/asks/ask_origin.hpp"
#include "runtime/asks/early_replies.hpp"
#include "runtime/net/sessions.hpp"

namespace shardbus::runtime {

using Asks = core::PendingAsks<AskOrigin>;

class AskTable {
 public:
  AskTable(DataContext& context, Links& links, Sessions& sessions)
      : context_(context),
        links_(links),
        sessions_(sessions),
        asks_(context.config.pending_asks, context.config.secret_numbers) {}

  // --- these return a slot, or 0 at the limit, when they have told the caller ---
  std::uint64_t open_for(ReplyCallback&& done, Time deadline, bool admin);
  std::uint64_t open_for(const ClientAsk& ask, NodeKey target, Time deadline, bool admin = false);

  [[nodiscard]] Asks& slots() { return asks_; }
  void aim(const std::vector<std::uint64_t>& slots, NodeKey target);

  // --- without an address, an error is counted and logged as a dropped tell ---
  void answer(NodeKey node, std::uint64_t slot, const ReplyView& reply);
  // The address may have come in a payload, with numbers that no envelope can carry.
  void answer(const ReplyAddress& to, const ReplyView& reply) {
    if ((to.node | to.slot) > kMaxWireInteger)
      return context_.drop_reply("its reply port is invalid");
    answer(NodeKey{to.node}, to.slot, reply);
  }
  void refuse(NodeKey asker, std::uint64_t slot, Errc code, std::string_view text);
  void refuse(const wire::Message& message, Errc code, std::string_view text);

  void fail(Asks::Ask&& ask, Errc code, std::string_view text, std::string_view cause = {});
  void fail_target(NodeKey target, Errc code, std::string_view text);
  // Ends every ask: in `code` if it was not sent, else in unknown_outcome.
  void abandon(Errc code, std::string_view text);

  // For asks to this node's entities, whichever node they wait on. `answer` stops their timing.
  [[nodiscard]] core::AskTimer& timer() { return timer_; }
  void stop_timing(const ReplyAddress& caller) {
    timer_.stop(caller.node, caller.slot, [this] { return context_.exact_time(); });
  }

  // Callbacks that were put off to keep the stack shallow. Counts `budget` down.
  void run_deferred(std::size_t& budget);
  [[nodiscard]] bool has_deferred() const { return !deferred_.empty(); }
  void send_early_replies(NodeKey node);
  void tick();
  [[nodiscard]] Time next_deadline() const;

  // Whether replies to that client of that node have to wait, here or there.
  [[nodiscard]] bool is_behind(NodeKey node, std::uint32_t client) const {
    return node == context_.self() ? sessions_.is_behind(client) : links_.is_behind(node, client);
  }
  // Whether a caller would notice that this ask fails. One at another node is taken to.
  [[nodiscard]] bool is_awaited(const ReplyAddress& caller);
  [[nodiscard]] bool is_awaited(const AskOrigin& origin);
  [[nodiscard]] std::size_t early_replies() const { return early_replies_.size(); }
  // For an ask that expired before it was sent.
  void fail_unsent(Asks::Ask&& ask, const Status& error);

 private:
  struct Deferred {
    ReplyCallback callback;
    Errc error = Errc::ok;
    std::string text;
    std::string payload;
  };

  void relay_early_replies();
  void answer_unusual(NodeKey node, std::uint64_t slot, const ReplyView& reply);
  void pass_back(NodeKey node, std::uint64_t slot, const ReplyView& reply);
  void answer_other(NodeKey node, std::uint64_t slot, const ReplyView& reply);
  void answer_own(std::uint64_t slot, const ReplyView& reply);
  void count_ending(const AskOrigin& origin, const ReplyView& reply) {
    if (origin.admin) return;
    reply.ok() ? context_.count(Count::replies) : context_.count_failed_ask(reply.error);
  }
  void call_back(ReplyCallback&& callback, const ReplyView& reply);
  void call_now(ReplyCallback& callback, const ReplyView& reply);

  DataContext& context_;
  Links& links_;
  Sessions& sessions_;
  Asks asks_;
  std::deque<Deferred> deferred_;
  std::uint32_t callback_depth_ = 0;
  EarlyReplies early_replies_;
  core::AskTimer timer_;
};

}  // namespace shardbus::runtime
