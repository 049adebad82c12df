// Brings the events that this node commits to its PUB port.
#pragma once

#include <deque>

#include "base/model/journal.hpp"
#include "core/journal/unsent_events.hpp"
#include "runtime/catalog/catalog.hpp"
#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"
#include "runtime/shared/event_sink.hpp"

namespace shardbus::runtime {

// Unsent events wait in memory, so nothing that happens to their entity or shard can lose them.
// When that is full, an entity costs only a range of revisions, so no writer ever waits for a
// subscriber. A committed event is true whoever owns its shard, so reading those needs no lease.
class EventPublisher {
 public:
  static constexpr std::size_t kWaitingMax = 262144;  // entities

  // The context must have an event sink.
  EventPublisher(DataContext& context, const Catalog& catalog, StoreLink& link)
      : context_(context), catalog_(catalog), link_(link), sink_(*context.config.event_sink) {}

  [[nodiscard]] bool publishes(const Record& record) const {
    return sink_.takes(record.shard.type()) && sink_.has_subscribers();
  }
  // The write's last revision is an erase, which has not deleted the write's events yet.
  void on_erased(Record& record, const store::EntityWrite& write) const;
  // `time_ms` is that of the commit, or 0 if it is unknown.
  void on_committed(Record& record, const store::EntityWrite& write, std::uint64_t epoch,
                    std::int64_t time_ms);
  // The lowest revision that may still have to be read; UINT64_MAX if there is none.
  [[nodiscard]] std::uint64_t first_needed(const Record& record) const;
  void step();
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Unsent {
    Unsent(std::uint64_t after, std::size_t& bytes) : events(after, bytes) {}

    core::UnsentEvents events;
    std::uint32_t shard = 0;  // of the last commit
    std::size_t largest = 0;  // the bytes of any of its events
  };
  using Entities = std::map<std::pair<std::string, std::string>, Unsent>;  // by type and id
  struct Reads {
    [[nodiscard]] bool may_begin() const { return !busy && !entities.empty(); }

    std::deque<Entities::iterator> entities;
    bool busy = false;
  };

  void warn_of_unknown_types() const;
  [[nodiscard]] std::uint32_t database_of(Entities::iterator entity) const;
  void send_kept();
  void read(std::uint32_t database, Reads& reads);
  void on_slice(Entities::iterator entity, const JournalSlice& slice);
  void requeue(Entities::iterator entity);

  DataContext& context_;
  const Catalog& catalog_;
  StoreLink& link_;
  EventSink& sink_;
  std::size_t kept_bytes_ = 0;  // of `waiting_`
  Entities waiting_;
  // Each entity is in one of these queues, or in one read. So no read delays what is in memory.
  std::deque<Entities::iterator> kept_;
  std::map<std::uint32_t, Reads> reads_;  // by database
  std::uint64_t leases_lost_ = 0;
  bool had_subscribers_ = false;
  Time warn_at_ = kNever;
  std::set<std::string> without_events_;  // listed types that have been warned of
};

}  // namespace shardbus::runtime
