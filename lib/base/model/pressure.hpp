// How full the queues are that a tell to some entity would wait in (wire/PRESSURE.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace shardbus {

// Entities are refused last, so that they have room to pass on what clients have sent.
enum class Pressure : std::uint8_t {
  none,
  slow,      // clients get their credit at intervals
  high,      // they get a little at a time
  full,      // they get none, and calls in the process are refused
  overflow,  // tells from entities are refused too
};

struct QueueSize {
  std::size_t messages = 0;
  std::size_t bytes = 0;

  [[nodiscard]] bool reaches(QueueSize limit) const {
    return messages >= limit.messages || bytes >= limit.bytes;
  }
  [[nodiscard]] QueueSize times(std::size_t factor) const {
    return {messages * factor, bytes * factor};
  }
  [[nodiscard]] bool reaches_half_of(QueueSize limit) const { return times(2).reaches(limit); }
};

inline Pressure pressure_of(QueueSize size, QueueSize limit) {
  if (size.times(2).reaches(limit.times(3))) return Pressure::overflow;
  if (size.reaches(limit)) return Pressure::full;
  return size.times(4).reaches(limit.times(3)) ? Pressure::high : Pressure::none;
}

// What a node reports to a sender.
struct PressureNotice {
  std::string type;
  std::optional<std::string> id;  // none: every entity of the type
  Pressure level = Pressure::none;
  friend bool operator==(const PressureNotice&, const PressureNotice&) = default;
};
using PressureNotices = std::vector<PressureNotice>;

}  // namespace shardbus
