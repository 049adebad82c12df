// Adds a finished turn to the next commit as one unit, or rolls its entity back.
#pragma once

#include <optional>

#include "runtime/durable/calls.hpp"
#include "runtime/durable/reminders.hpp"
#include "runtime/entity/activations.hpp"

namespace shardbus::runtime {

class TurnRecorder {
 public:
  struct Parts {
    Activations& activations;
    AskTable& asks;
    DurableTable& table;
    Calls& calls;
    Outbox& outbox;
    Reminders& reminders;
  };
  TurnRecorder(DataContext& context, Parts parts) : context_(context), parts_(parts) {}

  // For a turn whose code has run. See DurablePort::complete.
  TurnOutcome record(Record& record, Turn& turn, TurnOutcome outcome, std::string_view error);
  // For one that does not count as run. Returns `outcome`.
  TurnOutcome withdraw(Turn& turn, TurnOutcome outcome);

 private:
  void take_own_replies(Turn& turn);
  [[nodiscard]] std::optional<OwnedReply> objection(const Record& record, const Turn& turn) const;
  void roll_back(Record& record, Turn& turn, const OwnedReply& error, bool threw);
  void apply(Record& record, Turn& turn);
  void set_timers(Turn& turn);
  void write_entity(Record& record, Changes& changes);
  void hold_replies(Record& record, Turn& turn);

  DataContext& context_;
  Parts parts_;
};

}  // namespace shardbus::runtime
