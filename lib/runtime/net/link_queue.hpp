// The envelopes that wait for a link's session or credit.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

// Keeps one order for all envelopes, and bounds each sort by itself, so that messages cannot keep
// out the answers which they are waiting for.
class LinkQueue {
 public:
  // What bounds an envelope that waits, and whether it falls under credit once it goes.
  enum class Sort : std::uint8_t {
    message,   // number and bytes; counted
    accepted,  // a message that was accepted before: where it came in, and by far more here;
               // counted
    reply,     // bytes: whoever asked bounds their number; counted
    answer,    // a larger share of both, so that messages cannot keep it out; free
    stream,    // what the shard had; counted
    ack,       // one for each stream; free
  };
  struct Item {
    std::string envelope;
    Sort sort = Sort::message;
    Time queued{};
  };
  struct Totals {
    QueueSize bounded, accepted, streams;  // replies count only with their bytes
  };
  static bool counted(Sort sort) { return sort != Sort::answer && sort != Sort::ack; }

  explicit LinkQueue(const DataContext& context) : context_(context) {}

  // False: it is full for that sort.
  bool push(std::string_view envelope, Sort sort);
  // Takes out the oldest, with its wait deducted. Nothing if that was an ask whose time is up.
  std::optional<Item> pop();
  // Whatever `send` pushes goes ahead of what waits now.
  template <class Send>
  void overtake(Send send) {
    std::deque<Item> waited = std::exchange(items_, {});
    send();
    for (Item& item : waited) items_.push_back(std::move(item));
  }
  // Takes out the tells and asks, oldest first.
  std::vector<std::string> take_messages();

  [[nodiscard]] const std::deque<Item>& items() const { return items_; }
  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] std::vector<std::uint64_t> ask_slots() const;
  [[nodiscard]] Pressure pressure() const;
  [[nodiscard]] bool is_pressed() const;
  [[nodiscard]] bool holds_replies() const;

 private:
  static constexpr std::size_t kBehindBytes = std::size_t{4} << 20;
  static constexpr std::size_t kWaitingBytesMax = std::size_t{32} << 20;
  static bool is_message(Sort sort) { return sort == Sort::message || sort == Sort::accepted; }
  // Bounded by itself, so that no buffer's limit concerns it.
  static bool of_handoff(Sort sort) { return sort == Sort::stream || sort == Sort::ack; }
  [[nodiscard]] QueueSize limit_of(Sort sort) const;
  QueueSize& total_of(Sort sort);
  void took_out(const Item& item);

  const DataContext& context_;
  std::deque<Item> items_;
  Totals totals_;
};

}  // namespace shardbus::runtime
