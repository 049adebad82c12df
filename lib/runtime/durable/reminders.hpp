// Fires durable reminders. One that is due becomes an outbox message to its own entity in the same
// commit, so it is applied once.
#pragma once

#include <map>
#include <vector>

#include "runtime/durable/outbox.hpp"

namespace shardbus::runtime {

class Reminders {
 public:
  // Entities with a reminder this close stay in memory. DueScan finds the others in time.
  static constexpr Duration kHorizon = std::chrono::seconds(10);
  static constexpr Usage kEntityLimit{10'000, std::size_t{64} << 20};

  Reminders(DataContext& context, StoreLink& link, DurableTable& table, Outbox& outbox)
      : context_(context), link_(link), table_(table), outbox_(outbox) {}

  [[nodiscard]] static bool fit(const Record& record, const std::vector<Effect>& changes);
  // A hook runs whenever the entity starts or stops. What it sets therefore withdraws no tick, and
  // does
  // not put off an equal periodic reminder, or that might never fire.
  void apply(Record& record, Effect change, bool from_hook);
  void remove(Record& record, const std::string& name);
  void cancel_all(Record& record);
  void restore(Record& record, std::vector<store::Reminder> reminders);
  // Schedules the entity's next reminder if it is within the horizon.
  void watch(Record& record);

  void fire();
  [[nodiscard]] Time next_deadline() const { return context_.real_deadline(next_due()); }
  // By DataContext::app_time.
  [[nodiscard]] Time next_due() const;
  // In store time. A testing node has none, because its clock jumps to the next reminder.
  [[nodiscard]] std::int64_t horizon() const {
    return context_.config.test != nullptr ? Mail::kNotDue
                                           : link_.store_time(context_.now + kHorizon);
  }

 private:
  void put(Record& record, store::Reminder reminder);
  void schedule(Record& record, std::int64_t due_ms);
  void fire_due(Record& record, std::int64_t now_ms);

  DataContext& context_;
  StoreLink& link_;
  DurableTable& table_;
  Outbox& outbox_;
  std::multimap<std::int64_t, std::weak_ptr<Record>> due_;  // stale unless equal to Mail::due_ms
};

}  // namespace shardbus::runtime
