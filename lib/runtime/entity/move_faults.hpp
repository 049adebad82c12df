// Why recent moves were refused, and which states they lost. Operators and Node::leave read it.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

struct MoveFault {
  std::uint64_t serial = 0;
  ShardName shard;
  bool refused = false;  // otherwise the shard went on without what `text` names
  std::string text;      // UTF-8
};

// "entity 'ID' of type TYPE"
std::string entity_name(const EntityShard& shard, const Cell& cell);

class MoveFaults {
 public:
  explicit MoveFaults(DataContext& context) : context_(context) {}

  // These three also log.
  void refuse(const EntityShard& shard, std::string_view why);
  void lose_unsaved(const EntityShard& shard, const Cell& cell, std::string_view error);
  // The node stops with the shard's entities still here.
  void strand(const EntityShard& shard);
  void note_loss(const EntityShard& shard, std::string_view what) { add(shard, false, what); }
  // Counts the tells among letters that end with their shard. An asker hears of that itself.
  void lose_tells(Letters& letters) {
    for (const Letter& letter : letters)
      lost_tells_ += letter.kept.asker() == kNoNode && letter.progress.tick == 0 ? 1 : 0;
  }
  void count_on(const MoveFaults& former) { lost_tells_ += former.lost_tells_; }
  [[nodiscard]] std::uint64_t lost_tells() const { return lost_tells_; }

  // Oldest first.
  [[nodiscard]] const std::deque<MoveFault>& recent() const { return recent_; }
  [[nodiscard]] std::uint64_t last_serial() const { return serial_; }
  // One line with the first few; empty if there is none.
  [[nodiscard]] std::string losses_after(std::uint64_t serial) const;

 private:
  void add(const EntityShard& shard, bool refused, std::string_view text);

  DataContext& context_;
  std::deque<MoveFault> recent_;
  std::uint64_t serial_ = 0;
  std::uint64_t lost_tells_ = 0;
};

}  // namespace shardbus::runtime
