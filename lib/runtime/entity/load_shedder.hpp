// Refuses the asks that an overloaded entity or host could not answer in time.
#pragma once

#include <map>
#include <optional>
#include <tuple>

#include "runtime/entity/dispatcher.hpp"

namespace shardbus::runtime {

// An ask waits in two queues: its entity's mailbox, and the one in which that entity waits for its
// host. Both are measured only once a survey has found them standing, so other types pay nothing.
// Tells, stored messages and the runtime's own calls are never refused.
class LoadShedder {
 public:
  struct Refusal {
    [[nodiscard]] ReplyView view() const { return {Errc::overloaded, text, retry_after}; }
    std::string text;
    std::string retry_after;  // packed
  };

  LoadShedder(DataContext& context, EntityTable& table, Dispatcher& dispatcher)
      : context_(context), table_(table), dispatcher_(dispatcher) {}

  // Counts the entities that wait, and sets EntityKind::congested.
  void survey();

  // The rest is for congested types.
  std::optional<Refusal> judge_arrival(EntityShard& shard, const wire::Message& message,
                                       const LetterTraits& traits, Time deadline);
  // For the entity's next message, which will not start within `delay`.
  std::optional<Refusal> judge_head(Work& work, Letter& letter, Duration delay);
  // Takes the asks that are about to expire, wherever they are in the mailbox. The next call comes
  // after `delay`.
  Letters take_hopeless(Work& work, Duration delay);
  static Refusal refusal_of_hopeless(const Work& work, Letter& letter);
  // `waited`: it did not follow another call in a run or a batch.
  void on_served(Work& work, const Letter& letter, bool waited);

 private:
  struct HostQueue {
    core::QueueMeter meter;
    double entities = 0;
    double turns_per_call = 1;
    Time last_deadline{};
  };
  using Key = std::tuple<std::uint32_t, std::uint32_t, std::uint64_t>;

  static Key key_of(EntityShard& shard, std::string_view method);
  HostQueue* find(EntityShard& shard, std::string_view method);
  void survey(Work& work);
  Duration service_time(const EntityShard& shard, const MethodLoad& method);

  DataContext& context_;
  EntityTable& table_;
  Dispatcher& dispatcher_;
  std::map<Key, HostQueue> queues_;  // by type, database and Backend::queue_of
};

}  // namespace shardbus::runtime
