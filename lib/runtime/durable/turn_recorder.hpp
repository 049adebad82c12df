// Adds a finished turn to the next commit as one unit, or rolls its entity back.
#pragma once

#include <optional>

#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/followers.hpp"
#include "runtime/durable/index_keeper.hpp"
#include "runtime/durable/loader.hpp"
#include "runtime/durable/reminders.hpp"
#include "runtime/entity/activations.hpp"

namespace shardbus::runtime {

class TurnRecorder {
 public:
  struct Parts {
    Activations& activations;
    Outputs& outputs;
    DurableTable& table;
    Calls& calls;
    Outbox& outbox;
    Reminders& reminders;
    Loader& loader;
    IndexKeeper& indexes;
    Followers& followers;
  };
  TurnRecorder(DataContext& context, Parts parts) : context_(context), parts_(parts) {}

  // See DurablePort::commit.
  void record(Record& record, Turn& turn, TurnResult& result);
  // As if a handler had erased the entity. Nothing that its object still does is stored.
  void erase(Record& record);
  // See DurablePort::on_activate_request.
  void on_activate_request(Record& record, Cell& cell, const Letter& request);

 private:
  void take_own_replies(Turn& turn, Changes& changes);
  [[nodiscard]] std::optional<OwnedReply> objection(Record& record, const Turn& turn,
                                                    TurnResult& result) const;
  void roll_back(Record& record, Turn& turn, TurnResult& result, const OwnedReply& error);
  void replace_object(Record& record, Turn& turn);
  void update_draft(Record& record, Turn& turn, Changes& changes);
  void commit_draft(Record& record, Cell& cell);
  void write(Record& record, Changes& changes, bool from_hook);
  void apply(Record& record, Turn& turn, Changes& changes);
  void apply_event(Record& record, Turn& turn, TurnResult& result);
  void write_entity(Record& record, Changes& changes);
  void fold_patches(Record& record, StopReason reason);
  void write_view(Record& record, Changes& changes);
  void finish_tick(Record& record, const Letter& letter, Call& call);
  void hold_replies(Record& record, Turn& turn, Changes& changes);

  DataContext& context_;
  Parts parts_;
};

}  // namespace shardbus::runtime
