#include "runtime/close/close_0_3.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kLeaverWait = std::chrono::seconds(3);
constexpr Duration kGoodbyeLimit = std::chrono::seconds(4);
// For calls that crossed the GOODBYE, and for replies that ZeroMQ has not passed to the kernel.
constexpr Duration kQuietTime = milliseconds(100);

}  // namespace

void TimedLinkClose::on_removed(NodeKey node) {
  leavers_.try_emplace(node, Leaver{context_.now + kLeaverWait});
}

void TimedLinkClose::on_goodbye(NodeKey node) {
  if (leavers_.erase(node) > 0) return topology_.on_gone(node, "the owner's node left the cluster");
  if (links_.stays(node)) finished_.insert(node);
}

void TimedLinkClose::tick() {
  std::erase_if(finished_, [this](NodeKey node) { return !links_.knows(node); });
  std::erase_if(leavers_, [this](const auto& one) { return !links_.knows(one.first); });
  std::vector<NodeKey> overdue;
  for (auto& [node, leaver] : leavers_) {
    const bool late = context_.now >= leaver.deadline;
    if (leaver.said) {
      if (late) overdue.push_back(node);
    } else if (topology_.bypass(node) || late) {
      leaver = {context_.now + kLeaverWait, true};
      links_.at(node).say_goodbye();
    }
  }
  context_.rare.hit_if(!overdue.empty(), Mark::goodbye_overdue);
  for (const NodeKey node : overdue) on_goodbye(node);
}

bool TimedLinkClose::is_overdue() {
  deadline_ = std::min(deadline_, context_.now + kGoodbyeLimit);
  return context_.now >= deadline_;
}

bool TimedLinkClose::has_finished(NodeKey node) {
  return is_overdue() || finished_.contains(node);
}

bool TimedLinkClose::finish(NodeKey node) {
  links_.at(node).say_goodbye();
  return is_overdue() || links_.at(node).parted() ||
         (!links_.is_ready(node) && links_.backlog().bounded == 0);
}

bool TimedSessionClose::settle(bool working) {
  const Time now = context_.now;
  const bool first = refuse_at_ == kNever;
  if (first || working) refuse_at_ = now + kGoodbyeLimit;
  const bool listens = !sessions_.calls_ended();
  bool any = false;
  for (const auto& [number, session] : sessions_.all()) {
    if (session->close) continue;
    any = true;
    // It may be about to use new credit.
    const Time called = std::max(session->called, session->renewed);
    if (listens) quiet_at_ = std::max(quiet_at_, called + kQuietTime);
    if (now >= refuse_at_ && now < called + kQuietTime) sessions_.end_calls();
    const bool waits = session->in_flight > 0 && !context_.wire->front_is_gone(session->connection);
    if (first || waits || !session->deferred.empty() || sessions_.has_unread(*session))
      quiet_at_ = now + kQuietTime;
  }
  return !any || now >= quiet_at_;
}

}  // namespace shardbus::runtime
