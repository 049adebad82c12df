// Marks every stored source of a subscription, so that its earlier events are delivered too.
#pragma once

#include "runtime/subscriptions/lease_census.hpp"
#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// It lists the sources only after the holder of each shard's lease has confirmed that it knows the
// subscription, and has committed what it wrote before. Later holders read the registry first. So
// each event is either found by the listing, or committed with a mark.
//
// A source that one of several databases has lost entirely is found by its receiver's cursor. Those
// are listed once the receivers refuse the lost events, and have committed the ones that they took.
class Sweep : public std::enable_shared_from_this<Sweep> {
 public:
  Sweep(const Parts& parts, RegistryKeeper& keeper, Subscription subscription)
      : parts_(parts), keeper_(keeper), subscription_(std::move(subscription)) {}

  [[nodiscard]] bool is_for(const Subscription& other) const {
    return other.sweeps == subscription_.sweeps && other.since_ms == subscription_.since_ms &&
           keeper_.timeline() == timeline_;
  }
  void step();
  [[nodiscard]] Time next_deadline() const { return open_ > 0 ? kNever : not_before_; }

 private:
  using Page = std::vector<BacklogRow>;
  enum class Stage : std::uint8_t {
    reach_databases,
    confirm_sources,
    list_sources,
    confirm_receivers,
    list_cursors,
    listed
  };

  void reach_databases();
  void take_census(LeaseCensus::Of role, const std::string& type, Stage next);
  void read_page(BacklogQuery& query, void (Sweep::*take)(const Page&));
  void on_sources(const Page& page);
  void on_cursors(const Page& page);
  void mark(const std::string& id, Delivery::Kind kind = Delivery::Kind::mark);
  void save();
  void back_off();
  void stall(const std::string& why);

  const Parts& parts_;
  RegistryKeeper& keeper_;
  const Subscription subscription_;
  const std::uint64_t timeline_ = keeper_.timeline();  // a failover may lose marks
  Stage stage_ = Stage::reach_databases;
  LeaseCensus census_;
  // Both ask for their next page. An erased source may still owe its notice, so it is listed too.
  BacklogQuery sources_{.type = subscription_.source,
                        .from_id = subscription_.sweep_from.value(),
                        .every_entity = true};
  BacklogQuery cursors_{
      .type = subscription_.receiver, .from_due = kPositionRowsFrom, .from_name = ""};
  std::set<std::string> failed_;
  std::size_t open_ = 0;
  std::uint32_t setbacks_ = 0;
  Time not_before_{}, saved_ = parts_.context.now;
};

}  // namespace shardbus::subscription
