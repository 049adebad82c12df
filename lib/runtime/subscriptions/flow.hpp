// Sends the events of this node's sources to the receivers of one subscription.
#pragma once

#include <deque>

#include "core/subscription/backoff.hpp"
#include "core/subscription/delivery_window.hpp"
#include "runtime/subscriptions/marks.hpp"
#include "runtime/subscriptions/pacer.hpp"

namespace shardbus::subscription {

// One source that is being worked on. Its mark owns it, so all other references are weak.
struct Lane {
  enum class Stage : std::uint8_t { busy, sending, idle, backing_off };

  Record& record;
  std::shared_ptr<const void> counted;  // see Flow::lanes
  Progress progress;
  Time saved;
  Stage stage = Stage::busy;
  Time wake_at = kNever;
  std::uint64_t epoch = 0;      // of the lease under which it last read
  std::uint64_t delivered = 0;  // the receiver lacks nothing up to this revision
  Backoff backoff{};
  bool lingers = false;  // the source is being written, so its mark may be needed again
  bool has_unsaved_progress = false;
};

// Each source has one round of deliveries on its way, and a failing one holds up no other. Events
// come from a JournalRead, and a source without a lane is found again by its mark. So a flow may
// end at any time, and its memory does not grow with the backlog.
class Flow : public std::enable_shared_from_this<Flow> {
 public:
  static constexpr std::size_t kLanesMax = 32768, kParkedMax = 1024;

  // For a removed subscription, it removes the marks instead.
  Flow(const Parts& parts, Marks& marks, Subscription subscription)
      : parts_(parts), marks_(marks), subscription_(std::move(subscription)) {}

  [[nodiscard]] const Subscription& subscription() const { return subscription_; }
  // The source may have something to send. It changes nothing in the record but its lane.
  void wake(Record& record, bool was_written);
  // A suspended flow only waits for its open rounds, one of which may have killed the last worker.
  void set_suspended(bool suspended);
  [[nodiscard]] bool is_suspended() const { return suspended_; }
  void close() { drop_lanes(true); }

  void step();
  [[nodiscard]] Time next_deadline() const;
  // For a testing node: whether anything is on its way, and when a parked source is tried again.
  [[nodiscard]] bool is_busy() const { return open_ > 0 || queued() > 0 || !timers_.empty(); }
  [[nodiscard]] Time next_due() const { return parked_.empty() ? kNever : parked_.begin()->first; }

  // --- for BacklogScan ---
  [[nodiscard]] bool wants_more() const;
  [[nodiscard]] bool wants(const Mark& mark) const {
    return parked_.size() < kParkedMax / 2 || is_due(mark);
  }
  // Whether a source has gone without a lane since the last call.
  bool take_missed() { return std::exchange(missed_, false); }

 private:
  using LanePtr = std::shared_ptr<Lane>;
  using Timers = std::multimap<Time, std::weak_ptr<Lane>>;
  struct Queue {
    std::deque<std::weak_ptr<Lane>> lanes;
    bool reading = false;
  };
  struct Round;

  [[nodiscard]] std::size_t lanes() const;
  [[nodiscard]] std::size_t queued() const;
  [[nodiscard]] bool must_wait(const Lane& lane) const;
  [[nodiscard]] bool may_read(std::uint32_t database, const Queue& queue) const;
  [[nodiscard]] Mark& mark_of(const Lane& lane) const;
  [[nodiscard]] bool is_due(const Mark& mark) const;
  [[nodiscard]] Time retry_time(const Failure& failure) const;

  void queue(const LanePtr& lane);
  void pace(const LanePtr& lane);
  void drop_lanes(bool even_sending);
  void drop(Lane& lane);
  void read(std::uint32_t database);
  void on_slice(const LanePtr& lane, std::uint64_t committed, JournalSlice slice);
  void act(const LanePtr& lane, std::uint64_t committed, Plan plan);
  void send(const LanePtr& lane, Plan plan);
  void on_answer(Round& round);
  void on_round(const LanePtr& lane, const Round& round);
  void on_progress(Lane& lane, std::uint64_t revision, std::int64_t time_ms);
  void save(Lane& lane);
  void on_error(const LanePtr& lane, const Round& round);
  void back_off(const LanePtr& lane) { sleep(lane, lane->backoff.next_delay()); }
  void sleep(const LanePtr& lane, Duration time);
  void park(const LanePtr& lane, std::uint64_t revision, std::string_view notice,
            const Status& error);
  void await_retry(const LanePtr& lane);
  void carry_on(const LanePtr& lane);
  void on_timer(const LanePtr& lane);

  const Parts& parts_;
  Marks& marks_;
  const Subscription subscription_;
  Time began_ = parts_.context.app_now();
  const std::shared_ptr<const void> counted_ = std::make_shared<char>();
  std::map<std::uint32_t, Queue> queues_;  // by database
  Pacer pacer_;
  Timers timers_;
  Timers parked_;  // by the application's clock
  DeliveryWindow window_{subscription_.spec, parts_.window(),
                         parts_.context.config.buffered_bytes / 4};
  std::size_t open_ = 0;  // reads, checks and rounds
  std::size_t sources_per_read_ = 16;
  bool missed_ = false, suspended_ = false;
};

}  // namespace shardbus::subscription
