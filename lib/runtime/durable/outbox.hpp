// Delivers the committed tells of durable entities, in order for each sender and receiver, until
// they are acknowledged or become dead letters.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "runtime/durable/queue_gate.hpp"
#include "runtime/durable/queue_pacer.hpp"
#include "runtime/durable/receiver_windows.hpp"
#include "runtime/durable/store_link.hpp"

namespace shardbus::runtime {

class Outbox {
 public:
  using Ask = std::function<void(const Outgoing&, milliseconds, ReplyCallback)>;
  using EndReminder = std::function<void(Record&, const std::string&)>;

  static constexpr Usage kNodeLimit{std::size_t{1} << 20, std::size_t{512} << 20};
  static constexpr Usage kEntityLimit{std::size_t{1} << 18, std::size_t{128} << 20};

  Outbox(DataContext& context, const Catalog& catalog, StoreLink& link, DurableTable& table,
         Ask ask, EndReminder end_reminder)
      : context_(context),
        catalog_(catalog),
        link_(link),
        table_(table),
        ask_(std::move(ask)),
        end_reminder_(std::move(end_reminder)) {}

  // Whether a turn may add messages. Half of each limit is kept for turns that handle an outbox
  // message, so that entities which tell each other can always drain.
  [[nodiscard]] bool has_room(const Record& sender, bool drains) const;
  [[nodiscard]] const QueueGate& gate() const { return gate_; }
  void add(Record& sender, store::OutboxMessage message);
  void restore(Record& sender, std::vector<store::OutboxMessage> messages);
  void on_committed(Record& sender, const std::vector<store::OutboxMessage>& messages);
  // Removes the pending message of a reminder, if any.
  void withdraw_tick(Record& sender, std::string_view name);
  // Turns the first stored tells that the queue has for the type into dead letters, and adds them
  // to `taken` until that reaches `limit`. It takes none while one of them is on its way.
  void give_up_waiting(Record& queue, const std::string& type, Usage limit, Usage& taken);

  void send();
  // For a stop with no node to take over: starts no further message. True once none is on its way,
  // and the stored tells that were not sent are marked so in the next commit.
  bool settle();
  [[nodiscard]] Time next_deadline() const;
  // For a testing node: whether any message is on its way, and when the next redelivery is due.
  [[nodiscard]] bool is_busy() const;
  [[nodiscard]] Time next_due() const {
    return postponed_.empty() ? kNever : postponed_.begin()->first.first;
  }
  // When the latest dead letter of this node was made; kNever if there is none.
  [[nodiscard]] Time last_dead_letter() const { return last_dead_letter_; }
  void count_dead_letter() {
    context_.count(Count::dead_letters);
    last_dead_letter_ = context_.now;
  }
  // The age of the oldest message in memory.
  [[nodiscard]] std::optional<milliseconds> oldest() const;

 private:
  using Lane = std::shared_ptr<OutboxLane>;

  const Lane& insert(Record& sender, store::OutboxMessage message);
  void queue(const Lane& lane);
  [[nodiscard]] std::uint64_t generation_of_receiver(const OutboxLane& lane) const;
  void offer(const Lane& lane);
  bool open_queue(const Lane& lane, std::int64_t oldest_ms);
  void send_round(const Lane& lane, ReceiverWindows::Receiver& receiver);
  void on_reply(const Lane& lane, std::uint64_t sequence, const ReplyView& reply);
  void renew(OutboxLane& lane);
  bool let_others_pass(const Lane& lane);
  void on_death(const Lane& lane, std::uint64_t sequence, WorkerTag lost);
  void postpone(OutboxLane& lane, std::uint64_t sequence, wire::Tries tries, Duration delay);
  // Until the message is due, but at most kLongestSleep.
  [[nodiscard]] Duration wait_for(const store::OutboxMessage& message) const;
  void unwrite(OutboxLane& lane, const store::OutboxMessage& message);
  void log(std::string_view event, const OutboxLane& lane, std::uint64_t sequence,
           const Status& error);
  void give_up(const Lane& lane, std::uint64_t sequence, Errc code, std::string_view text);
  void remove(const Lane& lane, std::uint64_t sequence);

  DataContext& context_;
  const Catalog& catalog_;
  StoreLink& link_;
  DurableTable& table_;
  Ask ask_;
  EndReminder end_reminder_;
  QueueGate gate_{context_, catalog_, link_, table_};
  QueuePacer pacer_;
  std::deque<std::weak_ptr<OutboxLane>> ready_;
  DelayedLanes backing_off_;
  // Lanes that wait for a test's clock, by due time and operation id. They do not count as queued.
  std::map<std::pair<Time, std::string>, std::weak_ptr<OutboxLane>> postponed_;
  ReceiverWindows windows_{
      {std::min(context_.config.buffered_messages, context_.config.pending_asks) / 8,
       context_.config.buffered_bytes / 4}};
  Time last_dead_letter_ = kNever;
  std::uint64_t operations_ = 0;
  bool settling_ = false, settled_ = false;
};

}  // namespace shardbus::runtime
