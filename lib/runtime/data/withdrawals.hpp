// The caller's side of cancellation: ends asks that wait on this node, and tells their entities.
#pragma once

#include "runtime/routing/router.hpp"
#include "runtime/watch/watch_hub.hpp"
#include "wire/calls_codec.hpp"

namespace shardbus::runtime {

// A pass handles all its cancellations together, so that no ask has to pay for an index, and a
// mailbox is searched once.
class Withdrawals {
 public:
  Withdrawals(DataContext& context, Sessions& sessions, AskTable& asks, Router& router,
              WatchHub& watchers)
      : context_(context), sessions_(sessions), asks_(asks), router_(router), watchers_(watchers) {}

  // False: it is malformed.
  bool note(FrontSession& session, const wire::Envelope& withdraw);
  // For an ask of this process.
  void cancel(std::uint64_t slot, std::string_view type, std::string_view id);
  [[nodiscard]] bool any() const { return noted_ > 0; }
  void flush() {
    if (noted_ > 0) flush_all();
  }

 private:
  using Target = std::pair<std::string, std::string>;  // type and id
  using ByCorrelation = std::map<std::string, Target, std::less<>>;
  void flush_all();
  void drop_deferred(FrontSession& session, const ByCorrelation& asks);
  void end(std::uint64_t slot, const Target& target);

  DataContext& context_;
  Sessions& sessions_;
  AskTable& asks_;
  Router& router_;
  WatchHub& watchers_;
  std::size_t noted_ = 0;
  std::map<std::uint64_t, ByCorrelation> of_sessions_;
  std::map<Target, std::vector<std::uint64_t>> sent_;  // slots
};

}  // namespace shardbus::runtime
