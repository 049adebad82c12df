#include "api/hotkeys/spread.hpp"

#include <algorithm>
#include <thread>

#include "api/hotkeys/relay.hpp"
#include "api/hotkeys/spread_plan.hpp"
#include "api/hotkeys/spread_view.hpp"
#include "transport/now.hpp"
#include "wire/limits.hpp"
#include "wire/text.hpp"

namespace shardbus::detail {
namespace {

struct ShardOrder {
  std::string order, type;
  std::uint32_t shard = 0;
  std::string node, actor;
  MSGPACK_DEFINE_MAP(order, type, shard, node, actor)
};

// Compares the cluster with what is wanted and orders the difference, until there is none. Every
// round starts from a new view, so it survives failovers and other clients that do the same.
class Spreader {
 public:
  // Says what is left to wait for; empty: nothing.
  using Round = std::string (Spreader::*)(const SpreadView&);

  Spreader(const Copies& copies, const SpreadOptions& options)
      : copies_(copies), options_(options), own_(copies.ids.size(), options.repin) {}

  std::vector<CopyPlacement> run(Round round);
  std::string pin(const SpreadView& view);
  std::string unpin(const SpreadView& view);

 private:
  [[nodiscard]] AdminClient admin() const {
    return {copies_.via, std::clamp(time_until(deadline_), milliseconds(100), kDefaultAskTimeout)};
  }
  void order(const SpreadView& view, const char* what, std::size_t copy, const std::string& node) {
    const ShardOrder order{what, copies_.type, view.copies[copy].shard, node, options_.actor};
    (void)admin().ask(view.coordinator, "order", pack(order));
  }
  [[nodiscard]] SpreadInput input_from(const SpreadView& view) const;
  [[nodiscard]] bool is_host(const SpreadView& view, const std::string& node) const {
    return view.hosting.contains(node) || hosts_.contains(node);
  }
  bool takes(const SpreadView& view, std::size_t copy, const std::string& node);

  const Copies& copies_;
  const SpreadOptions& options_;
  Time deadline_;
  std::vector<bool> own_;  // by copy: this call may change its pin
  std::set<std::string> hosts_, non_hosts_;
};

void check_spread_options(const SpreadOptions& options) {
  if (options.timeout.count() < 1 || options.timeout.count() > wire::kTimeLeftMsMax) {
    throw ResultError({Errc::invalid_argument, "the timeout is " +
                                                   std::to_string(options.timeout.count()) +
                                                   " ms; allowed: 1 ms to a day"});
  }
  if (options.actor.size() > wire::kActorBytesMax || !wire::valid_utf8(options.actor))
    throw ResultError({Errc::invalid_argument, "the actor is not up to 64 bytes of UTF-8"});
}

std::vector<CopyPlacement> Spreader::run(Round round) {
  check_spread_options(options_);
  deadline_ = transport::now() + options_.timeout;
  std::vector<std::uint32_t> shards;
  for (milliseconds pause{5};; pause = std::min(2 * pause, milliseconds(100))) {
    std::string waiting;
    try {
      if (shards.empty()) shards = current_shards(admin(), copies_);
      SpreadView view = read_spread(admin(), copies_, shards);
      waiting = (this->*round)(view);
      if (waiting.empty()) return std::move(view.copies);
    } catch (const ResultError& error) {
      if (error_info(error.status().code()).retry == Retry::no) throw;
      waiting = error.status().message();
    }
    if (transport::now() + pause >= deadline_) {
      throw ResultError(
          {Errc::timeout, waiting + "; see `shardbusctl moves`, and repeat the call"});
    }
    std::this_thread::sleep_for(pause);
  }
}

SpreadInput Spreader::input_from(const SpreadView& view) const {
  std::set<std::string> usable = view.usable;
  std::erase_if(usable, [&](const std::string& node) {
    return non_hosts_.contains(node) && !is_host(view, node);
  });
  SpreadInput input{copies_.ids.front(), {}, usable};
  std::erase_if(input.nodes, [&](const std::string& node) { return view.cordoned.contains(node); });
  // As for the coordinator, a cordoned node is better than none.
  if (input.nodes.empty()) input.nodes = usable;
  for (std::size_t copy = 0; copy < view.copies.size(); ++copy) {
    const CopyPlacement& one = view.copies[copy];
    input.copies.push_back({input.nodes.contains(one.pinned_to) ? one.pinned_to : one.node,
                            usable.contains(one.pinned_to) && !own_[copy]});
  }
  return input;
}

// A node without shards of the type may be new, or a proxy, or lack the role. A pin accepts any
// node, but the coordinator checks the target of a move.
bool Spreader::takes(const SpreadView& view, std::size_t copy, const std::string& node) {
  const std::string& pinned = view.copies[copy].pinned_to;
  if (!pinned.empty() && pinned != node) order(view, "unpin", copy, {});
  try {
    order(view, "move", copy, node);
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::invalid_argument) throw;
    non_hosts_.insert(node);
    return false;
  }
  hosts_.insert(node);
  return true;
}

std::string Spreader::pin(const SpreadView& view) {
  const SpreadInput input = input_from(view);
  if (input.nodes.empty()) return "no node that hosts the type is up and not draining";
  const auto missing = static_cast<std::size_t>(
      std::ranges::count(view.copies, std::string(), &CopyPlacement::pinned_to));
  if (view.pins + missing > wire::kPinsMax) {
    throw ResultError({Errc::exhausted, "the cluster has " + std::to_string(view.pins) +
                                            " of at most 256 pins, and the copies need " +
                                            std::to_string(missing) + " more; unpin some"});
  }
  const std::vector<std::string> plan = plan_spread(input);
  std::string waiting = view.settled ? "" : "a copy is still moving";
  // Those that stay come first, so that a client that looks in between makes the same plan.
  for (const bool moves : {false, true}) {
    for (std::size_t copy = 0; copy < plan.size(); ++copy) {
      const CopyPlacement& one = view.copies[copy];
      const std::string& node = plan[copy];
      const bool repins = !input.copies[copy].fixed && one.pinned_to != node;
      if (moves != (node != input.copies[copy].node)) continue;
      if (!repins && !one.node.empty() && one.node == node) continue;
      waiting = "copy " + std::to_string(copy) + " (shard " + std::to_string(one.shard) +
                ") has not reached node '" + node + "'";
      const bool unproven = input.nodes.contains(node) && !is_host(view, node);
      if (unproven && !takes(view, copy, node)) return waiting;
      if (!repins) continue;
      own_[copy] = true;
      order(view, "pin", copy, node);
    }
  }
  return waiting;
}

std::string Spreader::unpin(const SpreadView& view) {
  std::string waiting;
  for (std::size_t copy = 0; copy < view.copies.size(); ++copy) {
    if (view.copies[copy].pinned_to.empty()) continue;
    order(view, "unpin", copy, {});
    waiting = "copy " + std::to_string(copy) + " is still pinned";
  }
  return waiting;
}

}  // namespace

std::vector<CopyPlacement> pin_copies(const Copies& copies, const SpreadOptions& options) {
  return Spreader(copies, options).run(&Spreader::pin);
}

std::vector<CopyPlacement> unpin_copies(const Copies& copies, const SpreadOptions& options) {
  return Spreader(copies, options).run(&Spreader::unpin);
}

}  // namespace shardbus::detail
