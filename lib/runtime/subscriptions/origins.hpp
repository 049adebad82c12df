// The origins of a source, which say after which revision a missing event is a receiver's loss.
#pragma once

#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// Every change but `note_delivered` joins the entity's next write.
class Origins {
 public:
  Origins(const Parts& parts, const RegistryKeeper& keeper) : parts_(parts), keeper_(keeper) {}

  // Null if the source has none for its present receiver.
  static Origin* find(Record& record, const Subscription& subscription);
  static bool is_missing(Record& record, const Subscription& subscription);
  void set(Record& record, const Subscription& subscription, Origin value) const;
  // Gives the source a provisional one, unless it has one or needs none.
  void ensure(Record& record, const Subscription& subscription) const;
  // For a removed subscription, which is to report that erase if it returns.
  void note_missed_erase(Record& record, const Subscription& removed) const;
  // A receiver that has not begun is owed what the source's former receivers have not had.
  void inherit(Record& record, const Subscription& subscription) const;

  // Call `save` before those events are trimmed, or their mark is stored or removed.
  static void note_delivered(Record& record, const Subscription& subscription,
                             std::uint64_t revision);
  void save(Record& record) const;

 private:
  const Parts& parts_;
  const RegistryKeeper& keeper_;
};

}  // namespace shardbus::subscription
