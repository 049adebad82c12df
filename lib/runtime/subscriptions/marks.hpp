// The stored side of a source: its marks, and the events that they keep from being trimmed.
#pragma once

#include "runtime/subscriptions/origins.hpp"

namespace shardbus::subscription {

// Every change joins the entity's next write, so a mark is never committed later than its events.
class Marks {
 public:
  Marks(const Parts& parts, const RegistryKeeper& keeper) : parts_(parts), keeper_(keeper) {}

  // Has the source ask its receiver what it lacks.
  void doubt(Record& record, const Subscription& subscription);
  [[nodiscard]] const Origins& origins() const { return origins_; }
  // An operator's retry or skip. `notice` is the kind that the skip names, and empty for an event.
  // `generation` is the subscription's. Errors: invalid_argument.
  Status unpark(Record& record, const Delivery& command, std::string_view notice,
                std::uint64_t generation);
  // These two also trim what no mark needs any more. A mark stays while much of that is left.
  void save(Record& record, const Mark& mark);
  void remove(Record& record, const std::string& receiver);
  // Like `remove`, for a subscription that has ended and so does not get the rest.
  void abandon(Record& record, const Subscription& removed);
  // Takes one step of that trimming, for which marks that are too old spare nothing. True: another
  // step may get further.
  bool resume_trimming(Record& record, std::string_view receiver);

  // See SubscriptionPort.
  void before_change(Record& record, bool erases);
  void before_state(Record& record, bool erases);
  std::uint64_t trim_limit(Record& record, std::uint64_t wanted);
  void on_purged(Record& record);

 private:
  void ensure(Record& record, const Subscription& subscription);
  void spare_for_oldest(Record& record);
  // `now_ms` decides which marks are too old to spare anything.
  std::uint64_t trim_limit(Record& record, std::uint64_t wanted, std::int64_t now_ms);
  void trim(Record& record, std::uint64_t revision);

  const Parts& parts_;
  const RegistryKeeper& keeper_;
  const Origins origins_{parts_, keeper_};
};

}  // namespace shardbus::subscription
