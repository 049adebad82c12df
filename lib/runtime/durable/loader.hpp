// Reads entities and operation ids from the store, in batches, for the messages that need them.
#pragma once

#include <deque>

#include "runtime/durable/leases.hpp"
#include "runtime/durable/reminders.hpp"

namespace shardbus::runtime {

class Loader {
 public:
  struct Parts {
    EntityRuntime& entities;
    StoreLink& link;
    DurableTable& table;
    Leases& leases;
    Outbox& outbox;
    Reminders& reminders;
  };
  using Done = std::function<void(const Status&)>;

  explicit Loader(Parts parts) : context_(parts.entities.context), parts_(parts) {}

  // See DurablePort.
  bool prepare(Record& record, Work& work, const Letter* letter);
  void load(Record& record);
  // `done` runs once the record is loaded, which may be at once, or when that has failed. It does
  // not run if the record ends first. Errors: store_unavailable, recovery_failed.
  void load(Record& record, Done done);
  // Finds out, once, whether the entity's patches may go into its journal.
  void examine_journal(Record& record);

  void step();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] std::size_t queued(std::uint32_t database) const {
    return database < readers_.size() ? readers_[database].loads.waiting.size() : 0;
  }

 private:
  struct Request {
    std::weak_ptr<Record> record;
    std::string operation{};  // empty: the entity itself
  };
  // Bounded by the messages and readers of events that wait for it, and by DueScan's own limit.
  struct Queue {
    [[nodiscard]] Time due() const { return busy || waiting.empty() ? kNever : retry_at; }

    std::deque<Request> waiting;
    bool busy = false;
    Time retry_at{};
    std::size_t singly = 0;  // so many go one at a time, to find the one that is damaged
  };

  struct Reader {
    Queue loads, lookups;
    // Those that have added to `lookups` since its last call, and may get more messages.
    std::vector<std::weak_ptr<Record>> receiving;
  };

  void add(const Record& record, Request request);
  // Leaves out those whose lease has ended, or whose shard has moved.
  std::vector<Request> take(std::uint32_t database, Queue& queue, std::size_t most);
  // Null unless the database's answer is of use. Asks the shard's new database if it has moved.
  std::shared_ptr<Record> answered(std::uint32_t database, const Request& request);
  bool knows_operations(Record& record, const Letter& letter);
  void look_up_from(Record& record, const Letter* letter);
  void look_up_later_arrivals(Reader& reader);
  void send_loads(std::uint32_t database);
  void on_loaded(Record& record, store::StoredEntity stored);
  void send_lookups(std::uint32_t database);
  void on_failure(std::uint32_t database, Queue& queue, const std::vector<Request>& sent,
                  const Status& error);
  void cancel(Record& record, const Request& request);
  void refuse_damaged(Record& record, const std::string& why);
  void wake(const Record& record);
  void tell_waiters(Record& record, const Status& outcome);

  DataContext& context_;
  Parts parts_;
  std::deque<Reader> readers_;  // by database
  // Each of these records has a request in a queue or a call.
  std::map<std::weak_ptr<Record>, std::vector<Done>, std::owner_less<>> waiters_;
};

}  // namespace shardbus::runtime
