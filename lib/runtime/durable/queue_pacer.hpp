// Lets the stored tells of each receiver accumulate while the node is busy storing new ones.
#pragma once

#include <map>

#include "runtime/durable/durable_table.hpp"

namespace shardbus::runtime {

// The messages of one round share their receiver's write, so larger rounds leave more capacity for
// enqueueing. A node is busy while its commits keep bringing many new messages each. The delay
// grows with their number, up to kDelayMax. It never exceeds the time for which the node has been
// busy, so a single burst is not delayed.
class QueuePacer {
 public:
  using Lane = std::shared_ptr<OutboxLane>;

  static constexpr Duration kDelayMax = milliseconds(750);

  // A new message is committed. Those of one commit come with the same time.
  void on_stored(Time now);
  // True: the lane waits until `take` returns it. `age` is that of its first message.
  bool delay(const Lane& lane, Duration age, Time now);
  // Ends the lane's wait if it has enough messages by now.
  void on_grown(const Lane& lane);
  [[nodiscard]] Time next_deadline() const {
    return delayed_.empty() ? kNever : std::min(delayed_.begin()->first, busy_until_);
  }
  // Call it when the deadline has come. Null if that lane has ended.
  Lane take();

 private:
  DelayedLanes delayed_;
  Time busy_since_{}, busy_until_{};
  Time last_commit_{};
  std::int32_t in_last_commit_ = 0;
  std::int32_t per_commit_ = 0;  // a moving average
};

}  // namespace shardbus::runtime
