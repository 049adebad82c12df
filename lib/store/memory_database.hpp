// The data of the memory store, and the plainest statement of the rules that every store follows.
#pragma once

#include <deque>
#include <map>
#include <mutex>
#include <set>

#include "store/session.hpp"

namespace shardbus::store {

struct MemoryLease {
  Owner holder;
  std::uint64_t epoch = 0;
  std::int64_t expires_ms = 0;  // valid before this time; 0: released
  bool pinned = false;
};

// A row with the shard and layout under which it was written.
template <class Row>
struct Placed {
  Row row;
  std::uint32_t shard = 0;
  std::string layout;
};

struct MemoryOperation {
  Operation row;
  std::int64_t expires_ms = 0;
};

struct MemoryEntity {
  std::uint64_t revision = 0;
  std::uint64_t epoch = 0;
  State state;
  std::map<std::uint64_t, Event> events;
  std::map<std::string, MemoryOperation> operations;
  std::map<std::uint64_t, Placed<OutboxMessage>> outbox;
  std::map<std::string, Placed<Reminder>> reminders;
  std::string view;
};

struct MemoryType {
  std::string layout;
  std::map<std::uint32_t, MemoryLease> leases;
  std::map<std::pair<std::string, std::uint32_t>, Partition> partitions;  // by layout and root
  std::map<std::string, MemoryEntity> entities;
  std::set<std::string> scheduled;  // the entities with an outbox message or a reminder
  std::map<std::uint32_t, std::set<std::string>> remembered;
};

// Deterministic, given its clock. Threads: hold `mutex()` for every call.
class MemoryDatabase : public Session {
 public:
  using Clock = std::function<std::int64_t()>;  // milliseconds, never negative

  explicit MemoryDatabase(Clock clock, milliseconds operation_retention = std::chrono::hours(24),
                          std::string identity = "memory")
      : clock_(std::move(clock)), retention_(operation_retention), identity_(std::move(identity)) {}

  std::mutex& mutex() { return mutex_; }
  std::map<std::string, MemoryType>& types() { return types_; }
  [[nodiscard]] const std::string& identity() const { return identity_; }
  [[nodiscard]] std::uint64_t timeline() const { return timeline_; }
  // Copies the data, like a standby that stops following. The result promotes that copy.
  std::function<void()> detach_standby();
  // The newest of each type and layout.
  [[nodiscard]] std::vector<Partition> partitions() const;

  Store::Timed<Lease> acquire(const Owner& owner, milliseconds duration,
                              const std::vector<LeaseRequest>& requests) override;
  Store::Timed<Outcome> renew(milliseconds duration, const std::vector<Fence>& fences) override;
  std::uint64_t raise_epoch_floor(const std::string& name, std::uint64_t at_least) override;
  std::vector<Outcome> commit(const Commit& commit) override;
  std::int64_t commit_time(const Commit& commit, const std::vector<Outcome>& outcomes,
                           TimeWanted wanted) override;
  Outcome repartition(const Partition& next, const std::vector<std::uint32_t>& shards) override;
  Partition newest_partition(const std::string& name, const std::string& layout) override;
  std::vector<Partition> family_partitions(const std::vector<Family>& families) override;
  Outcome replace_partition(const Partition& old, const Partition& next,
                            const std::vector<std::uint32_t>& shards) override;
  std::vector<StoredEntity> load(const std::vector<EntityKey>& keys) override;
  std::vector<std::optional<Operation>> find_operations(
      const std::vector<OperationKey>& keys) override;
  std::vector<std::string> find_due(const DueQuery& query) override;
  std::vector<Event> events(const EntityKey& key, std::uint64_t after_revision,
                            std::uint32_t limit) override;
  std::vector<DeadLetter> dead_letters(std::uint64_t after_number, std::uint32_t limit) override;
  std::uint64_t remove_dead_letters(std::uint64_t to_number) override;
  std::vector<JournalSlice> journals(const std::vector<JournalRange>& ranges) override;
  std::vector<BacklogRow> backlog(const BacklogQuery& query) override;
  Scrubbed scrub(const Scrub& what) override;
  std::uint64_t remove_listed_dead_letters(const std::vector<std::uint64_t>& numbers) override;
  std::vector<TypeSummary> summarize() override;
  ScanPage scan(const Scan& range) override;
  std::vector<RememberedId> remembered(const std::string& type, std::uint32_t shard,
                                       std::uint32_t shard_count) override;
  void remember(const std::vector<RememberChange>& changes) override;
  bool prune() override;

 protected:
  // Tests override these to break a rule, or to observe every write.
  [[nodiscard]] virtual bool holds(const Fence& fence) const;
  virtual void apply(const Fence& fence, const EntityWrite& write, std::int64_t now);

 private:
  struct LastCommit {
    std::uint64_t number = 0;
    std::int64_t time_ms = 0;
    std::vector<Outcome> outcomes;
  };

  [[nodiscard]] JournalSlice journal(const JournalRange& range) const;
  Outcome commit_shard(const ShardCommit& shard, std::int64_t now);
  // Empty ones for what does not exist.
  [[nodiscard]] const MemoryType& type_of(const std::string& name) const;
  [[nodiscard]] const MemoryEntity& entity_of(const std::string& type, const std::string& id) const;

  Clock clock_;
  milliseconds retention_;
  std::string identity_;
  std::mutex mutex_;
  std::map<std::string, MemoryType> types_;
  std::map<std::uint64_t, LastCommit> writers_;
  std::multimap<std::int64_t, OperationKey> expiries_;
  std::vector<DeadLetter> dead_letters_;
  std::uint64_t last_dead_letter_ = 0;
  std::uint64_t timeline_ = 1;
  std::uint64_t epoch_floor_ = 0;
};

}  // namespace shardbus::store
