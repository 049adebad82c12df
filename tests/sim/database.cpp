#include "sim/database.hpp"

#include "base/model/server_mark.hpp"
#include "base/model/text.hpp"

namespace shardbus::sim {

namespace {

// A failover begins a new run. `server` is 0 for the cluster's own.
class WitnessedStore final : public store::MemoryStore, public ServerWitness {
 public:
  WitnessedStore(const std::shared_ptr<store::MemoryDatabase>& data, store::MemoryFaults faults,
                 std::uint64_t system = 1, std::uint64_t server = 0)
      : MemoryStore(data, std::move(faults)), data_(*data), system_(system), server_(server) {}

  [[nodiscard]] std::vector<ServerMark> own_servers() const override {
    return {{timeline().database, system_, (server_ << 32U) + data_.timeline(), true}};
  }
  void set_other_servers(const std::vector<ServerMark>& /*marks*/) override {}  // it has one host

 private:
  const store::MemoryDatabase& data_;
  std::uint64_t system_, server_;
};

}  // namespace

class Database::Audited final : public store::MemoryDatabase {
 public:
  explicit Audited(Database& owner)
      : MemoryDatabase([&owner] { return owner.now_ms(); }, std::chrono::hours(24), kIdentity),
        owner_(owner) {}

  Store::Timed<store::Lease> acquire(const store::Owner& who, milliseconds duration,
                                     const std::vector<store::LeaseRequest>& requests) override {
    auto leases = MemoryDatabase::acquire(who, duration, requests);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const store::LeaseRequest& request = requests[i];
      const bool granted = leases.results[i].granted;
      Grant& grant = grants_[{request.type, request.shard}];
      store::Lease& lease = leases.results[i];
      if (granted && lease.epoch <= grant.epoch)
        owner_.ledger_.fail("an epoch of " + request.type + " was granted again");
      if (granted) grant = {lease.epoch, who.key, timeline()};
      if (owner_.config_.breaks.timeline_unnamed) lease.timeline = 0;
      owner_.ledger_.count(granted ? "leases_granted" : "leases_refused");
      trace(who.key, granted ? "acquires" : "waits for",
            {request.type, request.shard, grant.epoch});
    }
    return leases;
  }

  std::vector<store::Outcome> commit(const store::Commit& commit) override {
    const std::uint64_t owner = commit.shards.at(0).fence.owner;
    writer_ = owner != 0 ? owner : commit.writer;
    if (writer_ != commit.writer) owner_.ledger_.count("large_commits");
    for (const store::ShardCommit& shard : commit.shards) {
      for (const store::EntityWrite& write : shard.writes) {
        if (!owner_.violates_ || !holds(shard.fence) || !owner_.violates_(shard.fence, write))
          continue;
        trace(writer_, "has a row refused in", shard.fence);
        store::refuse_row(write.id + " violates a constraint");
      }
    }
    auto outcomes = MemoryDatabase::commit(commit);
    for (std::size_t i = 0; i < std::min(outcomes.size(), commit.shards.size()); ++i) {
      const store::ShardCommit& shard = commit.shards[i];
      const char* done = shard.writes.empty() ? "checks" : "commits";
      if (shard.release) done = "releases";
      trace(writer_, outcomes[i] == store::Outcome::committed ? done : "is refused", shard.fence);
      if (outcomes[i] == store::Outcome::stale) owner_.ledger_.count("stale_commits");
      if (outcomes[i] == store::Outcome::conflict) owner_.ledger_.count("conflicting_commits");
    }
    return outcomes;
  }

  std::vector<std::optional<store::Operation>> find_operations(
      const std::vector<store::OperationKey>& keys) override {
    owner_.ledger_.count("operation_lookups");
    return MemoryDatabase::find_operations(keys);
  }

  std::vector<BacklogRow> backlog(const BacklogQuery& query) override {
    if (query.every_entity && owner_.config_.breaks.sweep_skipped) return {};
    return MemoryDatabase::backlog(query);
  }

 private:
  struct Grant {
    std::uint64_t epoch = 0;
    std::uint64_t holder = 0;
    std::uint64_t timeline = 0;
  };

  [[nodiscard]] bool holds(const store::Fence& fence) const override {
    if (owner_.config_.breaks.history_unchecked)
      return MemoryDatabase::holds({fence.type, fence.shard, fence.epoch, fence.owner});
    if (owner_.config_.breaks.timeline_unnamed) {
      const Grant& grant = grants_.at({fence.type, fence.shard});
      if (grant.timeline != timeline() || grant.epoch != fence.epoch) return false;
    }
    if (!owner_.config_.breaks.epoch_unchecked) return MemoryDatabase::holds(fence);
    const std::uint64_t current = grants_.at({fence.type, fence.shard}).epoch;
    return MemoryDatabase::holds({fence.type, fence.shard, current});
  }

  void apply(const store::Fence& fence, const store::EntityWrite& write,
             std::int64_t now) override {
    const Grant& grant = grants_[{fence.type, fence.shard}];
    if (fence.epoch != grant.epoch || writer_ != grant.holder) {
      owner_.ledger_.fail(to_text(NodeKey{writer_}) +
                          " committed under a stale epoch: " + text_of(fence) + ", but " +
                          to_text(NodeKey{grant.holder}) + " has " + std::to_string(grant.epoch));
    }
    store::Fence& last = written_under_.try_emplace({fence.type, write.id}, fence).first->second;
    if (last.shard != fence.shard && last.timeline != 0 && MemoryDatabase::holds(last)) {
      owner_.ledger_.fail(write.id + " is written under " + text_of(fence) + ", while " +
                          text_of(last) + " is still valid for it");
    }
    last = fence;
    if (owner_.config_.breaks.concerns_subscriptions()) {
      MemoryDatabase::apply(fence, with_breaks(write), now);
    } else {
      MemoryDatabase::apply(fence, write, now);
    }
    if (owner_.observer_) owner_.observer_(fence, write);
  }

  [[nodiscard]] store::EntityWrite with_breaks(store::EntityWrite write) const {
    const Breaks& breaks = owner_.config_.breaks;
    std::erase_if(write.reminders, [&breaks](const store::Reminder& row) {
      return (breaks.cursor_unstored && row.method == "$cursor") ||
             (breaks.mark_unstored && row.method == "$backlog");
    });
    if (breaks.trim_unspared && write.state) write.remove_events_to = write.state->revision;
    return write;
  }

  static std::string text_of(const store::Fence& fence) {
    return fence.type + ":" + std::to_string(fence.shard) + " epoch " + std::to_string(fence.epoch);
  }
  void trace(std::uint64_t who, const char* what, const store::Fence& fence) const {
    if (!owner_.config_.trace) return;
    owner_.config_.trace(to_text(NodeKey{who}) + " " + what + " " + text_of(fence));
  }

  Database& owner_;
  std::map<std::pair<std::string, std::uint32_t>, Grant> grants_;
  std::map<std::pair<std::string, std::string>, store::Fence> written_under_;  // by type and id
  std::uint64_t writer_ = 0;
};

// Acknowledges a commit before it lands, so the node releases its replies too early.
class Database::HastyStore final : public store::MemoryStore {
 public:
  HastyStore(Database& owner, store::MemoryFaults faults)
      : MemoryStore(owner.data_, std::move(faults)), owner_(owner) {}

  void commit(std::shared_ptr<const store::Commit> commit,
              Done<std::vector<store::Outcome>> done) override {
    auto shared = std::make_shared<decltype(done)>(std::move(done));
    owner_.schedule({}, [shared, count = commit->shards.size()] {
      (*shared)(std::vector(count, store::Outcome::committed));
    });
    MemoryStore::commit(std::move(commit), [](const Result<std::vector<store::Outcome>>&) {});
  }

 private:
  Database& owner_;
};

Database::Database(Config config, Events& events, Ledger& ledger)
    : config_(std::move(config)),
      events_(events),
      ledger_(ledger),
      random_(config_.seed),
      latency_(std::chrono::microseconds(200 << random_.below(8))),
      weather_(static_cast<std::size_t>(config_.machines)),
      data_(std::make_shared<Audited>(*this)) {
  for (const StoreWeather& weather : weather_) {
    store::MemoryFaults faults{
        [this, &weather](store::CallKind kind) { return fate(weather, kind); },
        [this](Duration delay, std::function<void()> step) { schedule(delay, std::move(step)); }};
    if (config_.breaks.reply_before_commit) {
      stores_.push_back(std::make_shared<HastyStore>(*this, std::move(faults)));
    } else {
      stores_.push_back(std::make_shared<WitnessedStore>(data_, std::move(faults)));
    }
  }
}

store::MemoryDatabase& Database::misdirect(int machine, bool same_system, bool echoes) {
  const auto copy = std::make_shared<store::MemoryDatabase>([this] { return now_ms(); },
                                                            std::chrono::hours(24), kIdentity);
  store::MemoryFaults faults{
      {}, [this](Duration delay, std::function<void()> step) { schedule(delay, std::move(step)); }};
  stores_[static_cast<std::size_t>(machine)] = std::make_shared<WitnessedStore>(
      copy, std::move(faults), same_system ? 1 : 2, echoes ? 0 : 1);
  return *copy;
}

void Database::set_weather(int machine, const StoreWeather& weather) {
  const auto differs = [&](const StoreWeather& one) { return one != weather; };
  if (config_.trace && std::ranges::any_of(weather_, differs)) {
    config_.trace("weather of machine " + std::to_string(machine) + ": outage " +
                  std::to_string(static_cast<int>(weather.outage)) + ", delay " +
                  to_text(weather.delay) + ", failures " + std::to_string(weather.failures));
  }
  if (machine == kAllMachines) {
    std::ranges::fill(weather_, weather);
  } else {
    weather_[static_cast<std::size_t>(machine)] = weather;
  }
}

store::Fate Database::fate(const StoreWeather& weather, store::CallKind kind) {
  using std::chrono::microseconds;
  using store::Failure;
  const auto up_to = [this](Duration most) {
    return microseconds(1 + random_.below(static_cast<std::uint64_t>(most / microseconds(1))));
  };
  store::Fate fate{up_to(latency_ + weather.delay), up_to(latency_ + weather.delay)};
  if (random_.chance(weather.failures)) fate.failure = static_cast<Failure>(random_.between(1, 4));
  if (weather.outage == StoreWeather::Outage::refuses) fate.failure = Failure::refused;
  if (weather.outage == StoreWeather::Outage::silent) {
    fate.failure = random_.chance(0.3) ? Failure::late_request : Failure::lost_request;
    fate.response_delay = std::chrono::duration_cast<microseconds>(config_.timeout);
  }
  if (fate.failure == Failure::late_request) {
    fate.request_delay = fate.response_delay + up_to(milliseconds(1 << random_.below(13)));
  }
  if (kind == store::CallKind::commit) {
    if (fate.failure == Failure::late_request) ledger_.count("late_commits");
    if (fate.failure == Failure::lost_response) ledger_.count("unacknowledged_commits");
  }
  return fate;
}

void Database::schedule(Duration delay, std::function<void()> step) {
  events_.after(delay, [this, step = std::move(step)] {
    answering_ = true;
    step();
    answering_ = false;
  });
}

// Far from every clock of the nodes, so that mixing them up shows.
std::int64_t Database::now_ms() const {
  return 1'700'000'000'000 + events_.now().time_since_epoch() / milliseconds(1);
}

}  // namespace shardbus::sim
