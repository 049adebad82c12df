// Brings the events that this node commits to its PUB port.
#pragma once

#include <deque>

#include "base/model/journal.hpp"
#include "runtime/catalog/catalog.hpp"
#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"
#include "runtime/shared/event_sink.hpp"

namespace shardbus::runtime {

// A waiting entity costs a range of revisions, however many events it has, so no writer ever waits
// for a subscriber. Events that have left the entity's tail meanwhile are read from the store.
// An erase does not wait either, so the unsent events that it deletes are kept in memory instead.
// A committed event is true whoever owns its shard, so these reads need no lease.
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
  // Before the record's tail sees the write. `time_ms` is that of the commit, or 0 if it is
  // unknown.
  void on_committed(Record& record, const store::EntityWrite& write, std::uint64_t epoch,
                    std::int64_t time_ms);
  // The lowest revision that may still have to be read; UINT64_MAX if there is none.
  [[nodiscard]] std::uint64_t first_needed(const Record& record) const;
  void step();
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Unsent {
    std::uint64_t first = 0, last = 0;      // revisions
    std::uint32_t shard = 0, database = 0;  // of the last commit
    std::weak_ptr<const Record> record{};
    ErasedEvents erased{};
  };
  using Entities = std::map<std::pair<std::string, std::string>, Unsent>;  // by type and id
  struct Read {
    Entities::iterator entity;
    std::uint64_t last = 0;
  };
  // Each entity is in one queue, or in one read.
  struct Queue {
    std::deque<Entities::iterator> entities;
    bool busy = false;
  };

  void keep(Unsent& unsent, ErasedEvents events);
  std::size_t send_erased(Entities::value_type& entity);
  void warn_of_unknown_types() const;
  void send_reads(std::uint32_t database, Queue& queue);
  void on_slice(const Read& read, const JournalSlice& slice);

  DataContext& context_;
  const Catalog& catalog_;
  StoreLink& link_;
  EventSink& sink_;
  Entities waiting_;
  std::map<std::uint32_t, Queue> queues_;  // by database
  std::size_t erased_bytes_ = 0;           // of `waiting_`
  std::uint64_t leases_lost_ = 0;
  bool had_subscribers_ = false;
  std::set<std::string> without_events_;  // listed types that have been warned of
};

}  // namespace shardbus::runtime
