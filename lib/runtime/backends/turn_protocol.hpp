// The node's side of lib/wire/LIFECYCLE.md: turns for workers that have the feature.
#pragma once

#include <memory>
#include <unordered_map>
#include <vector>

#include "runtime/backends/answer_fences.hpp"
#include "runtime/backends/worker_parts.hpp"
#include "wire/durable_codec.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/transfer_codec.hpp"

namespace shardbus::runtime {

class TurnProtocol {
 public:
  TurnProtocol(DataContext& context, Sessions& sessions, EntityRuntime& entities,
               WorkerDirectory& workers)
      : context_(context),
        sessions_(sessions),
        entities_(entities),
        workers_(workers),
        parts_(context, sessions) {}

  // An activation in another worker than the dormant object's falls back to that if it fails.
  void start(Worker& worker, const std::shared_ptr<Turn>& turn);
  void cancel(const Cell& cell, bool discard);
  void forget(const Cell& cell);
  void abort(const Turn& turn, bool recall);
  [[nodiscard]] bool follows_invoke(const Turn& turn);
  void abandon(const Turn& turn, const Permit& permit);
  [[nodiscard]] std::size_t in_flight() const { return sent_.size(); }
  [[nodiscard]] AnswerFences& answer_fences() { return answer_fences_; }

  void on_completed(Worker& worker, const wire::Completed& completed);
  void on_part(std::uint64_t session, const wire::Part& part);
  void on_part_ack(std::uint64_t session, const wire::PartAck& ack);
  void on_effect(std::uint64_t session, wire::EffectRequest request);
  // The activation that a worker's message comes from, as far as it is known.
  struct Sender {
    EntityShard* shard = nullptr;
    Cell* cell = nullptr;    // null with a shard: it has ended, and its last commit is open
    bool discarded = false;  // while its handler ran, or with changes that were not committed
    OutputSource source{};   // if it has ended
  };
  [[nodiscard]] Sender sender_of(std::uint64_t session, const wire::Message& message) const;
  void on_worker_gone(std::uint64_t session);

 private:
  struct Sent {
    std::shared_ptr<Turn> turn;  // null once abandoned
    std::uint64_t session = 0;
    std::uint64_t activation = 0;
    std::string parts{};  // of its report
    Permit permit{};
  };

  void invoke(const Worker& worker, const wire::TurnHead& head, Turn& turn);
  void activate(const Worker& worker, const wire::TurnHead& head, Turn& turn);
  // These three return why the turn fails, or nothing.
  static std::string read_changes(Sent& sent, std::string_view data, Changes& changes);
  std::string check_outbox(const Sent& sent, const Changes& changes);
  std::string read_state(Sent& sent, std::optional<std::string_view> data, TurnResult& result);
  bool notes_misfit(const Turn& turn);
  void note_deferred(const Turn& turn);
  void discard(const WorkerActivation& activation);
  bool falls_back(const Sent& sent, const TurnResult& result);
  void complete(Worker& worker, Sent& sent, const wire::Completed::Entry& report);
  void unfence(std::uint64_t activation);
  void note_discarded(std::uint64_t activation);
  void await_last_commit(Worker& worker, std::uint64_t activation, Sender ended);

  DataContext& context_;
  Sessions& sessions_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  WorkerParts parts_;
  AnswerFences answer_fences_{sessions_, entities_.calls};
  WorkerActivations& activations_ = workers_.activations();
  std::unordered_map<std::uint64_t, Sent, std::hash<std::uint64_t>, std::equal_to<>,
                     CachedAllocator<std::pair<const std::uint64_t, Sent>>>
      sent_;                                               // by turn
  std::unordered_map<std::uint64_t, std::size_t> fenced_;  // abandoned turns, by activation
  std::set<std::uint64_t> discarded_;                      // the latest durable activations
  std::map<std::uint64_t, Sender> committing_;             // activations that have ended
  std::map<std::uint64_t, std::uint64_t> first_invokes_;   // by session, as of `surveyed_`
  Time surveyed_{};
  wire::Invoke invoke_;  // these two are reused
  std::string envelope_;
};

}  // namespace shardbus::runtime
