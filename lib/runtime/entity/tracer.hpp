// Starts and continues traces, and hands finished spans to the application's sink.
#pragma once

#include <string_view>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

class Tracer {
 public:
  explicit Tracer(DataContext& context);

  // Counts a message. If true, `starts_trace` must follow.
  [[nodiscard]] bool root_due() { return --until_root_ == 0; }
  // Whether the message that was due, and has no trace yet, gets one.
  [[nodiscard]] bool starts_trace(const wire::Message& message);

  // For a letter whose traits say `traced`.
  void begin(const EntityShard& shard, Letter& letter);
  // `started`: when its handler did; kNever if it did not.
  void end(Letter& letter, Time started, std::string_view error) {
    if (letter.trace != nullptr) record(*letter.trace, started, error);
  }
  // For a message that starts to wait for a commit. `record` ends it.
  [[nodiscard]] MessageTrace begin_commit(TraceSpan message);
  void record(MessageTrace& trace, Time started, std::string_view error);

 private:
  void draw_next_root();

  DataContext& context_;
  Random random_;
  std::uint64_t until_root_ = UINT64_MAX;
};

}  // namespace shardbus::runtime
