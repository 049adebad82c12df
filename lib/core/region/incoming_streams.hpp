// The streams that former owners send to a region (NODES.md "Handoff", rules 8 to 11).
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <utility>
#include <vector>

#include "core/region/region_types.hpp"

namespace shardbus::core {

struct StreamId {
  NodeKey from;
  Generation generation;
  friend bool operator==(const StreamId&, const StreamId&) = default;
};

// A stream begins with a transfer. After the transfer's tail it carries what its node forwards,
// whatever becomes of the shard here, until the head of that node's next stream.
//
// No item is accepted twice. At most one transfer is open, its items are accepted only without
// gaps, and they never mix with those of another transfer.
class IncomingStreams {
 public:
  enum class Item : std::uint8_t {
    of_transfer,
    forwarded,
    forwarded_after_gap,  // what the link lost before it is not sent again
    early,                // dropped: the transfer is sent again after the link's reset
    repeated,             // dropped
    repeated_tail,        // dropped, but its sender still lacks the ACK
  };

  void open_transfer(const StreamId& id);
  // No more of it is accepted. What has arrived stays until `lose_arrived` or `drop_arrived`.
  void close_transfer();
  // Checks an item of a stream that it `knows`, and advances the stream if the item is accepted.
  [[nodiscard]] Item accept(const StreamId& id, std::uint64_t index, bool tail);

  void keep(StreamItem item) { arrived_.push_back(std::move(item)); }
  [[nodiscard]] std::list<StreamItem> take_arrived() { return std::exchange(arrived_, {}); }
  void lose_arrived(RegionOutputs& out);     // nobody else answers for these messages
  void drop_arrived() { arrived_.clear(); }  // their sender still has them

  // Returns whether that node has completed a transfer.
  bool repeat_ack(NodeKey node, RegionOutputs& out) const;
  void on_dead(NodeKey node);
  // The shard starts afresh, so no stream is its source.
  void forget_source() { source_.from = kNoNode; }

  [[nodiscard]] bool knows(const StreamId& id) const;
  // Whether this is the stream that made or makes the region the owner.
  [[nodiscard]] bool is_source(const StreamId& id) const { return id == source_; }
  [[nodiscard]] bool transfer_open() const {
    return !streams_.empty() && !streams_.back().complete;
  }
  [[nodiscard]] std::size_t arrived() const { return arrived_.size(); }
  [[nodiscard]] std::string state_text() const;

 private:
  struct Stream {
    StreamId id;
    std::uint64_t expected = 0;  // index of the next item
    bool complete = false;       // its tail was accepted
  };

  std::vector<Stream> streams_;  // oldest first, and at most two per node
  StreamId source_;
  std::list<StreamItem> arrived_;
};

}  // namespace shardbus::core
