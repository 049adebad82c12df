// The durable entities of one node: connects the parts of this folder to the entity runtime.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "runtime/durable/committer.hpp"
#include "runtime/durable/due_scan.hpp"
#include "runtime/durable/durable_gate.hpp"
#include "runtime/durable/turn_recorder.hpp"

namespace shardbus::runtime {

class DurableRuntime final : public DurablePort {
 public:
  struct Surroundings {
    EntityRuntime& entities;
    const Catalog& catalog;
    Links& links;
    AskTable& asks;
    std::weak_ptr<NodeMessenger> node;
    Outbox::Ask ask;
  };
  explicit DurableRuntime(Surroundings node);
  ~DurableRuntime() override { link_.completions()->close(); }
  DurableRuntime(const DurableRuntime&) = delete;
  DurableRuntime& operator=(const DurableRuntime&) = delete;

  // Before and after the handlers of a pass.
  void receive();
  void send();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] Leases& leases() { return leases_; }
  [[nodiscard]] const DurableTable& table() const { return table_; }

  // The node has left. It finishes the queued messages, and then releases its leases.
  void close() { closing_ = true; }
  [[nodiscard]] bool closed() const { return closed_; }
  // The node stops at once.
  void abandon(std::string_view why);

  void set_owned(EntityShard& shard, bool owned) override;
  bool vacate(EntityShard& shard) override;
  std::shared_ptr<Messenger> messenger(EntityShard& shard) override;
  void after_commit(EntityShard& shard, UniqueFunction<void(bool)> then) override;
  void save_before(EntityShard& shard, const ActivationName& holder, Changes::Reply late) override;
  Pause check(EntityShard& shard) override;
  Obstacle obstacle(EntityShard& shard) override;
  bool prepare(Work& work, const Letter* letter) override {
    return loader_.prepare(record_of(work), work, letter);
  }
  bool is_settled(Work& work, const Letter& letter) override {
    return calls_.is_settled(record_of(work), letter);
  }
  bool begin(Work& work, Letter& letter) override { return calls_.begin(record_of(work), letter); }
  void open(Turn& turn) override;
  TurnOutcome complete(Turn& turn, TurnOutcome outcome, std::string_view error) override;
  void abandon(Turn& turn, std::string_view why) override;
  void on_removed(EntityShard& shard, std::string_view id) override;

 private:
  Record& record_of(const Work& work) {
    return DurableTable::record(table_.shard(*work.shard), work.cell->id());
  }
  [[nodiscard]] Loader::Parts read_parts() {
    return {entities_, link_, table_, leases_, outbox_, reminders_};
  }
  void add_databases();
  void release_when_idle();

  // Each part uses only those above it.
  DataContext& context_;
  EntityRuntime& entities_;
  StoreLink link_;
  DurableTable table_;
  Calls calls_;
  Outbox outbox_;
  Reminders reminders_;
  Leases leases_;
  Loader loader_;
  std::deque<DueScan> scans_;         // by database
  std::deque<Committer> committers_;  // likewise
  TurnRecorder recorder_;
  DurableGate::WaitingBytes waiting_bytes_ = std::make_shared<std::atomic<std::size_t>>(0);
  bool closing_ = false;
  bool closed_ = false;
  bool abandoned_ = false;
};

}  // namespace shardbus::runtime
