// Starts remembered entities at a limited rate, and tries again with backoff until they are active.
#pragma once

#include <functional>
#include <map>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/remember/remembered_ids.hpp"

namespace shardbus::runtime {

class Restarts {
 public:
  using Tell = std::function<Errc(const Outgoing&)>;

  Restarts(EntityRuntime& entities, Tell tell)
      : context_(entities.context), entities_(entities), tell_(std::move(tell)) {}

  void add(RememberedIds::Shard& shard, std::string_view id, RememberedIds::Entry& entry);
  // For an entity of the shard's type whose owner may not have seen it in the store.
  void add_routed(RememberedIds::Shard& shard, std::string id);

  void step();
  [[nodiscard]] Time next_deadline() const {
    return queue_.empty() ? kNever : std::max(queue_.begin()->first, next_start_);
  }

 private:
  struct Item {
    RememberedIds::Shard* shard = nullptr;
    std::uint64_t stay = 0;
    std::string id;
    bool routed = false;
  };

  // False: it needed no start.
  bool start(Item item);

  DataContext& context_;
  EntityRuntime& entities_;
  Tell tell_;
  std::multimap<Time, Item> queue_;  // at most one for each remembered id and stay
  Time next_start_{};
};

}  // namespace shardbus::runtime
