// Opens turns, and applies what backends report about them.
#pragma once

#include <memory>
#include <string_view>

#include "runtime/entity/activations.hpp"
#include "runtime/entity/load_shedder.hpp"
#include "runtime/entity/move_faults.hpp"
#include "runtime/entity/tracer.hpp"
#include "runtime/entity/traffic_meter.hpp"

namespace shardbus::runtime {

class Turns {
 public:
  struct Parts {
    EntityTable& table;
    Activations& activations;
    Calls& calls;
    Outputs& outputs;
    MoveFaults& faults;
    TrafficMeter& traffic;
    Tracer& tracer;
    Dispatcher& dispatcher;
    LoadShedder& shedder;
  };
  Turns(DataContext& context, Parts parts) : context_(context), parts_(parts) {}

  // The caller passes it to Backend::start.
  std::shared_ptr<Turn> open(Work& work, Turn::Kind kind, Letters letters);
  // The caller keeps `turn` alive. Its cell may be gone afterwards.
  void submit(Turn& turn, TurnResult& result);
  void complete(Turn& turn, TurnOutcome outcome, std::string_view error = {}) {
    TurnResult result{outcome, std::string(error)};
    submit(turn, result);
  }
  // Closes all turns of an entity whose shard cannot wait; their messages end in unknown_outcome.
  void abandon(Work& work, const std::shared_ptr<Cell>& cell, std::string_view why, LostHost host);

  // These end a message that has not run.
  void refuse(std::unique_ptr<Letter> letter, const ReplyView& error);
  void refuse(std::unique_ptr<Letter> letter, Errc code, std::string_view text) {
    refuse(std::move(letter), {code, text, {}});
  }
  enum class Which : std::uint8_t { asks, all };
  void refuse_queued(Work& work, Which which, Errc code, std::string_view text);
  void drop_expired(std::unique_ptr<Letter> letter);
  void answer_control(EntityShard& shard, std::unique_ptr<Letter> letter, bool changed);

 private:
  void close(Work& work, Turn& turn);
  void refuse_copies(Work& work, const Letter& suspect, WorkerTag lost);
  void fail(const Letter& letter, const ReplyView& error);
  // For a letter that may be a timer's tick: the first after its turn, the second without one.
  void finish_tick(const Letter& letter);
  void drop_tick(const Letter& letter);
  void end_sharers(Turn& turn);
  void end_outbox_call(const EntityShard& shard, const CallPtr& call);
  void measure(Work& work, Turn& turn);
  void start_clock(Turn& turn);
  void note_for_test(Turn& turn, TurnResult& result);
  void ran(Work& work, Turn& turn, TurnResult& result);
  void deactivated(Work& work, Turn& turn, TurnResult& result);
  void loaded(Work& work, TurnOutcome outcome, std::string_view error);
  void did_not_run(Work& work, Turn& turn, TurnOutcome outcome, std::string_view error);
  std::string activation_failed(Work& work, Turn& turn, std::string_view error);

  DataContext& context_;
  Parts parts_;
  // A hash, so that call chains can compare across nodes.
  std::uint64_t numbers_ = context_.self().value / 2;
};

}  // namespace shardbus::runtime
