// Marks every stored source of a subscription, so that its earlier events are delivered too.
#pragma once

#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// It lists the sources only after the holder of each shard's lease has confirmed that it knows the
// subscription, and has committed what it wrote before. Later holders read the registry first. So
// each event is either found by the listing, or committed with a mark. A source that the database
// has lost entirely is found by its receiver's cursor.
class Sweep : public std::enable_shared_from_this<Sweep> {
 public:
  Sweep(const Parts& parts, RegistryKeeper& keeper, Subscription subscription);

  // A member's side of that confirmation, after it has read the registry.
  static void confirm_shards(const Parts& parts, const std::string& source, const ReplyAddress& to);

  [[nodiscard]] bool is_for(const Subscription& other) const {
    return other.sweeps == subscription_.sweeps && other.since_ms == subscription_.since_ms &&
           keeper_.timeline() == timeline_;
  }
  void step();
  [[nodiscard]] Time next_deadline() const { return open_ > 0 ? kNever : not_before_; }

 private:
  using Page = std::vector<BacklogRow>;

  [[nodiscard]] const runtime::TypeInfo& source() const {
    return *parts_.catalog.find(subscription_.source);
  }
  void ask_owners();
  void note_shards(std::string_view answer);
  void read_page(BacklogQuery query, void (Sweep::*take)(BacklogQuery, const Page&));
  void on_cursors(BacklogQuery query, const Page& page);
  void on_sources(BacklogQuery query, const Page& page);
  void mark(const std::string& id, Delivery::Kind kind = Delivery::Kind::mark);
  void save();
  void back_off();

  const Parts& parts_;
  RegistryKeeper& keeper_;
  const Subscription subscription_;
  const std::uint64_t timeline_ = keeper_.timeline();           // a failover may lose marks
  std::map<std::uint64_t, std::set<std::uint32_t>> confirmed_;  // shards, by version of the map
  bool all_confirmed_ = false;
  std::optional<BacklogQuery> cursors_;  // for their next page; they are listed first
  std::optional<std::string> unlisted_ = subscription_.sweep_from;  // the lowest such id
  std::set<std::string> failed_;
  bool cursor_failed_ = false;  // the listing of sources would not find one of those again
  std::size_t open_ = 0;
  std::uint32_t setbacks_ = 0;
  Time not_before_{}, saved_ = parts_.context.now;
};

}  // namespace shardbus::subscription
