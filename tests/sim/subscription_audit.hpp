// Compares what the mirror commits with what its sources have committed.
#pragma once

#include "core/subscription/registry.hpp"
#include "shardbus/codec.hpp"
#include "sim/ledger.hpp"
#include "store/memory_database.hpp"

namespace shardbus::sim {

inline constexpr const char* kDiary = "diary";
inline constexpr const char* kMirror = "mirror";
inline constexpr std::array<const char*, 2> kMirroredTypes{"cart", kDiary};

// The event of the mirror: an event of a source, or a notice.
struct Mirrored {
  std::string type, id;
  std::uint64_t revision = 0;
  std::string event, notice;
  MSGPACK_DEFINE(type, id, revision, event, notice)
};

// The mirror always fails on such an event, until an operator skips it.
bool is_poison(std::string_view event);

// Each source's events are applied once and in order, from the oldest that the sweep could find.
// With `now`, they begin no later than the first one after the subscription was confirmed.
class SubscriptionAudit {
 public:
  using After = SubscriptionSpec::After;

  SubscriptionAudit(store::MemoryDatabase& data, Ledger& ledger, bool notices, After after)
      : data_(data), ledger_(ledger), notices_(notices), after_(after) {}

  void landed(const std::string& type, const store::EntityWrite& write);
  // See MemoryDatabase::detach_standby.
  std::function<void()> detach_standby() {
    return [this, copy = stored_] { stored_ = copy; };
  }
  [[nodiscard]] const subscription::Registry& registry() const { return stored_.registry; }
  // What the mirror still lacks; empty if nothing.
  [[nodiscard]] std::string unfinished() const;

 private:
  using Key = std::pair<std::string, std::string>;
  struct Source {
    std::map<std::uint64_t, std::string> events;  // also those that have been removed since
    std::set<std::uint64_t> erases;
    std::optional<std::uint64_t> applied;
    std::optional<std::uint64_t> owed_after;  // until then, if that is known
    std::uint64_t replays = 0;
    std::uint64_t highest = 0;  // that was applied before any of those
  };

  void on_source_write(const Key& key, const store::EntityWrite& write);
  void on_mirrored(const Mirrored& seen);
  // The first revision up to `last` that the mirror has to get next; 0 if there is none.
  [[nodiscard]] std::uint64_t next_owed(const Key& key, const Source& source,
                                        std::uint64_t last) const;

  store::MemoryDatabase& data_;
  Ledger& ledger_;
  const bool notices_;
  const After after_;
  struct {
    subscription::Registry registry;
    std::map<std::string, std::set<std::uint64_t>> replays;  // their generations, by source type
    std::map<Key, Source> sources;
  } stored_;
};

}  // namespace shardbus::sim
