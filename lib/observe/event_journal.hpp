// The latest events of one topic, read by cursor.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

#include "shardbus/events.hpp"

namespace shardbus::observe {

// Threads: any.
class EventJournal {
 public:
  static constexpr std::size_t kCapacity = 8192;
  static constexpr std::size_t kPageMax = 1000;  // fits a frame

  struct Page {
    std::uint64_t stream = 0;
    std::uint64_t next = 0;
    bool missed = false;
    bool more = false;
    std::vector<ClusterEvent> events{};
  };

  EventJournal() { restart(); }

  // Sets the event's time, and overwrites the oldest one if the journal is full.
  void add(ClusterEvent event);
  // Begins a new, empty stream; readers of the old one learn that they missed events.
  void restart();
  // Without a stream, or with another one, the page is empty and points to the end.
  [[nodiscard]] Page read(std::optional<std::uint64_t> stream, std::uint64_t after) const;

 private:
  mutable std::mutex mutex_;  // guards the rest
  std::uint64_t stream_ = 0;
  std::uint64_t added_ = 0;
  std::deque<ClusterEvent> events_;
};

}  // namespace shardbus::observe
