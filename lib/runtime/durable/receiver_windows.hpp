// Bounds the unacknowledged outbox messages for each receiver, so that a slow one delays no other.
#pragma once

#include <list>
#include <map>
#include <memory>

#include "runtime/durable/durable_table.hpp"

namespace shardbus::runtime {

// Each type has one window for messages from other entities, and one for reminders and whatever
// else an entity sends to itself. One entity takes at most a quarter of a window, or half of a very
// small one, and entities take turns.
class ReceiverWindows {
  struct Window;

 public:
  // Valid while it has messages in flight or lanes that wait, and otherwise until `settle`.
  struct Receiver {
    Window* window = nullptr;
    const std::string* id = nullptr;
    Usage in_flight;
    std::list<std::weak_ptr<OutboxLane>> waiting;
    core::Line<Receiver>::Place place;
    bool sending = false;
  };

  explicit ReceiverWindows(Usage limit);

  // The lane must have a message. Null: it has to wait, and `next` will return it.
  Receiver* admit(const std::shared_ptr<OutboxLane>& lane);
  // A lane that has waited, which may have ended since. The receiver is null if none may go.
  std::pair<Receiver*, std::shared_ptr<OutboxLane>> next();
  // Call it when the lane of `admit` or `next` has sent its messages.
  void settle(Receiver& receiver);

  [[nodiscard]] bool has_room(const Receiver& receiver) const;
  static void on_sent(Receiver& receiver, std::size_t bytes);
  void on_answered(Receiver& receiver, std::size_t bytes);
  [[nodiscard]] bool has_next() const;
  [[nodiscard]] bool empty() const { return windows_.empty(); }

 private:
  using Key = std::pair<std::string, bool>;
  struct Window {
    const Key* key = nullptr;
    Usage in_flight;
    std::map<std::string, Receiver> receivers;
    core::Line<Receiver> ready;  // those that only lack room in the window
  };

  static bool fits(Usage used, Usage limit) {
    return used.items <= limit.items && used.bytes <= limit.bytes;
  }

  Usage limit_, entity_limit_;
  std::map<Key, Window> windows_;
};

}  // namespace shardbus::runtime
