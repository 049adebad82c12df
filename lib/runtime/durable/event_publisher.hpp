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
  void on_committed(const Record& record, const store::EntityWrite& write);
  // The lowest revision that may still have to be read; UINT64_MAX if there is none.
  [[nodiscard]] std::uint64_t first_needed(const Record& record) const;
  void step();
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Unsent {
    std::uint64_t first = 0, last = 0;      // revisions
    std::uint32_t shard = 0, database = 0;  // of the last commit
    std::weak_ptr<const core::EventTail> tail{};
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

  void warn_of_unknown_types() const;
  void send_reads(std::uint32_t database, Queue& queue);
  void on_slice(const Read& read, const JournalSlice& slice);

  DataContext& context_;
  const Catalog& catalog_;
  StoreLink& link_;
  EventSink& sink_;
  Entities waiting_;
  std::map<std::uint32_t, Queue> queues_;  // by database
  std::uint64_t leases_lost_ = 0;
  bool had_subscribers_ = false;
  std::set<std::string> without_events_;  // listed types that have been warned of
};

}  // namespace shardbus::runtime
