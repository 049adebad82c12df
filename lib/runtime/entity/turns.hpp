// Opens turns, and applies what backends report about them.
#pragma once

#include <memory>
#include <string_view>

#include "runtime/entity/activations.hpp"
#include "runtime/entity/move_faults.hpp"
#include "runtime/entity/operations.hpp"
#include "runtime/entity/tracer.hpp"
#include "runtime/entity/traffic_meter.hpp"

namespace shardbus::runtime {

class Turns {
 public:
  struct Parts {
    EntityTable& table;
    Activations& activations;
    Operations& operations;
    MoveFaults& faults;
    TrafficMeter& traffic;
    Tracer& tracer;
  };
  Turns(DataContext& context, AskTable& asks, Parts parts);

  // The caller passes it to Backend::start.
  std::shared_ptr<Turn> open(Work& work, Turn::Kind kind, Letters letters);
  // The caller keeps `turn` alive. Its cell may be gone afterwards.
  void complete(Turn& turn, TurnOutcome outcome, std::string_view error = {});
  // Closes all turns of an entity whose shard cannot wait; their messages end in unknown_outcome.
  void abandon(Work& work, const std::shared_ptr<Cell>& cell, std::string_view why);

  // These end a message that has not run.
  void refuse(std::unique_ptr<Letter> letter, Errc code, std::string_view text);
  enum class Which : std::uint8_t { asks, all };
  void refuse_queued(Work& work, Which which, Errc code, std::string_view text);
  void drop_expired(std::unique_ptr<Letter> letter);
  void answer_control(EntityShard& shard, std::unique_ptr<Letter> letter, bool changed);

 private:
  void close(Work& work, Turn& turn);
  void start_clock(Turn& turn);
  void ran(Work& work, Turn& turn, bool failed, std::string_view error);
  void deactivated(Work& work, Turn& turn, bool failed, std::string_view error);
  void loaded(Work& work, TurnOutcome outcome, std::string_view error);
  void did_not_run(Work& work, Turn& turn, TurnOutcome outcome, std::string_view error);
  std::string activation_failed(Work& work, Turn& turn, std::string_view error);

  DataContext& context_;
  AskTable& asks_;
  EntityTable& table_;
  Activations& activations_;
  Operations& operations_;
  MoveFaults& faults_;
  TrafficMeter& traffic_;
  Tracer& tracer_;
  std::uint64_t numbers_;
};

}  // namespace shardbus::runtime
