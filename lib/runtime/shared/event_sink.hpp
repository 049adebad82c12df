// The exit of the data plane to a node's PUB port.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/store_records.hpp"

namespace shardbus::runtime {

// Calls come from within a pass, and none blocks.
class EventSink {
 public:
  virtual ~EventSink() = default;
  [[nodiscard]] virtual bool takes(std::string_view type) const = 0;
  [[nodiscard]] virtual std::vector<std::string> types() const = 0;
  [[nodiscard]] virtual bool has_subscribers() const = 0;
  [[nodiscard]] virtual bool has_room() const = 0;

  virtual void publish(const std::string& type, std::string_view id,
                       std::span<const store::Event> events) = 0;
  // Counts committed events that are not sent. `why` is empty if nobody would have received them.
  virtual void skip(const std::string& type, std::uint64_t events, std::string_view why) = 0;
  // Events may have been committed that will be neither published nor skipped.
  virtual void lose_count() = 0;
  // The number of entities with events that are still to come.
  virtual void set_waiting(std::size_t entities) = 0;
};

}  // namespace shardbus::runtime
