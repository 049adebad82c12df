// What the durable runtime needs for subscriptions. It is implemented in runtime/subscriptions.
// Threads: within a pass.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

struct DurableShard;
struct Record;

// An entity's marks and cursors.
class RecordPositions {
 public:
  virtual ~RecordPositions() = default;
  // Whether its events are being sent, so that the record has to stay in memory.
  [[nodiscard]] virtual bool is_sending() const = 0;
};

class SubscriptionPort {
 public:
  virtual ~SubscriptionPort() = default;

  // Whether the node knows every subscription that was stored before it got the shard's lease,
  // and whether an older tool has moved the shard since. If not, it ends Pause::no_store when it
  // does.
  virtual bool may_serve(DurableShard& shard) = 0;
  // Takes the position rows out of an entity's reminders. Errors: store_corrupt.
  virtual Status restore(Record& record, std::vector<store::Reminder>& reminders) = 0;

  // --- for a source ---
  // Before the revision of an entity with events grows.
  virtual void before_change(Record& record, bool erases) = 0;
  // Whether this node sends the events of that type to a receiver now.
  [[nodiscard]] virtual bool sends(const std::string& source) const = 0;
  // The next four are for a record with positions. This one is called before its revision grows
  // while its type stores states: by a state, a patch or an erase.
  virtual void before_state(Record& record, bool erases) = 0;
  // Returns how far its events may be trimmed now, and trims the rest once they are delivered.
  virtual std::uint64_t trim_limit(Record& record, std::uint64_t wanted) = 0;
  virtual void on_purged(Record& record) = 0;
  virtual void on_committed(Record& record) = 0;

  // --- for a letter with LetterTraits::event ---
  // See DurablePort for these two.
  virtual bool continues_run(Record& record, const Work& work, const Letter& letter) = 0;
  virtual bool settles(Record& record, const Letter& letter) = 0;
  virtual void on_started(Record& record, const Turn& turn) = 0;
  // For a turn that is about to be applied. False: the event before it has failed meanwhile,
  // or the database of its source has gone back in time.
  virtual bool advance_cursor(Record& record, const Letter& letter) = 0;
};

}  // namespace shardbus::runtime
