// Sends the saved states of moving shards to their next owners, within a window for each node
// (TRANSFER.md). It shares the states with their entities and copies one part at a time.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "core/region/region_types.hpp"
#include "runtime/entity/entity_table.hpp"
#include "runtime/net/links.hpp"
#include "wire/transfer_codec.hpp"

namespace shardbus::runtime {

class StateSender {
 public:
  struct Position {
    std::uint64_t part = 0;
    std::size_t state = 0;
    std::size_t offset = 0;
  };
  struct InFlight {
    Position end;
    std::size_t bytes = 0;
    Time sent{};
  };
  struct Transfer {
    EntityShard* shard = nullptr;
    NodeKey to;
    Generation generation;
    std::vector<core::SavedEntity> states;  // never empty
    wire::StateStatus status = wire::StateStatus::receiving;
    std::string failure{};
    Position next{}, acknowledged{};
    std::deque<InFlight> in_flight{};
    bool warned = false;
  };

  StateSender(DataContext& context, Links& links) : context_(context), links_(links) {}

  void start(Transfer transfer);
  [[nodiscard]] const Transfer* find(const EntityShard& shard) const;
  [[nodiscard]] const std::list<Transfer>& transfers() const { return transfers_; }
  // False: it had none.
  bool remove(const EntityShard& shard);

  void on_ack(NodeKey from, const wire::StateAck& ack);
  // Goes on from the last acknowledged part.
  void on_link_reset(NodeKey node);
  // Logs transfers that have stalled. The coordinator calls them off.
  void tick();

 private:
  void pump(NodeKey node);
  void send_part(Transfer& transfer);
  void acknowledge(Transfer& transfer, std::uint64_t parts);

  struct Window {
    std::size_t size = 2 * wire::kStatePartBytes;
    std::size_t used = 0;
  };

  DataContext& context_;
  Links& links_;
  std::list<Transfer> transfers_;  // oldest first, which is the order of sending
  std::map<NodeKey, Window> windows_;
};

}  // namespace shardbus::runtime
