// Turns each call of Store into a `Call`, which a subclass runs on a Session.
#pragma once

#include "store/session.hpp"

namespace shardbus::store {

enum class CallKind : std::uint8_t {
  acquire,
  renew,
  commit,
  check,  // a commit without changes
  load,
  find_operations,
  find_due,
  inspect,  // events, dead_letters, summarize
  remove_dead_letters,
  load_remembered,
  remember,
  prune,
  repartition,  // and raise_epoch_floor
  scan,
};

class Call {
 public:
  Call(CallKind kind, std::size_t bytes) : kind_(kind), bytes_(bytes) {}
  virtual ~Call() = default;

  [[nodiscard]] CallKind kind() const { return kind_; }
  // The approximate size of the request.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool writes() const;

  // Keeps the result for `finish`.
  Status run(Session& session);
  // Gives the caller the result, or `status` if that is an error. Call it once. With an error, it
  // may overlap `run`.
  virtual void finish(Status status) = 0;

 private:
  virtual void execute(Session& session) = 0;

  CallKind kind_;
  std::size_t bytes_;
};

using SubmitCall = std::function<void(std::shared_ptr<Call>)>;

// A RememberStore that waits for the calls it submits.
std::shared_ptr<RememberStore> remember_through(SubmitCall submit);

class SessionStore : public Store,
                     public DeadLetterRemover,
                     public EntityScrubber,
                     public EpochFloor,
                     public FamilyMapStore,
                     public IndexStore,
                     public JournalReader,
                     public BacklogReader {
 public:
  void acquire(Owner owner, milliseconds duration, std::vector<LeaseRequest> requests,
               Done<Timed<Lease>> done) override;
  void renew(milliseconds duration, std::vector<Fence> fences, Done<Timed<Outcome>> done) override;
  void raise_epoch_floor(std::string type, std::uint64_t at_least,
                         Done<std::uint64_t> done) override;
  void read_custody(Done<Custody> done) override;
  void read_lapse(std::string type, Done<std::uint64_t> done) override;
  void commit(std::shared_ptr<const Commit> commit, Done<std::vector<Outcome>> done) override;
  void load(std::vector<EntityKey> keys, Done<std::vector<StoredEntity>> done) override;
  void find_operations(std::vector<OperationKey> keys,
                       Done<std::vector<std::optional<Operation>>> done) override;
  void find_due(DueQuery query, Done<std::vector<std::string>> done) override;
  void events(EntityKey key, std::uint64_t after_revision, std::uint32_t limit,
              Done<std::vector<Event>> done) override;
  void read_journals(std::vector<JournalRange> ranges,
                     Done<std::vector<JournalSlice>> done) override;
  void commit_with_time(std::shared_ptr<const Commit> commit, TimeWanted wanted,
                        Done<Timed<Outcome>> done) override;
  void read_backlog(BacklogQuery query, Done<std::vector<BacklogRow>> done) override;
  void dead_letters(std::uint64_t after_number, std::uint32_t limit,
                    Done<std::vector<DeadLetter>> done) override;
  void remove_dead_letters(std::uint64_t to_number, Done<std::uint64_t> done) override;
  void scrub(Scrub what, Done<Scrubbed> done) override;
  void remove_listed_dead_letters(std::vector<std::uint64_t> numbers,
                                  Done<std::uint64_t> done) override;
  void summarize(Done<std::vector<TypeSummary>> done) override;
  void repartition(Partition next, std::vector<std::uint32_t> shards, Done<Outcome> done) override;
  void newest_partition(std::string type, std::string layout, Done<Partition> done) override;
  void family_partitions(std::vector<Family> families, Done<std::vector<Partition>> done) override;
  void replace_partition(Partition old, Partition next, std::vector<std::uint32_t> shards,
                         Done<Outcome> done) override;
  void scan(Scan range, Done<ScanPage> done) override;
  void keep_indexes(const std::shared_ptr<const IndexesByType>& /*wanted*/) override {}
  void read_index(IndexRead read, Done<IndexEntries> done) override;

  virtual void submit(std::shared_ptr<Call> call) = 0;
  // Changes the size of the connection pool, if there is one, without disturbing any call.
  virtual void resize(std::uint32_t /*connections*/) {}
};

}  // namespace shardbus::store
