// The Store of a PostgreSQL cluster, over all databases of its directory.
#include <future>

#include "base/model/server_mark.hpp"
#include "store/custody.hpp"
#include "store/databases/away.hpp"
#include "store/databases/directory_table.hpp"
#include "store/databases/move_recovery.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"
#include "transport/threads.hpp"

namespace shardbus::store::databases {
namespace {

using SharedRouting = std::shared_ptr<Routing>;
using HomeList = std::vector<std::uint32_t>;
using FoundOperations = std::vector<std::optional<Operation>>;

// Calls `use(homes, done)` once the keys are found.
template <class T, class Use>
// NOLINTNEXTLINE(performance-unnecessary-value-param): `keys` is moved, in a dependent call
void with_homes(const SharedRouting& routing, std::vector<EntityKey> keys, Store::Done<T> done,
                Use use) {
  routing->locate(std::move(keys), [done = std::move(done),
                                    use = std::move(use)](const Result<HomeList>& homes) mutable {
    homes ? use(*homes, std::move(done)) : done(homes.error());
  });
}

// Calls `ask(database, done)` for each in turn, and gives all results. The first error ends it.
template <class T, class Ask>
void in_turn(HomeList databases, Ask ask, Store::Done<std::vector<T>> done,
             std::vector<T> results = {}) {
  if (results.size() == databases.size()) return done(std::move(results));
  const std::uint32_t next = databases[results.size()];
  ask(next, Store::Done<T>([databases = std::move(databases), ask, done = std::move(done),
                            results = std::move(results)](Result<T> result) mutable {
        if (!result) return done(result.error());
        results.push_back(std::move(*result));
        in_turn<T>(std::move(databases), std::move(ask), std::move(done), std::move(results));
      }));
}

Store::Done<std::vector<std::uint64_t>> then_sum(Store::Done<std::uint64_t> done) {
  return [done = std::move(done)](const Result<std::vector<std::uint64_t>>& parts) mutable {
    if (!parts) return done(parts.error());
    std::uint64_t sum = 0;
    for (const std::uint64_t part : *parts) sum += part;
    done(sum);
  };
}

// Calls `begin(done)`, and waits for that.
template <class Begin>
Result<bool> outcome_of(const Begin& begin) {
  std::promise<Result<bool>> promise;
  auto outcome = promise.get_future();
  begin([kept = std::move(promise)](Result<bool> result) mutable {
    kept.set_value(std::move(result));
  });
  return outcome.get();
}

HomeList distinct_homes(const HomeList& homes) {
  const std::set<std::uint32_t> distinct(homes.begin(), homes.end());
  return {distinct.begin(), distinct.end()};
}

template <class T>
std::vector<T> part_in(std::uint32_t database, const HomeList& homes, const std::vector<T>& all) {
  std::vector<T> part;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (homes[i] == database) part.push_back(all[i]);
  }
  return part;
}

// Puts the databases' results in the order of the keys, as far as they go.
template <class T>
Store::Done<std::vector<std::vector<T>>> interleave(HomeList homes,
                                                    Store::Done<std::vector<T>> done) {
  return [homes = std::move(homes),
          done = std::move(done)](Result<std::vector<std::vector<T>>> parts) mutable {
    if (!parts) return done(parts.error());
    const HomeList databases = distinct_homes(homes);
    std::vector<std::size_t> used(databases.size());
    std::vector<T> all;
    for (const std::uint32_t home : homes) {
      const auto at =
          static_cast<std::size_t>(std::ranges::find(databases, home) - databases.begin());
      if (used[at] == (*parts)[at].size()) break;
      all.push_back(std::move((*parts)[at][used[at]++]));
    }
    done(std::move(all));
  };
}

void page_of_letters(const SharedRouting& routing, std::uint64_t after, std::uint32_t limit,
                     Store::Done<std::vector<DeadLetter>> done) {
  const HomeList numbers = routing->pools().numbers();
  const auto next = std::ranges::lower_bound(numbers, after / kDeadLetterStride);
  if (next == numbers.end()) return done(std::vector<DeadLetter>());
  const std::uint64_t database = *next;
  after = std::max(after, database * kDeadLetterStride);
  auto on_page = [=, done = std::move(done)](Result<std::vector<DeadLetter>> page) mutable {
    if (!page) return done(page.error());
    if (page->empty())
      return page_of_letters(routing, (database + 1) * kDeadLetterStride, limit, std::move(done));
    for (DeadLetter& letter : *page) letter.number += database * kDeadLetterStride;
    done(std::move(page));
  };
  routing->pools()
      .at(static_cast<std::uint32_t>(database))
      ->dead_letters(after % kDeadLetterStride, limit, std::move(on_page));
}

// The change stands even if this fails. A cluster that lacks one change completes it later.
void copy_to_first(const SharedRouting& routing, Partition map, Store::Done<Outcome> done) {
  map.root = kMapCopyRoot;
  routing->pools().at(0)->repartition(
      std::move(map), {},
      [then = std::move(done)](const Result<Outcome>&) mutable { then(Outcome::committed); });
}

// A shard's database can refuse it for a moment after its source has let it go.
void store_partition(const SharedRouting& routing, const std::optional<Partition>& old,
                     const Partition& next, const std::vector<std::uint32_t>& shards,
                     Store::Done<Outcome> done, int attempts = 8) {
  const auto send = [=](const HomeList& homes, Store::Done<Outcome> then) {
    const std::uint32_t home = homes.front();
    auto on_written = [=, then = std::move(then)](Result<Outcome> outcome) mutable {
      if (outcome && *outcome == Outcome::committed && home != 0)
        return copy_to_first(routing, next, std::move(then));
      if (outcome || !is_moved_error(outcome.error()) || attempts == 1)
        return then(std::move(outcome));
      store_partition(routing, old, next, shards, std::move(then), attempts - 1);
    };
    const std::shared_ptr<SessionStore> database = routing->pools().at(home);
    old ? database->replace_partition(*old, next, shards, std::move(on_written))
        : database->repartition(next, shards, std::move(on_written));
  };
  with_homes(routing, {{next.type, {}, next.root}}, std::move(done), send);
}

class RoutedStore final : public Store,
                          public BacklogReader,
                          public DatabaseSet,
                          public DeadLetterRemover,
                          public EntityScrubber,
                          public EpochFloor,
                          public FamilyMapStore,
                          public IndexStore,
                          public ServerWitness {
 public:
  explicit RoutedStore(SharedRouting routing) : routing_(std::move(routing)) {}
  ~RoutedStore() override {
    closing_.set_value();
    if (watcher_.joinable()) watcher_.join();
    pools().close();
  }

  // A database that does not answer delays the start by `timeout`, but does not prevent it.
  void start(const DriverOptions& options, const std::shared_ptr<MoveRecovery>& recovery) {
    const auto refresh = [this](Done<bool> done) { routing_->refresh(std::move(done)); };
    if (const Result<bool> result = outcome_of(refresh); !result) throw ResultError(result.error());
    routing_->check_first(pools().at(0)->describe());
    pools().await(options.timeout);
    const auto compare = [recovery, run = pools().first_run()](Connection& first) {
      recovery->compare_all(first, run);
      return true;
    };
    const auto recover = [&](Done<bool> done) {
      pools().run<bool>(0, CallKind::repartition, compare, std::move(done));
    };
    // This is for reads without a lease. If it fails, the first request for one repeats it.
    if (!options.read_only && pools().numbers().size() > 1 && outcome_of(recover))
      static_cast<void>(outcome_of(refresh));
    watcher_ = transport::start_thread("sb-store-watch", [this, recovery] {
      const std::future<void> closed = closing_.get_future();
      while (closed.wait_for(milliseconds(500)) == std::future_status::timeout) {
        recovery->maintain();
        routing_->maintain();
      }
    });
  }

  void acquire(Owner owner, milliseconds duration, std::vector<LeaseRequest> requests,
               Done<Timed<Lease>> done) override {
    pools().at(0)->acquire(std::move(owner), duration, std::move(requests), std::move(done));
  }
  void renew(milliseconds duration, std::vector<Fence> fences, Done<Timed<Outcome>> done) override {
    pools().at(0)->renew(duration, std::move(fences), std::move(done));
  }
  void commit(std::shared_ptr<const Commit> commit, Done<std::vector<Outcome>> done) override {
    pools().at(0)->commit(std::move(commit), std::move(done));
  }

  void load(std::vector<EntityKey> keys, Done<std::vector<StoredEntity>> done) override {
    using Entities = std::vector<StoredEntity>;
    const auto send = [routing = routing_, keys](const HomeList& homes, Done<Entities> then) {
      const auto ask = [=](std::uint32_t database, Done<Entities> part) {
        routing->pools().at(database)->load(part_in(database, homes, keys), std::move(part));
      };
      in_turn<Entities>(distinct_homes(homes), ask, interleave(homes, std::move(then)));
    };
    with_homes(routing_, std::move(keys), std::move(done), send);
  }

  void find_operations(std::vector<OperationKey> keys, Done<FoundOperations> done) override {
    std::vector<EntityKey> entities;
    entities.reserve(keys.size());
    for (const OperationKey& key : keys) entities.push_back(key.entity);
    const auto send = [routing = routing_, keys](const HomeList& homes,
                                                 Done<FoundOperations> then) {
      const auto ask = [=](std::uint32_t database, Done<FoundOperations> part) {
        routing->pools().at(database)->find_operations(part_in(database, homes, keys),
                                                       std::move(part));
      };
      in_turn<FoundOperations>(distinct_homes(homes), ask, interleave(homes, std::move(then)));
    };
    with_homes(routing_, std::move(entities), std::move(done), send);
  }

  void find_due(DueQuery query, Done<std::vector<std::string>> done) override {
    using Ids = std::vector<std::string>;
    std::vector<EntityKey> roots;
    roots.reserve(query.shards.size());
    for (const std::uint32_t shard : query.shards) roots.push_back({query.type, {}, shard});
    const auto send = [routing = routing_, query](const HomeList& homes, Done<Ids> then) {
      const auto ask = [=](std::uint32_t database, Done<Ids> part) {
        DueQuery some = query;
        some.shards = part_in(database, homes, query.shards);
        routing->pools().at(database)->find_due(std::move(some), std::move(part));
      };
      auto merge = [limit = query.limit,
                    then = std::move(then)](const Result<std::vector<Ids>>& parts) mutable {
        if (!parts) return then(parts.error());
        std::set<std::string> sorted;
        for (const Ids& part : *parts) sorted.insert(part.begin(), part.end());
        Ids ids(sorted.begin(), sorted.end());
        ids.resize(std::min<std::size_t>(ids.size(), limit));
        then(std::move(ids));
      };
      in_turn<Ids>(homes.empty() ? HomeList{0} : distinct_homes(homes), ask, std::move(merge));
    };
    with_homes(routing_, std::move(roots), std::move(done), send);
  }

  void events(EntityKey key, std::uint64_t after_revision, std::uint32_t limit,
              Done<std::vector<Event>> done) override {
    with_homes(
        routing_, {key}, std::move(done),
        [=, routing = routing_](const HomeList& homes, Done<std::vector<Event>> then) {
          routing->pools().at(homes.front())->events(key, after_revision, limit, std::move(then));
        });
  }

  void dead_letters(std::uint64_t after_number, std::uint32_t limit,
                    Done<std::vector<DeadLetter>> done) override {
    page_of_letters(routing_, after_number, limit, std::move(done));
  }

  // Databases number their letters independently, so a lower number elsewhere may be one that
  // nobody has seen. Only a number beyond those of all databases applies to all.
  void remove_dead_letters(std::uint64_t to_number, Done<std::uint64_t> done) override {
    const std::uint64_t named = to_number / kDeadLetterStride;
    const bool all = named >= kDatabasesMax;
    HomeList databases;
    for (const std::uint32_t number : pools().numbers()) {
      if (all || number == named) databases.push_back(number);
    }
    const auto ask = [routing = routing_, to = all ? to_number : to_number % kDeadLetterStride](
                         std::uint32_t database, Done<std::uint64_t> part) {
      routing->pools().at(database)->remove_dead_letters(to, std::move(part));
    };
    in_turn<std::uint64_t>(std::move(databases), ask, then_sum(std::move(done)));
  }

  void remove_listed_dead_letters(std::vector<std::uint64_t> numbers,
                                  Done<std::uint64_t> done) override {
    std::map<std::uint64_t, std::vector<std::uint64_t>> listed;
    for (const std::uint64_t number : numbers)
      listed[number / kDeadLetterStride].push_back(number % kDeadLetterStride);
    HomeList databases;
    for (const std::uint32_t database : pools().numbers()) {
      if (listed.contains(database)) databases.push_back(database);
    }
    const auto ask = [routing = routing_, listed = std::move(listed)](std::uint32_t database,
                                                                      Done<std::uint64_t> part) {
      routing->pools().at(database)->remove_listed_dead_letters(listed.at(database),
                                                                std::move(part));
    };
    in_turn<std::uint64_t>(std::move(databases), ask, then_sum(std::move(done)));
  }

  // Its own database goes first, so that a move copies nothing into one that is done.
  void scrub(Scrub what, Done<Scrubbed> done) override {
    const std::uint32_t own = routing_->home(what.entity);
    HomeList databases = pools().numbers();
    std::erase(databases, own);
    databases.insert(databases.begin(), own);
    const auto ask = [routing = routing_, what = std::move(what)](std::uint32_t database,
                                                                  Done<Scrubbed> part) {
      routing->pools().at(database)->scrub(what, std::move(part));
    };
    auto sum = [done = std::move(done)](const Result<std::vector<Scrubbed>>& parts) mutable {
      if (!parts) return done(parts.error());
      Scrubbed all{parts->front().replies};
      for (const Scrubbed& part : *parts) all.dead_letters += part.dead_letters;
      done(all);
    };
    in_turn<Scrubbed>(std::move(databases), ask, std::move(sum));
  }

  void raise_epoch_floor(std::string type, std::uint64_t at_least,
                         Done<std::uint64_t> done) override {
    raise_floor_in_homes(routing_, std::move(type), at_least, std::move(done));
  }

  // The directory is read last, so that a later raise knows the moves that this number covers.
  void read_custody(Done<Custody> done) override {
    auto read = [routing = routing_, identity = pools().at(0)->describe().identity,
                 done = std::move(done)](const Result<std::string>& receipt) mutable {
      if (!receipt) return done(receipt.error());
      routing->refresh([routing, identity, receipt = *receipt,
                        then = std::move(done)](const Result<bool>& refreshed) mutable {
        // An older tool can move nothing with a directory that is damaged or too new.
        const bool is_unreadable =
            !refreshed && (refreshed.error().code() == Errc::store_corrupt ||
                           refreshed.error().code() == Errc::version_mismatch);
        if (!refreshed && !is_unreadable) return then(refreshed.error());
        then(custody_of(receipt, {identity, routing->cluster(), routing->older_tool_version()}));
      });
    };
    pools().run<std::string>(
        0, CallKind::load,
        [cluster = routing_->cluster()](Connection& db) { return load_receipt(db, cluster); },
        std::move(read));
  }

  void read_lapse(std::string type, Done<std::uint64_t> done) override {
    pools().at(0)->read_lapse(std::move(type), std::move(done));
  }

  void read_backlog(BacklogQuery query, Done<std::vector<BacklogRow>> done) override {
    using Page = std::vector<BacklogRow>;
    if (query.in_first_database) return pools().at(0)->read_backlog(query, std::move(done));
    const auto ask = [routing = routing_, query](std::uint32_t database, Done<Page> part) {
      routing->pools().at(database)->read_backlog(query, std::move(part));
    };
    auto merge = [limit = query.limit,
                  done = std::move(done)](const Result<std::vector<Page>>& parts) mutable {
      if (!parts) return done(parts.error());
      Page all;
      for (const Page& part : *parts) all.insert(all.end(), part.begin(), part.end());
      std::ranges::sort(all);
      all.resize(std::min<std::size_t>(all.size(), limit));
      done(std::move(all));
    };
    in_turn<Page>(pools().numbers(), ask, std::move(merge));
  }

  [[nodiscard]] std::vector<DatabaseServer> servers() const override {
    std::vector<DatabaseServer> all;
    for (const std::uint32_t number : pools().numbers()) {
      DatabaseServer& server = all.emplace_back(DatabaseServer{.number = number});
      const std::shared_ptr<SessionStore> pool = pools().at(number);
      const auto opened = std::dynamic_pointer_cast<ServerWitness>(pool);
      if (opened == nullptr) continue;
      for (const ServerMark& mark : opened->own_servers())
        server = {mark.database, pool->timeline().number, mark.run, number};
    }
    if (all.size() == 1) all.clear();
    return all;
  }

  void summarize(Done<std::vector<TypeSummary>> done) override {
    summarize_all(routing_, std::move(done));
  }

  void scan(Scan range, Done<ScanPage> done) override {
    scan_all(routing_, std::move(range), std::move(done));
  }

  void keep_indexes(const std::shared_ptr<const IndexesByType>& wanted) override {
    for (const std::uint32_t number : pools().numbers()) pools().at(number)->keep_indexes(wanted);
  }

  void read_index(IndexRead read, Done<IndexEntries> done) override {
    read_index_in_all(routing_, std::move(read), std::move(done));
  }

  [[nodiscard]] Description describe() const override {
    Description all = pools().at(0)->describe();
    for (const std::uint32_t number : pools().numbers()) {
      if (number == 0) continue;
      const Description one = pools().at(number)->describe();
      for (const std::string& type : one.types) {
        if (std::ranges::count(all.types, type) == 0) all.types.push_back(type);
      }
      for (const Partition& partition : one.partitions) {
        const auto known = std::ranges::find_if(all.partitions, [&](const Partition& other) {
          return other.type == partition.type && other.layout == partition.layout;
        });
        if (known == all.partitions.end()) {
          all.partitions.push_back(partition);
        } else if (known->version < partition.version) {
          *known = partition;
        }
      }
    }
    return all;
  }

  [[nodiscard]] Health health() const override {
    Health all = pools().at(0)->health();
    for (const std::uint32_t number : pools().numbers()) {
      if (number == 0) continue;
      const Health one = pools().at(number)->health();
      if (all.available && (!one.available || all.last_error.empty()))
        all.last_error = one.last_error;
      all.available = all.available && one.available;
      all.connections += one.connections;
      all.queued += one.queued;
      all.rolled_back += one.rolled_back;
      for (const PoolLoad& pool : one.pools)
        all.pools.push_back({number, pool.size, pool.busy_seconds});
    }
    return all;
  }

  [[nodiscard]] Timeline timeline() const override { return pools().at(0)->timeline(); }
  void require_timeline(const Timeline& seen) override { pools().at(0)->require_timeline(seen); }

  [[nodiscard]] std::vector<ServerMark> own_servers() const override {
    std::vector<ServerMark> marks;
    for (const std::uint32_t number : pools().numbers()) {
      if (const auto opened = std::dynamic_pointer_cast<ServerWitness>(pools().at(number)))
        std::ranges::copy(opened->own_servers(), std::back_inserter(marks));
    }
    return marks;
  }
  void set_other_servers(const std::vector<ServerMark>& marks) override {
    for (const std::uint32_t number : pools().numbers()) {
      if (const auto opened = std::dynamic_pointer_cast<ServerWitness>(pools().at(number)))
        opened->set_other_servers(marks);
    }
  }

  std::shared_ptr<RememberStore> remember_store() override {
    return routed_remember_store(routing_);
  }

  void repartition(Partition next, std::vector<std::uint32_t> shards, Done<Outcome> done) override {
    store_partition(routing_, std::nullopt, next, shards, std::move(done));
  }
  void replace_partition(Partition old, Partition next, std::vector<std::uint32_t> shards,
                         Done<Outcome> done) override {
    store_partition(routing_, std::move(old), next, shards, std::move(done));
  }

  // A map is stored beside the shard that it changed, so the newest may be in any database.
  void newest_partition(std::string type, std::string layout, Done<Partition> done) override {
    const auto ask = [=, routing = routing_](std::uint32_t database, Done<Partition> part) {
      routing->pools().at(database)->newest_partition(type, layout, std::move(part));
    };
    auto newest = [done = std::move(done)](const Result<std::vector<Partition>>& parts) mutable {
      if (!parts) return done(parts.error());
      done(*std::ranges::max_element(*parts, {}, &Partition::version));
    };
    in_turn<Partition>(lists(type) ? pools().numbers() : HomeList{0}, ask, std::move(newest));
  }

  void family_partitions(std::vector<Family> families, Done<std::vector<Partition>> done) override {
    using Maps = std::vector<Partition>;
    std::vector<EntityKey> roots;
    roots.reserve(families.size());
    for (const Family& one : families) roots.push_back({one.type, {}, one.root});
    const auto send = [routing = routing_, families](const HomeList& homes, Done<Maps> then) {
      const auto ask = [=](std::uint32_t database, Done<Maps> part) {
        routing->pools().at(database)->family_partitions(part_in(database, homes, families),
                                                         std::move(part));
      };
      in_turn<Maps>(distinct_homes(homes), ask, interleave(homes, std::move(then)));
    };
    with_homes(routing_, std::move(roots), std::move(done), send);
  }

  [[nodiscard]] std::uint32_t home(const std::string& type, std::uint32_t shard) const override {
    return routing_->home({type, {}, shard});
  }
  [[nodiscard]] bool lists(const std::string& type) const override { return routing_->lists(type); }
  [[nodiscard]] std::shared_ptr<Store> database(std::uint32_t number) const override {
    return pools().at(number);
  }
  void follow(std::uint32_t database, std::vector<Fence> fences,
              Done<std::vector<Relocation>> done) override {
    routing_->follow(database, std::move(fences), std::move(done));
  }
  void announce(std::uint64_t owner) override { routing_->announce(owner); }

 private:
  [[nodiscard]] Pools& pools() const { return routing_->pools(); }

  SharedRouting routing_;
  std::promise<void> closing_;
  std::thread watcher_;
};

}  // namespace

std::shared_ptr<Store> open_routed(const DriverOptions& options, const LogSink& log) {
  // The recovery owns the pools, so they must not own it.
  const auto slot = std::make_shared<std::weak_ptr<MoveRecovery>>();
  DriverOptions of_first = options;
  of_first.history = std::make_shared<History>();
  of_first.before_grant = [slot](Connection& db, std::uint64_t run) {
    if (const auto recovery = slot->lock()) recovery->compare_all(db, run);
  };
  std::shared_ptr<Store> first = open_postgresql(of_first, log);
  if (first->describe().schema < 2) return first;  // opened read-only; it has no directory
  auto pools = std::make_shared<Pools>(std::move(first), of_first.history, options, log);
  const auto routing = std::make_shared<Routing>(std::move(pools), options);
  const auto recovery = std::make_shared<MoveRecovery>(routing, options);
  *slot = recovery;
  auto store = std::make_shared<RoutedStore>(routing);
  store->start(options, recovery);
  return store;
}

}  // namespace shardbus::store::databases
