// Runs entities in attached workers, through whichever protocol each worker speaks.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "runtime/backends/last_workers.hpp"
#include "runtime/backends/shard_protocol.hpp"
#include "runtime/backends/stopping_workers.hpp"
#include "runtime/backends/suspects.hpp"
#include "runtime/backends/turn_protocol.hpp"
#include "runtime/backends/wind_down.hpp"
#include "runtime/backends/worker_balancer.hpp"
#include "runtime/backends/worker_router.hpp"

namespace shardbus::runtime {

class RemoteBackend final : public Backend {
 public:
  RemoteBackend(DataContext& context, Catalog& catalog, Sessions& sessions, EntityRuntime& entities,
                ReleaseNeeds& needs, ReleaseWaits& waits, WorkProbes& probes, WindDown& wind_down)
      : context_(context),
        catalog_(catalog),
        sessions_(sessions),
        entities_(entities),
        wind_down_(wind_down),
        workers_(context, catalog, sessions, entities),
        by_turn_(context, sessions, entities, workers_),
        by_shard_(context, sessions, entities, workers_),
        router_(context, entities, workers_, needs, waits),
        stopping_(context, catalog, entities, workers_, probes) {}

  Pause check(EntityShard& shard) override;
  bool may_batch(const EntityShard& shard, std::size_t bytes) override {
    return bytes <= wire::kPayloadBytesMax && credit(*routed_, shard, bytes) == Pause::none;
  }
  Pause route(Work& work, Letter* letter) override;
  std::uint64_t routed_release(const EntityShard& shard) override {
    return routed_->profiles[shard.kind.info->index].release;
  }
  std::shared_ptr<Turn> make_turn(EntityShard& /*shard*/) override {
    return std::allocate_shared<Turn>(CachedAllocator<Turn>());
  }
  void start(const std::shared_ptr<Turn>& turn) override;
  Host& host(const Letter& letter) override { return routed_->host_of(letter); }
  std::uint64_t queue_of(const EntityShard& shard, std::string_view method) override;
  bool may_follow(Work& work, Letter& letter) override;
  void recall(const Turn& turn) override { by_turn_.abort(turn, true); }
  void cancel(Cell& cell) override;
  void abandon(Turn& turn, const std::shared_ptr<Cell>& /*cell*/, const Permit& permit) override {
    by_turn_.abandon(turn, permit);
  }
  void abort(const std::shared_ptr<Turn>& turn) override { by_turn_.abort(*turn, false); }
  bool may_be_queued(const Turn& turn) override { return by_turn_.follows_invoke(turn); }
  void forget(Cell& cell) override;
  void interrupt(EntityShard& shard, std::string_view why) override;
  void drain(EntityShard& shard) override;
  bool keeps(const EntityShard& shard) override { return workers_.lingers(shard); }
  std::uint64_t worker_of(const EntityShard& shard) override;
  bool awaits_its_worker(const EntityShard& shard) override;
  bool host_leaves(const EntityShard& shard) override;
  std::optional<Duration> port_wait(const EntityShard& shard, const Cell& cell) override;
  PortLimits port_limits(const Cell& cell) override;
  bool may_start_unread(const EntityShard& shard, Time sent_until) override;
  bool cancel_queued(const EntityShard& shard, Time since) override;
  bool keeps_objects(const EntityShard& shard) override;
  bool can_resume(const EntityShard& shard) override;
  bool prepare_host(EntityShard& shard, bool large) override;
  void detach(EntityShard& shard, Ending ending) override;

  [[nodiscard]] WorkerDirectory& workers() { return workers_; }
  [[nodiscard]] WorkerBalancer& balancer() { return balancer_; }
  [[nodiscard]] LastWorkers& last_workers() { return last_workers_; }
  [[nodiscard]] StoppingWorkers& stopping() { return stopping_; }
  [[nodiscard]] Outputs& outputs() { return entities_.outputs; }
  // For released, completed, part, part_ack and effect. False: it is malformed.
  bool on_envelope(std::uint64_t session, const wire::Envelope& envelope);
  void on_pong(std::uint64_t session);
  void on_credit() { entities_.table.unpause(Pause::no_credit); }
  // `unsent`: the frames that its socket did not take. `why`: the error text for its calls.
  void on_worker_gone(std::uint64_t session, std::vector<std::string> unsent, std::string_view why,
                      LostHost host);
  [[nodiscard]] TurnProtocol::Sender sender_of(std::uint64_t session,
                                               const wire::Message& message) const {
    return by_turn_.sender_of(session, message);
  }
  void tick();
  [[nodiscard]] Time next_deadline() const {
    return std::min({by_shard_.next_deadline(), balancer_.next_deadline(), workers_.next_deadline(),
                     stopping_.next_deadline()});
  }

 private:
  Pause credit(const Worker& worker, const EntityShard& shard, std::size_t bytes);

  DataContext& context_;
  Catalog& catalog_;
  Sessions& sessions_;
  EntityRuntime& entities_;
  WindDown& wind_down_;
  WorkerDirectory workers_;
  TurnProtocol by_turn_;
  ShardProtocol by_shard_;
  WorkerRouter router_;
  WorkerBalancer balancer_{context_, catalog_, entities_.table, workers_};
  LastWorkers last_workers_{context_, catalog_, entities_, workers_};
  StoppingWorkers stopping_;
  Suspects suspects_{entities_};
  Worker* routed_ = nullptr;  // by the last `route`, which a turn with messages directly follows
};

}  // namespace shardbus::runtime
