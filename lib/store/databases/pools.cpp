#include "store/databases/pools.hpp"

#include <ranges>

#include "store/databases/pairing.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"
#include "store/url.hpp"
#include "transport/threads.hpp"

namespace shardbus::store::databases {
namespace {

class UnopenedStore final : public SessionStore {
 public:
  explicit UnopenedStore(std::string error) : error_(std::move(error)) {}

  void submit(std::shared_ptr<Call> call) override {
    call->finish({Errc::store_unavailable, error_});
  }
  [[nodiscard]] Description describe() const override { return {}; }
  [[nodiscard]] Health health() const override { return {false, error_}; }
  std::shared_ptr<RememberStore> remember_store() override {
    return remember_through([error = error_](const std::shared_ptr<Call>& call) {
      call->finish({Errc::store_unavailable, error});
    });
  }

 private:
  std::string error_;
};

// A pool must not be destroyed by one of its own threads, which may be in the middle of a call.
void destroy_pool(std::shared_ptr<SessionStore> pool) {
  while (pool.use_count() > 1) std::this_thread::sleep_for(milliseconds(1));
  pool.reset();
}

}  // namespace

DriverOptions options_for(const Database& database, DriverOptions first) {
  const StoreUrl url = parse_store_url(database.url);
  first.location = redact_store_url(database.url);
  if (url.driver != Driver::postgresql)
    fail(Errc::invalid_argument, first.location + " is not PostgreSQL; use postgresql://...");
  check_postgresql_url(url.target);
  first.target = url.target;
  return first;
}

DriverOptions options_for_first(const StoreOptions& first, const std::string& cluster) {
  DriverOptions options = options_for({"first", first.url}, {});
  options.cluster = cluster;
  options.timeout = first.timeout;
  return options;
}

void require_identity(const Database& database, const std::string& identity) {
  if (identity == database.identity) return;
  fail(Errc::config_mismatch, redact_store_url(database.url) +
                                  " is not the database that was added as '" + database.name +
                                  "'; give that one's URL to `store add`, or if it is lost, "
                                  "use `store restore --database` or `store remove --lost`");
}

Pools::Pools(std::shared_ptr<Store> first, std::shared_ptr<History> history, DriverOptions options,
             LogSink log)
    : options_(std::move(options)),
      first_identity_(first->describe().identity),
      first_history_(std::move(history)),
      log_(std::move(log)),
      slots_{{std::static_pointer_cast<SessionStore>(std::move(first))}} {}

void Pools::connect(const std::vector<Database>& databases) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  slots_.resize(std::max(slots_.size(), databases.size()));
  for (std::size_t number = 0; number < databases.size() && !options_.read_only; ++number) {
    const std::uint32_t size = databases[number].connections;
    if (slots_[number].store) slots_[number].store->resize(size == 0 ? options_.connections : size);
  }
  for (std::uint32_t number = 1; number < databases.size(); ++number) {
    Slot& slot = slots_[number];
    slot.removed = databases[number].removed();
    const bool ended = slot.store && slot.identity != databases[number].identity;
    if (slot.opening || (!ended && slot.url == databases[number].url)) continue;
    try {
      transport::start_thread("sb-store-open", [self = shared_from_this(), number, ended,
                                                database = databases[number],
                                                history = slot.history] {
        ended ? self->retire(number) : self->open(number, database, history);
      }).detach();
      slot.opening = true;
    } catch (const std::system_error& error) {
      slot.error = error.what();
    }
  }
}

// The first database may be down by the time that this one comes up, so its run is remembered.
void Pools::require_pairing(std::uint32_t number, const Database& database,
                            const DriverOptions& options) {
  const auto connect_first = [this] {
    auto db = postgresql::Hosts(options_).connect_to_newest().connection;
    first_run_ = postgresql::identify(*db, options_).run;
    return db;
  };
  if (first_run_ == 0) first_run_ = first_run();
  if (first_run_ == 0) connect_first();
  const auto added = postgresql::Hosts(options).connect_to_newest().connection;
  const Pairing known = read_pairing(*added, database.identity, options_);
  if (known.run == first_run_) return;
  {
    // Without a mark, the check may take a whole lease time.
    const std::lock_guard lock(mutex_);
    if (!closed_) slots_[number].answered = known.mark_ms != 0;
  }
  if (postgresql::schema_version(*added) > 1)
    PairingCheck(*connect_first(), *added, database, options_).require();
}

void Pools::advance_pairings() {
  std::unique_lock lock(mutex_);
  std::map<std::uint32_t, std::string> due;
  for (std::uint32_t number = 1; number < slots_.size() && !options_.read_only; ++number) {
    Slot& slot = slots_[number];
    if (slot.store && slot.store->health().available && !std::exchange(slot.pairing, true))
      due[number] = slot.identity;
  }
  lock.unlock();
  for (const auto& [number, identity] : due) advance_pairing_of(number, identity);
}

void Pools::advance_pairing_of(std::uint32_t number, const std::string& identity) {
  const auto self = shared_from_this();
  const auto end = [self, number](const Result<bool>&) {
    const std::lock_guard lock(self->mutex_);
    if (number < self->slots_.size()) self->slots_[number].pairing = false;
  };
  const auto copy = [=](const Result<std::optional<Pairing>>& next) {
    if (!next || !*next) return end(false);
    const auto record = [self, identity, pairing = **next](Connection& db) {
      record_pairing(db, identity, self->options_, pairing);
      return true;
    };
    self->run<bool>(number, CallKind::prune, record, end);
  };
  run<std::optional<Pairing>>(
      0, CallKind::prune,
      [=](Connection& db) { return advance_pairing(db, identity, self->options_); }, copy);
}

void Pools::open(std::uint32_t number, const Database& database, std::shared_ptr<History> history) {
  std::shared_ptr<SessionStore> pool;
  std::string error;
  try {
    DriverOptions options = options_for(database, options_);
    require_pairing(number, database, options);
    options.history = std::move(history);
    options.identity = database.identity;
    options.lineage = first_identity_ + "/" + std::to_string(number);
    // The pool is destroyed by `close`, or below, while this object is alive.
    pool = std::static_pointer_cast<SessionStore>(open_postgresql(
        std::move(options), [this](LogLevel level, std::string_view event, std::string_view text) {
          log(level, event, text);
        }));
    require_identity(database, pool->describe().identity);
  } catch (const ResultError& failure) {
    error = "database '" + database.name + "': " + failure.status().text();
  } catch (const std::exception& failure) {
    error = "database '" + database.name + "': " + failure.what();
  }
  bool is_news = false;
  bool replaces = false;
  {
    const std::lock_guard lock(mutex_);
    if (!closed_) {
      Slot& slot = slots_[number];
      is_news = std::exchange(slot.error, error) != error;
      slot.opening = slot.answered = false;
      if (error.empty()) {
        std::swap(slot.store, pool);
        slot.url = database.url;
        slot.identity = database.identity;
        replaces = pool != nullptr;
        if (replaces) ++retiring_;
      }
    }
    changed_.notify_all();
  }
  if (error.empty()) {
    log(LogLevel::info, "store.opened", "store=" + database.url + " database=" + database.name);
  } else if (is_news) {
    log(LogLevel::warn, "store.disconnected", "error=" + error);
  }
  replaces ? end_retired(std::move(pool)) : destroy_pool(std::move(pool));
}

void Pools::end_retired(std::shared_ptr<SessionStore> pool) {
  destroy_pool(std::move(pool));
  const std::lock_guard lock(mutex_);
  --retiring_;
  changed_.notify_all();
}

void Pools::retire(std::uint32_t number) {
  Slot before;
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return;
    before = std::exchange(slots_[number], {.removed = slots_[number].removed});
    ++retiring_;
  }
  end_retired(std::move(before.store));
  log(LogLevel::info, "store.closed", "store=" + before.url);
}

void Pools::log(LogLevel level, std::string_view event, std::string_view text) {
  const std::lock_guard lock(log_mutex_);
  if (log_) log_(level, event, text);
}

void Pools::await(milliseconds limit) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, limit, [this] { return std::ranges::none_of(slots_, &Slot::opening); });
  // After a failover, that takes as long as the former primary is waited for.
  changed_.wait(lock, [this] { return std::ranges::none_of(slots_, &Slot::answered); });
}

void Pools::close() {
  std::vector<Slot> slots;
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    slots.swap(slots_);
  }
  // The first is last, because one of its threads may be waiting for a call of another.
  for (Slot& slot : slots | std::views::reverse) destroy_pool(std::move(slot.store));
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return retiring_ == 0; });
  }
  const std::lock_guard lock(log_mutex_);
  log_ = {};
}

std::vector<std::uint32_t> Pools::numbers() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::uint32_t> numbers{0};
  for (std::uint32_t number = 1; number < slots_.size(); ++number) {
    if (!slots_[number].removed) numbers.push_back(number);
  }
  return numbers;
}

std::shared_ptr<SessionStore> Pools::at(std::uint32_t number) const {
  const std::lock_guard lock(mutex_);
  if (number < slots_.size()) {
    const Slot& slot = slots_[number];
    if (slot.store) return slot.store;
    return std::make_shared<UnopenedStore>(
        slot.removed ? "database " + std::to_string(number) + " was removed" : slot.error);
  }
  return std::make_shared<UnopenedStore>(closed_ ? "the store is closed"
                                                 : "database " + std::to_string(number) +
                                                       " is not in this node's directory yet");
}

}  // namespace shardbus::store::databases
