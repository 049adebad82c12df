#include "store/memory_store.hpp"
#include <atomic>

namespace shardbus::store {

// The way to the database. Scheduled steps keep it alive.
class MemoryStore::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(std::shared_ptr<MemoryDatabase> database, MemoryFaults faults)
      : database_(std::move(database)), faults_(std::move(faults)) {}

  [[nodiscard]] std::vector<Partition> partitions() const {
    const std::lock_guard lock(database_->mutex());
    return database_->partitions();
  }

  [[nodiscard]] std::uint64_t timeline() const { return timeline_; }

  void run_now(Call& call) { call.finish(run(call, fate_of(call).failure)); }

  void submit(const std::shared_ptr<Call>& call) {
    if (!faults_.schedule) return run_now(*call);
    if (!open(call)) return call->finish({Errc::store_unavailable, "the store is closed"});
    const Fate fate = fate_of(*call);
    const bool late = fate.failure == Failure::late_request;
    if (late) respond(call, fate, lost(*call));
    faults_.schedule(fate.request_delay, [self = shared_from_this(), call, fate, late] {
      const Status status = self->run(*call, fate.failure);
      if (!late) self->respond(call, fate, status);
    });
  }

  void close() {
    std::unique_lock lock(mutex_);
    closed_ = true;
    const auto calls = std::exchange(open_, {});
    lock.unlock();
    for (const auto& call : calls) call->finish(lost(*call));
  }

 private:
  static Status lost(const Call& call) {
    return {call.writes() ? Errc::unknown_outcome : Errc::store_unavailable,
            "the memory store did not answer"};
  }

  Fate fate_of(const Call& call) const { return faults_.fate ? faults_.fate(call.kind()) : Fate{}; }

  bool open(const std::shared_ptr<Call>& call) {
    const std::lock_guard lock(mutex_);
    if (!closed_) open_.push_back(call);
    return !closed_;
  }

  Status run(Call& call, Failure failure) {
    if (failure == Failure::refused) return {Errc::store_unavailable, "the memory store is down"};
    if (failure == Failure::lost_request) return lost(call);
    const std::lock_guard lock(database_->mutex());
    timeline_ = database_->timeline();
    const Status status = call.run(*database_);
    return failure == Failure::none ? status : lost(call);
  }

  void respond(const std::shared_ptr<Call>& call, const Fate& fate, const Status& status) {
    faults_.schedule(fate.response_delay, [self = shared_from_this(), call, status] {
      std::unique_lock lock(self->mutex_);
      if (std::erase(self->open_, call) == 0) return;
      lock.unlock();
      call->finish(status);
    });
  }

  std::shared_ptr<MemoryDatabase> database_;
  MemoryFaults faults_;
  std::mutex mutex_;
  std::vector<std::shared_ptr<Call>> open_;
  bool closed_ = false;
  std::atomic<std::uint64_t> timeline_{0};  // at the last call
};

MemoryStore::MemoryStore(std::shared_ptr<MemoryDatabase> database, MemoryFaults faults)
    : identity_(database->identity()),
      link_(std::make_shared<Link>(std::move(database), std::move(faults))) {}

MemoryStore::~MemoryStore() {
  link_->close();
}

Description MemoryStore::describe() const {
  return {"memory", "memory", identity_, kSchemaVersion, true, {}, link_->partitions(), true, true};
}

Timeline MemoryStore::timeline() const {
  return {database_hash(identity_), link_->timeline()};
}

std::shared_ptr<RememberStore> MemoryStore::remember_store() {
  return remember_through(
      [link = link_](const std::shared_ptr<Call>& call) { link->run_now(*call); });
}

void MemoryStore::submit(std::shared_ptr<Call> call) {
  link_->submit(call);
}

}  // namespace shardbus::store
