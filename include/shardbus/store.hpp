// `Store`: the database of durable entities. Applications only need NodeOptions::store; this is for
// tools that read stored data, and for other databases.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "shardbus/remember_store.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus {

// The data of one cluster. Results come in the order of their requests.
//
// Threads: safe from any. No call blocks. Each calls `done` exactly once, on any thread and
// possibly before it returns; `done` must not block or destroy the store. Calls may overtake each
// other. Ownership: the destructor ends open calls with an error, and does not wait for the
// database. Errors: store_unavailable (the call had no effect and will have none), unknown_outcome
// (it may have one, even later), store_corrupt.
class SHARDBUS_EXPORT Store {
 public:
  template <class T>
  using Done = UniqueFunction<void(Result<T>)>;
  template <class T>
  struct Timed {
    std::vector<T> results;
    std::int64_t now_ms = 0;  // the store's clock during the call
  };

  virtual ~Store() = default;

  // Grants a lease that is free, expired, the owner's own, or that of `displace` and not pinned.
  // Once it is granted, every commit under an earlier epoch is either visible or refused.
  virtual void acquire(store::Owner owner, milliseconds duration,
                       std::vector<store::LeaseRequest> requests,
                       Done<Timed<store::Lease>> done) = 0;
  // Extends the leases that are still valid. It does not wait behind commits or reads.
  virtual void renew(milliseconds duration, std::vector<store::Fence> fences,
                     Done<Timed<store::Outcome>> done) = 0;
  // One durable transaction. Repeating a writer's last commit that changed anything returns its
  // first outcomes and changes nothing; in an earlier one, every shard with changes is stale.
  // If the database refuses some of its data, the error is store_unavailable with kCauseRowRefused.
  virtual void commit(std::shared_ptr<const store::Commit> commit,
                      Done<std::vector<store::Outcome>> done) = 0;

  // May return only the first entities, but at least one, to limit the size of the result.
  virtual void load(std::vector<store::EntityKey> keys,
                    Done<std::vector<store::StoredEntity>> done) = 0;
  // An operation is kept for at least StoreOptions::operation_retention, or its own `keep_ms`.
  virtual void find_operations(std::vector<store::OperationKey> keys,
                               Done<std::vector<std::optional<store::Operation>>> done) = 0;
  virtual void find_due(store::DueQuery query, Done<std::vector<std::string>> done) = 0;

  // --- for tools; a page may be shorter than `limit`, and only an empty one is the last ---
  virtual void events(store::EntityKey key, std::uint64_t after_revision, std::uint32_t limit,
                      Done<std::vector<store::Event>> done) = 0;
  virtual void dead_letters(std::uint64_t after_number, std::uint32_t limit,
                            Done<std::vector<store::DeadLetter>> done) = 0;
  // Removes those up to and including a number, and gives their count.
  virtual void remove_dead_letters(std::uint64_t to_number, Done<std::uint64_t> done) = 0;
  virtual void summarize(Done<std::vector<store::TypeSummary>> done) = 0;
  [[nodiscard]] virtual store::Description describe() const = 0;
  [[nodiscard]] virtual store::Health health() const { return {}; }

  // Remembered ids in the same database; null if it cannot keep any.
  virtual std::shared_ptr<RememberStore> remember_store() { return nullptr; }
  // Stores a family's next partition map. `shards` are those that lose ids: if one has a valid
  // lease the outcome is `stale`; otherwise all their commits are visible or refused afterwards.
  // It is `conflict` if the family has a newer map, or another of that version. Repeating a
  // stored one is `committed`. The default fails with invalid_argument.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep their arguments
  virtual void repartition(store::Partition next, std::vector<std::uint32_t> shards,
                           Done<store::Outcome> done) {
    (void)next, (void)shards;
    done(Status(Errc::invalid_argument, "this store cannot keep a partition map"));
  }
  // The map with the highest version among all families of a type; version 0 if there is none,
  // which is also the default.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep their arguments
  virtual void newest_partition(std::string type, std::string layout, Done<store::Partition> done) {
    (void)type, (void)layout;
    done(store::Partition{});
  }

  // The one that the store last found its database on.
  [[nodiscard]] virtual store::Timeline timeline() const { return {}; }
  // Another node has seen this one, so servers on an earlier one, or without its commit, are
  // refused.
  virtual void require_timeline(const store::Timeline& /*seen*/) {}

  // Sees every commit that was acknowledged before the call, and delays no commit or renewal.
  // The default fails with invalid_argument.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep their arguments
  virtual void scan(store::Scan range, Done<store::ScanPage> done) {
    (void)range;
    done(Status(Errc::invalid_argument, "this store cannot list views or entities"));
  }
};

// A second base of a Store that can remove single dead letters, as all built-in ones can. Threads
// and callbacks are as for the Store.
class SHARDBUS_EXPORT DeadLetterRemover {
 public:
  virtual ~DeadLetterRemover() = default;
  // Gives how many of these letters existed. After an error, some may be gone.
  virtual void remove_listed_dead_letters(std::vector<std::uint64_t> numbers,
                                          Store::Done<std::uint64_t> done) = 0;
};

enum class StoreAccess : std::uint8_t {
  read_write,  // creates or migrates the schema
  read_only,   // creates nothing, and may open the SQLite file of a running node
};

// Connects to `options.url` and checks the schema; blocks. `log` may be empty. Errors:
// invalid_argument (the URL, or a driver that was not built), not_authorised, store_unavailable,
// store_corrupt, version_mismatch (a newer schema), config_mismatch (the SQLite file is in use).
SHARDBUS_EXPORT Result<std::shared_ptr<Store>> open_store(
    const StoreOptions& options, const std::string& cluster,
    StoreAccess access = StoreAccess::read_write, LogSink log = {});
// Runs a `store_*` administrative method (PROTOCOL.md) without a node, and gives its whole result.
// Errors: the store's, decode_failed, invalid_argument, no_such_method.
SHARDBUS_EXPORT void query_store(Store& store, std::string_view method, std::string_view payload,
                                 Store::Done<std::string> done);
// Checks the form of a URL without opening it. Errors: invalid_argument.
SHARDBUS_EXPORT Status check_store_url(std::string_view url);
// The URL for logs: any password is replaced, even if the URL is malformed.
SHARDBUS_EXPORT std::string redact_store_url(std::string_view url);

}  // namespace shardbus
