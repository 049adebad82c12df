// What a region sends to its next hop: a transfer, and then whatever it forwards
// (NODES.md "Handoff", rules 4, 6, 11 and 20).
#pragma once

#include <cstdint>
#include <list>
#include <vector>

#include "core/region/own_fence.hpp"
#include "core/region/region_types.hpp"

namespace shardbus::core {

// Items are numbered from 0 without gaps. From `start` on, each is retained and can be sent again
// under its index, until exactly one of `acknowledge`, `lose` and `take_back` ends the transfer.
class OutgoingStream {
 public:
  struct Transfer {
    std::vector<SenderMark> marks;
    std::vector<SavedEntity> states;
    std::vector<Parked> queue;
  };

  void start(NodeKey to, Generation generation, Transfer transfer, RegionOutputs& out);
  // Further items go to a node that had no transfer from here, so they belong to no stream.
  void redirect(NodeKey to);
  void append(StreamItem item, RegionOutputs& out);
  // Continues the stream that took the fence's route, even after a `redirect`.
  void append_behind(const OwnFence& fence, StreamItem item, RegionOutputs& out);
  void resend(RegionOutputs& out) const;

  void acknowledge() { (void)end_transfer(); }
  // What the next owner did with the transfer is not known.
  void lose(NodeKey self, RegionOutputs& out);
  // Restores the states that went ahead of the stream, and returns its items.
  [[nodiscard]] std::list<StreamItem> take_back(RegionOutputs& out);

  // The table names a newer generation. The ACK may still be under way; if none comes, the next
  // owner never took the transfer.
  void on_overtaken() { overtaken_ = true; }
  // The wait for that ACK starts with the first call after `on_overtaken`.
  [[nodiscard]] bool ack_overdue(Time now);

  [[nodiscard]] NodeKey to() const { return to_; }
  [[nodiscard]] Generation generation() const { return generation_; }
  [[nodiscard]] bool awaits_ack() const { return !retained_.empty(); }
  [[nodiscard]] std::size_t retained() const { return retained_.size(); }
  [[nodiscard]] std::uint64_t sent() const { return sent_; }

 private:
  std::list<StreamItem> end_transfer();

  NodeKey to_;
  Generation generation_;
  std::uint64_t sent_ = 0;
  std::list<StreamItem> retained_;
  std::vector<SavedEntity> sent_ahead_;  // states that are no items of the stream
  Time ack_due_{};
  bool overtaken_ = false;
};

}  // namespace shardbus::core
