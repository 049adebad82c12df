// The timers of a node's entities. A timer is armed, then fired (its tick is in a mailbox), and
// then consumed, so it never has more than one tick queued.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/model/behaviour.hpp"

namespace shardbus::core {

class TimerTable {
 public:
  // Valid until the next change.
  struct Tick {
    std::uint64_t shard = 0;
    std::string_view entity;
    const TimerSpec* timer = nullptr;
    std::uint64_t serial = 0;
  };

  // `shard`: any number that identifies it. Replaces a timer of the same name.
  void set(std::uint64_t shard, std::string_view entity, TimerSpec timer, Time now);
  [[nodiscard]] bool has_any(std::uint64_t shard, std::string_view entity) const;
  // Serials grow with each `set`. UINT64_MAX: no such timer.
  [[nodiscard]] std::uint64_t last_serial() const { return serials_; }
  [[nodiscard]] std::uint64_t serial_of(std::uint64_t shard, std::string_view entity,
                                        std::string_view name) const;
  void cancel(std::uint64_t shard, std::string_view entity, std::string_view name);
  void cancel_all(std::uint64_t shard, std::string_view entity);
  // Removes them; each delay is the time that was left.
  std::vector<SavedTimer> take_shard(std::uint64_t shard, Time now);

  std::optional<Tick> fire(Time now);
  // False once the timer was cancelled or replaced.
  [[nodiscard]] bool is_fired(std::uint64_t serial) const;
  // Arms a fired timer again, whose tick was not queued.
  void postpone(std::uint64_t serial, Time due);
  // The tick is used up: ends a one-shot timer and rearms a periodic one.
  void consume(std::uint64_t serial, Time now);
  // The tick goes to a host, which may still skip it. That rearms a periodic timer, and leaves a
  // one-shot timer fired. Either `finish` or `put_back` must follow.
  void dispatch(std::uint64_t serial, Time now);
  void finish(std::uint64_t serial);
  // The timer is fired again, unless it has ended meanwhile.
  void put_back(std::uint64_t shard, std::string_view entity, std::uint64_t serial);

  [[nodiscard]] Time next_deadline() const {
    return order_.empty() ? kNever : order_.begin()->first.first;
  }
  [[nodiscard]] std::size_t size() const { return timers_.size(); }
  // Includes a fixed amount per timer, so that a limit on it also bounds their number.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    TimerSpec timer;
    Time due;
    std::uint64_t serial = 0;
  };
  struct ByName {
    using is_transparent = void;
    using View = std::tuple<std::uint64_t, std::string_view, std::string_view>;
    bool operator()(const View& a, const View& b) const { return a < b; }
  };
  using Timers = std::map<std::tuple<std::uint64_t, std::string, std::string>, Entry, ByName>;

  static std::size_t bytes_of(const Timers::value_type& timer);
  Timers::iterator erase(Timers::iterator timer);

  Timers timers_;
  std::map<std::pair<Time, std::uint64_t>, Timers::iterator> order_;  // fired ones under kNever
  std::uint64_t serials_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace shardbus::core
