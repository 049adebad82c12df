#include "store/session_store.hpp"

#include <future>

#include "wire/enqueue_codec.hpp"

namespace shardbus::store {
namespace {

constexpr std::size_t kRequestRowBytes = 256;

template <class T, class Work>
class TypedCall final : public Call {
 public:
  TypedCall(CallKind kind, std::size_t bytes, Store::Done<T> done, Work work)
      : Call(kind, bytes), done_(std::move(done)), work_(std::move(work)) {}

  void finish(Status status) override {
    // What `done` holds is released now, even if the call is still running.
    auto done = std::move(done_);
    done(status.ok() ? Result<T>(std::move(result_)) : Result<T>(std::move(status)));
  }

 private:
  void execute(Session& session) override { result_ = work_(session); }

  Store::Done<T> done_;
  Work work_;
  T result_{};
};

template <class T, class Work>
std::shared_ptr<Call> make_call(CallKind kind, std::size_t bytes, Store::Done<T> done, Work work) {
  std::unique_ptr<Call> call =
      std::make_unique<TypedCall<T, Work>>(kind, bytes, std::move(done), std::move(work));
  return call;
}

std::size_t request_bytes(const Commit& commit) {
  std::size_t bytes = commit.shards.size() * kRequestRowBytes;
  const auto add = [&bytes](const std::string& data) { bytes += kRequestRowBytes + data.size(); };
  for (const ShardCommit& shard : commit.shards) {
    for (const EntityWrite& write : shard.writes) {
      add(write.id);
      if (write.state && write.state->data) add(*write.state->data);
      if (write.view) add(*write.view);
      for (const Event& event : write.events) add(event.data);
      for (const Operation& operation : write.operations) add(operation.reply);
      for (const OutboxMessage& message : write.outbox) add(message.payload);
      for (const Reminder& reminder : write.reminders) add(reminder.payload);
      for (const DeadLetter& letter : write.dead_letters) add(letter.message.payload);
    }
  }
  return bytes;
}

Status check_repartition(const Partition& next, const std::vector<std::uint32_t>& shards) {
  if (next.version == 0 || next.version > INT64_MAX) {
    return {Errc::invalid_argument,
            "the map's version is " + std::to_string(next.version) + "; use 1 to 2^63 - 1"};
  }
  const std::string root = std::to_string(next.root);
  if (next.root >= kFamilyStride) {
    return {Errc::invalid_argument, "the map's root is " + root + "; use 0 to 65535"};
  }
  for (const std::uint32_t shard : shards) {
    if (root_of(shard) == next.root) continue;
    return {Errc::invalid_argument, "shard " + std::to_string(shard) + " is not in the family of " +
                                        root + "; change one family at a time"};
  }
  return {};
}

class SubmittingRememberStore final : public RememberStore {
 public:
  using Ids = std::vector<RememberedId>;

  explicit SubmittingRememberStore(SubmitCall submit) : submit_(std::move(submit)) {}

  Result<Ids> load(const std::string& type, std::uint32_t shard,
                   std::uint32_t shard_count) override {
    if (shard_count == 0) return Status(Errc::invalid_argument, "shard_count is 0; use 1 or more");
    if (shard >= shard_count) return Ids{};
    return wait(CallKind::load_remembered, 1,
                [=](Session& session) { return session.remembered(type, shard, shard_count); });
  }

  Status write(const std::vector<RememberChange>& changes) override {
    const auto result = wait(CallKind::remember, changes.size(), [changes](Session& session) {
      session.remember(changes);
      return Ids{};
    });
    return result ? Status() : result.error();
  }

 private:
  Result<Ids> wait(CallKind kind, std::size_t rows, UniqueFunction<Ids(Session&)> work) {
    std::promise<Result<Ids>> promise;
    auto future = promise.get_future();
    auto done = [kept = std::move(promise)](Result<Ids> ids) mutable {
      kept.set_value(std::move(ids));
    };
    submit_(make_call<Ids>(kind, rows * kRequestRowBytes, std::move(done), std::move(work)));
    return future.get();
  }

  SubmitCall submit_;
};

}  // namespace

bool Call::writes() const {
  return kind_ == CallKind::acquire || kind_ == CallKind::renew || kind_ == CallKind::commit ||
         kind_ == CallKind::remove_dead_letters || kind_ == CallKind::remember ||
         kind_ == CallKind::repartition;
}

Status Call::run(Session& session) {
  try {
    execute(session);
    return {};
  } catch (const ResultError& error) {
    if (writes() || error.status().code() != Errc::unknown_outcome) return error.status();
    return {Errc::store_unavailable, error.status().text()};
  } catch (const std::exception& error) {
    return {writes() ? Errc::unknown_outcome : Errc::store_unavailable, error.what()};
  }
}

std::shared_ptr<RememberStore> remember_through(SubmitCall submit) {
  return std::make_shared<SubmittingRememberStore>(std::move(submit));
}

void SessionStore::acquire(Owner owner, milliseconds duration, std::vector<LeaseRequest> requests,
                           Done<Timed<Lease>> done) {
  const std::size_t bytes = requests.size() * kRequestRowBytes;
  submit(make_call(CallKind::acquire, bytes, std::move(done),
                   [by = std::move(owner), duration, all = std::move(requests)](Session& session) {
                     return session.acquire(by, duration, all);
                   }));
}

void SessionStore::renew(milliseconds duration, std::vector<Fence> fences,
                         Done<Timed<Outcome>> done) {
  const std::size_t bytes = fences.size() * kRequestRowBytes;
  submit(make_call(CallKind::renew, bytes, std::move(done),
                   [duration, all = std::move(fences)](Session& session) {
                     return session.renew(duration, all);
                   }));
}

void SessionStore::raise_epoch_floor(std::string type, std::uint64_t at_least,
                                     Done<std::uint64_t> done) {
  submit(make_call(CallKind::repartition, kRequestRowBytes, std::move(done),
                   [name = std::move(type), at_least](Session& session) {
                     return session.raise_epoch_floor(name, at_least);
                   }));
}

void SessionStore::read_custody(Done<Custody> done) {
  submit(make_call(CallKind::load, kRequestRowBytes, std::move(done),
                   [](Session& session) { return session.custody(); }));
}

void SessionStore::read_lapse(std::string type, Done<std::uint64_t> done) {
  submit(make_call(CallKind::load, kRequestRowBytes, std::move(done),
                   [name = std::move(type)](Session& session) { return session.lapse(name); }));
}

void SessionStore::commit(std::shared_ptr<const Commit> commit, Done<std::vector<Outcome>> done) {
  const CallKind kind = has_changes(*commit) ? CallKind::commit : CallKind::check;
  const std::size_t bytes = request_bytes(*commit);
  submit(make_call(kind, bytes, std::move(done),
                   [kept = std::move(commit)](Session& session) { return session.commit(*kept); }));
}

void SessionStore::commit_with_time(std::shared_ptr<const Commit> commit, TimeWanted wanted,
                                    Done<Timed<Outcome>> done) {
  const CallKind kind = has_changes(*commit) ? CallKind::commit : CallKind::check;
  const std::size_t bytes = request_bytes(*commit);
  submit(
      make_call(kind, bytes, std::move(done), [kept = std::move(commit), wanted](Session& session) {
        Timed<Outcome> outcomes{session.commit(*kept)};
        try {
          if (has_changes(*kept))
            outcomes.now_ms = session.commit_time(*kept, outcomes.results, wanted);
        } catch (const ResultError&) {
          outcomes.now_ms = 0;  // The commit has happened all the same.
        }
        return outcomes;
      }));
}

void SessionStore::repartition(Partition next, std::vector<std::uint32_t> shards,
                               Done<Outcome> done) {
  if (Status status = check_repartition(next, shards); !status.ok()) return done(std::move(status));
  const std::size_t bytes = next.map.size() + shards.size() * kRequestRowBytes;
  submit(make_call(CallKind::repartition, bytes, std::move(done),
                   [kept = std::move(next), all = std::move(shards)](Session& session) {
                     return session.repartition(kept, all);
                   }));
}

void SessionStore::newest_partition(std::string type, std::string layout, Done<Partition> done) {
  submit(make_call(CallKind::load, kRequestRowBytes, std::move(done),
                   [name = std::move(type), of = std::move(layout)](Session& session) {
                     return session.newest_partition(name, of);
                   }));
}

void SessionStore::family_partitions(std::vector<Family> families,
                                     Done<std::vector<Partition>> done) {
  const std::size_t bytes = families.size() * kRequestRowBytes;
  submit(make_call(
      CallKind::load, bytes, std::move(done),
      [all = std::move(families)](Session& session) { return session.family_partitions(all); }));
}

void SessionStore::replace_partition(Partition old, Partition next,
                                     std::vector<std::uint32_t> shards, Done<Outcome> done) {
  if (Status status = check_repartition(next, shards); !status.ok()) return done(std::move(status));
  const std::size_t bytes = old.map.size() + next.map.size() + shards.size() * kRequestRowBytes;
  submit(make_call(CallKind::repartition, bytes, std::move(done),
                   [from = std::move(old), to = std::move(next), all = std::move(shards)](
                       Session& session) { return session.replace_partition(from, to, all); }));
}

void SessionStore::load(std::vector<EntityKey> keys, Done<std::vector<StoredEntity>> done) {
  const std::size_t bytes = keys.size() * kRequestRowBytes;
  submit(make_call(CallKind::load, bytes, std::move(done),
                   [all = std::move(keys)](Session& session) { return session.load(all); }));
}

void SessionStore::find_operations(std::vector<OperationKey> keys,
                                   Done<std::vector<std::optional<Operation>>> done) {
  const std::size_t bytes = keys.size() * kRequestRowBytes;
  submit(make_call(
      CallKind::find_operations, bytes, std::move(done),
      [all = std::move(keys)](Session& session) { return session.find_operations(all); }));
}

void SessionStore::find_due(DueQuery query, Done<std::vector<std::string>> done) {
  const std::size_t bytes = query.shards.size() * sizeof(std::uint32_t);
  submit(make_call(CallKind::find_due, bytes, std::move(done),
                   [kept = std::move(query)](Session& session) { return session.find_due(kept); }));
}

void SessionStore::events(EntityKey key, std::uint64_t after_revision, std::uint32_t limit,
                          Done<std::vector<Event>> done) {
  submit(make_call(CallKind::inspect, 0, std::move(done),
                   [=, kept = std::move(key)](Session& session) {
                     return session.events(kept, after_revision, limit);
                   }));
}

void SessionStore::read_journals(std::vector<JournalRange> ranges,
                                 Done<std::vector<JournalSlice>> done) {
  const std::size_t bytes = ranges.size() * kRequestRowBytes;
  submit(
      make_call(CallKind::load, bytes, std::move(done),
                [kept = std::move(ranges)](Session& session) { return session.journals(kept); }));
}

void SessionStore::read_backlog(BacklogQuery query, Done<std::vector<BacklogRow>> done) {
  submit(make_call(CallKind::find_due, 0, std::move(done),
                   [kept = std::move(query)](Session& session) { return session.backlog(kept); }));
}

void SessionStore::dead_letters(std::uint64_t after_number, std::uint32_t limit,
                                Done<std::vector<DeadLetter>> done) {
  submit(make_call(CallKind::inspect, 0, std::move(done),
                   [=](Session& session) { return session.dead_letters(after_number, limit); }));
}

void SessionStore::remove_dead_letters(std::uint64_t to_number, Done<std::uint64_t> done) {
  submit(make_call(CallKind::remove_dead_letters, 0, std::move(done),
                   [=](Session& session) { return session.remove_dead_letters(to_number); }));
}

void SessionStore::scrub(Scrub what, Done<Scrubbed> done) {
  submit(make_call(CallKind::remove_dead_letters, 0, std::move(done),
                   [what = std::move(what)](Session& session) { return session.scrub(what); }));
}

void SessionStore::remove_listed_dead_letters(std::vector<std::uint64_t> numbers,
                                              Done<std::uint64_t> done) {
  submit(make_call(CallKind::remove_dead_letters, 0, std::move(done),
                   [numbers = std::move(numbers)](Session& session) {
                     return session.remove_listed_dead_letters(numbers);
                   }));
}

void SessionStore::scan(Scan range, Done<ScanPage> done) {
  if (range.limit == 0) return done(Status(Errc::invalid_argument, "limit is 0; use 1 or more"));
  submit(make_call(CallKind::scan, 0, std::move(done),
                   [kept = std::move(range)](Session& session) { return session.scan(kept); }));
}

void SessionStore::read_index(IndexRead read, Done<IndexEntries> done) {
  submit(make_call(CallKind::scan, 0, std::move(done), [kept = std::move(read)](Session& session) {
    IndexTables* const tables = session.indexes();
    return tables != nullptr ? tables->read(kept) : IndexEntries{IndexEntries::State::unsupported};
  }));
}

void SessionStore::summarize(Done<std::vector<TypeSummary>> done) {
  submit(make_call(CallKind::inspect, 0, std::move(done), [](Session& session) {
    auto types = session.summarize();
    // Such types hold the cluster's own leases.
    std::erase_if(types, [](const TypeSummary& one) {
      return one.type.starts_with('$') && one.type != wire::kEnqueue && one.dead_letters == 0;
    });
    return types;
  }));
}

}  // namespace shardbus::store
