// The durable entities of one node: connects the parts of this folder to the entity runtime.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "runtime/durable/committer.hpp"
#include "runtime/durable/due_scan.hpp"
#include "runtime/durable/purges.hpp"
#include "runtime/durable/store_watch.hpp"
#include "runtime/durable/turn_recorder.hpp"

namespace shardbus::runtime {

class DurableRuntime final : public DurablePort {
 public:
  DurableRuntime(EntityRuntime& entities, Catalog& catalog, Links& links, Outbox::Ask ask);
  ~DurableRuntime() override { link_.completions()->close(); }
  DurableRuntime(const DurableRuntime&) = delete;
  DurableRuntime& operator=(const DurableRuntime&) = delete;

  // Before and after the handlers of a pass.
  void receive();
  void send();
  [[nodiscard]] Time next_deadline() const;
  // For a testing node, whose store answers at once. Call them after `send`.
  [[nodiscard]] bool is_busy() const {
    return outbox_.is_busy() || next_deadline() <= context_.now;
  }
  [[nodiscard]] Time next_due() const {
    return std::min(reminders_.next_due(), outbox_.next_due());
  }
  bool settle_outbox() { return outbox_.settle(); }
  // See give_up_queued. False: there was nothing to take, and `to` has not been answered.
  bool give_up_waiting(const std::string& type, const ReplyAddress& to);
  [[nodiscard]] const Outbox& outbox() const { return outbox_; }
  [[nodiscard]] Leases& leases() { return leases_; }
  [[nodiscard]] const DurableTable& table() const { return table_; }
  [[nodiscard]] Loader& loader() { return loader_; }
  [[nodiscard]] Loader::Parts read_parts() {
    return {entities_, link_, table_, leases_, outbox_, reminders_};
  }

  // The node has left. It finishes the queued messages, and then releases its leases.
  void close() { closing_ = true; }
  [[nodiscard]] bool closed() const { return closed_; }
  // The node stops at once.
  void abandon(std::string_view why);

  void set_owned(EntityShard& shard, bool owned) override;
  bool vacate(EntityShard& shard) override;
  void save_before(EntityShard& shard, const ActivationName& holder, Changes::Reply late) override;
  void after_save(EntityShard& shard, const ActivationName& sender, Send send) override;
  Pause check(EntityShard& shard) override;
  Obstacle obstacle(EntityShard& shard) override;
  bool prepare(Work& work, const Letter* letter) override {
    Record& record = record_of(work);
    return loader_.prepare(record, work, letter) && refusals_.admit(record, work, letter);
  }
  bool has_open_write(const Work& work) override {
    return record_of(work).write != Record::kNoWrite;
  }
  bool is_isolated(const Work& work) override { return record_of(work).isolated; }
  bool is_stored(const Work& work) override { return record_of(work).is_stored(); }
  std::uint32_t stored_version(const Work& work) override { return record_of(work).version; }
  const std::map<std::uint64_t, release::Lack>& lacks(const Work& work) override;
  CallHistory& history(Work& work) override { return table_.history(record_of(work)); }
  void open(Turn& turn) override;
  void commit(Turn& turn, TurnResult& result) override;
  void on_activate_request(Work& work, const Letter& request) override {
    recorder_.on_activate_request(record_of(work), *work.cell, request);
  }
  Status purge(Work& work, const ReplyAddress& caller) override {
    return purges_.start(record_of(work), caller);
  }
  Status read_events(EntityShard& shard, const wire::Message& ask) override {
    if (closing_ || abandoned_) return {Errc::not_ready, "the node stops"};
    (void)check(shard);  // asks for the lease
    return followers_.on_ask(table_.shard(shard), ask);
  }
  bool continues_run(const Work& work, const Letter& letter) override {
    return table_.subscriptions().continues_run(record_of(work), work, letter);
  }
  bool settles(const Work& work, const Letter& letter) override {
    return table_.subscriptions().settles(record_of(work), letter);
  }
  void store_dead_letter(Work& work, store::OutboxMessage notice) override;
  void on_removed(EntityShard& shard, std::string_view id) override;

 private:
  Record& record_of(const Work& work) {
    return DurableTable::record(table_.shard(*work.shard), work.cell->id());
  }
  bool check_releases(DurableShard& shard);
  void release_sends(EntityShard& shard, std::string_view id, bool saved);
  void add_databases();
  void release_when_idle();

  // Each part uses only those above it.
  DataContext& context_;
  EntityRuntime& entities_;
  Catalog& catalog_;
  StoreLink link_;
  DurableTable table_;
  Outbox outbox_;
  Reminders reminders_;
  Leases leases_;
  RecentEvents recent_{context_.config.buffered_bytes / 4};
  Loader loader_;
  Followers followers_;
  StoreWatch watch_;
  IndexKeeper indexes_;
  RefusedWrites refusals_;
  std::deque<DueScan> scans_;         // by database
  std::deque<Committer> committers_;  // by database and lane
  TurnRecorder recorder_;
  Purges purges_;
  bool closing_ = false;
  bool closed_ = false;
  bool abandoned_ = false;
};

}  // namespace shardbus::runtime
