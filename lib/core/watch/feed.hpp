// The latest result of one read, and the watchers that wait for the next one.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/watch_cursor.hpp"
#include "base/time.hpp"

namespace shardbus::core {

// No watcher goes backwards. Only the newest read counts, so the feed's own values never do. A
// watcher that comes from elsewhere may have seen more, so it waits for a read that begins later.
class Feed {
 public:
  // Who waits. A second ask under the same name replaces the first.
  using Name = std::pair<std::uint64_t, std::string>;
  struct Waiter {
    Name name;
    std::uint64_t slot = 0;
    Time until{};
    WatchCursor cursor{};
    bool gets_value = false;  // set when it is taken
  };
  using Filter = std::function<bool(const Waiter&)>;

  Feed(std::uint64_t node, std::uint64_t number) : head_{node, number} {}

  // Its name must not be waiting.
  void add(Waiter waiter);
  // These two take waiters as they are, with a cursor that keeps their place.
  std::optional<Waiter> take(const Name& name);
  std::vector<Waiter> take_if(const Filter& filter);
  // Takes the next waiter after `after` that has something to hear, with the cursor to send it.
  std::optional<Waiter> take_due(const Name& after, const Filter& has_room);

  // Returns its number. An open read is superseded.
  std::uint64_t begin_read();
  [[nodiscard]] bool is_open(std::uint64_t read) const { return reading() && read == begun_; }
  // Ends the open read. No value: it is unchanged.
  void end_read(std::optional<std::string_view> value);

  [[nodiscard]] bool reading() const { return ended_ < begun_; }
  // Some wait for a read that has not begun.
  [[nodiscard]] bool has_newcomers() const { return !waiters_[joining].empty(); }
  [[nodiscard]] bool has_due() const { return !waiters_[due].empty(); }
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] const std::string& value() const { return value_; }

 private:
  enum Stage : std::uint8_t { joining, awaiting_read, up_to_date, due, stages };

  WatchCursor head_;
  std::string value_;
  std::uint64_t begun_ = 0, ended_ = 0;
  std::array<std::map<Name, Waiter>, stages> waiters_;
};

}  // namespace shardbus::core
