#include "store/pooled_store.hpp"

#include <future>

#include "store/call_queue.hpp"
#include "store/drivers.hpp"
#include "store/index_builder.hpp"
#include "store/lane_meter.hpp"
#include "store/session_pool.hpp"
#include "transport/threads.hpp"

namespace shardbus::store {
namespace {

constexpr milliseconds kPruneInterval{1000};
constexpr milliseconds kUnusedSessionTime{5000};
constexpr milliseconds kSuspension{30'000};

// One step of background work, which says whether more is left.
class UpkeepCall final : public Call {
 public:
  using Work = std::function<bool(Session&)>;

  explicit UpkeepCall(Work work) : Call(CallKind::prune, 0), work_(std::move(work)) {}
  std::future<Result<bool>> more_left() { return finished_.get_future(); }
  void finish(Status status) override {
    finished_.set_value(status.ok() ? Result<bool>(more_) : Result<bool>(std::move(status)));
  }

 private:
  void execute(Session& session) override { more_ = work_(session); }

  Work work_;
  std::promise<Result<bool>> finished_;
  bool more_ = false;
};

// Apart from the store, because its RememberStore may outlive it.
class LaneQueues {
 public:
  explicit LaneQueues(const PoolOptions& options)
      : lanes_(options.lanes), queues_(lanes_.size()), read_only_(options.read_only) {}

  std::vector<CallQueue>& all() { return queues_; }

  void push(std::shared_ptr<Call> call) {
    if (read_only_ && call->writes()) {
      return call->finish({Errc::store_unavailable, "the store was opened read-only"});
    }
    std::size_t lane = lanes_.size() - 1;
    while (lane > 0 && std::ranges::count(lanes_[lane].kinds, call->kind()) == 0) --lane;
    queues_[lane].push(std::move(call));
  }

 private:
  std::vector<Lane> lanes_;
  std::vector<CallQueue> queues_;
  bool read_only_;
};

class PooledStore final : public SessionStore, public ServerWitness {
 public:
  PooledStore(std::unique_ptr<SessionSource> source, const PoolOptions& options)
      : pool_(std::move(source), options),
        builder_(options.log, pool_.describe().location),
        queues_(std::make_shared<LaneQueues>(options)),
        history_(options.history),
        database_(
            database_hash(options.lineage.empty() ? pool_.describe().identity : options.lineage)) {}

  ~PooledStore() override {
    closing_.set_value();
    pool_.close();
    for (CallQueue& queue : queues_->all()) queue.close();
    set_width(UINT32_MAX);
    for (std::thread& thread : threads_) thread.join();
  }

  // Not in the constructor: if a thread cannot start, the destructor must end the others.
  void start(const PoolOptions& options) {
    widen(options.lanes.front().threads);
    for (std::size_t lane = 1; lane < options.lanes.size(); ++lane) {
      const bool scans = options.lanes[lane].kinds == std::vector{CallKind::scan};
      (scans ? extra_ : reserved_) += options.lanes[lane].threads;
      for (std::uint32_t i = 0; i < options.lanes[lane].threads; ++i) {
        threads_.push_back(transport::start_thread("sb-store", [this, lane] { serve(lane, 0); }));
      }
    }
    if (options.read_only) return;
    threads_.push_back(transport::start_thread("sb-store-prune", [this] { keep_pruning(); }));
  }

  [[nodiscard]] Description describe() const override {
    Description about = pool_.describe();
    about.several_writers = about.views = true;
    return about;
  }

  [[nodiscard]] Health health() const override {
    Health health = pool_.health();
    for (const CallQueue& queue : queues_->all()) health.queued += queue.size();
    if (history_) health.rolled_back = history_->rollbacks();
    health.pools.push_back({0, width_.load(), first_lane_.busy_seconds()});
    return health;
  }

  [[nodiscard]] Timeline timeline() const override {
    if (!history_) return {};
    Timeline current = history_->timeline(unix_now_ms());
    current.database = database_;
    return current;
  }

  void require_timeline(const Timeline& seen) override {
    if (history_) history_->require(seen, unix_now_ms());
  }

  [[nodiscard]] std::vector<ServerMark> own_servers() const override {
    if (!history_) return {};
    ServerMark own = history_->mark(pool_.health().available);
    own.database = database_;
    return {own};
  }

  void set_other_servers(const std::vector<ServerMark>& marks) override {
    if (!history_) return;
    std::vector<ServerMark> here = marks;
    std::erase_if(here, [this](const ServerMark& mark) { return mark.database != database_; });
    history_->set_others(std::move(here), pool_.health().available);
  }

  void keep_indexes(const std::shared_ptr<const IndexesByType>& wanted) override {
    builder_.want(wanted);
  }

  std::shared_ptr<RememberStore> remember_store() override {
    return remember_through(
        [queues = queues_](std::shared_ptr<Call> call) { queues->push(std::move(call)); });
  }

 private:
  void submit(std::shared_ptr<Call> call) override { queues_->push(std::move(call)); }

  // One call at a time. Only the first lane changes.
  void resize(std::uint32_t connections) override {
    const std::uint32_t width = std::max(connections, reserved_ + 1) - reserved_;
    if (width == width_) return;
    try {
      widen(width);
    } catch (const std::system_error&) {
      return;  // The process has no more threads now; the next call tries again.
    }
    pool_.keep_at_most(width + reserved_ + extra_);
  }

  // Threads beyond the width rest after their next call.
  void serve(std::size_t lane, std::uint32_t index) {
    while (auto call = queues_->all()[lane].pop()) {
      if (lane == 0) first_lane_.on_started();
      Status status = pool_.run(*call);
      if (lane == 0) first_lane_.on_ended();
      call->finish(std::move(status));
      if (index < width_) continue;
      call.reset();
      std::unique_lock lock(width_mutex_);
      width_changed_.wait(lock, [&] { return index < width_; });
    }
  }

  void widen(std::uint32_t width) {
    for (; started_ < width; ++started_) {
      threads_.push_back(
          transport::start_thread("sb-store", [this, index = started_] { serve(0, index); }));
    }
    set_width(width);
  }

  void set_width(std::uint32_t width) {
    const std::lock_guard lock(width_mutex_);
    width_ = width;
    width_changed_.notify_all();
  }

  // This also keeps the health of an idle store current.
  void keep_pruning() {
    milliseconds pause = kPruneInterval;
    auto last = SessionPool::Clock::now();
    auto trimmed = last;
    while (closed_.wait_for(pause) == std::future_status::timeout) {
      // A process that was suspended first reads the repeats that have waited in its sockets.
      const auto now = SessionPool::Clock::now();
      if (now - std::exchange(last, now) > kSuspension) {
        pause = kSuspension / 2;
        continue;
      }
      // All nodes share the connections that a server allows.
      if (history_ && now - trimmed >= kUnusedSessionTime) {
        pool_.close_unused();
        trimmed = now;
      }
      const Result<bool> more = run_upkeep([](Session& session) { return session.prune(); });
      const bool prunes = more && *more;
      const bool builds = more && build_indexes(prunes ? now : now + kPruneInterval);
      pause = prunes || builds ? milliseconds(1) : kPruneInterval;
    }
  }

  // True if more is left. It rests as long as it works, which leaves commits half of the time.
  bool build_indexes(SessionPool::Clock::time_point until) {
    while (builder_.wants_step()) {
      const auto began = SessionPool::Clock::now();
      const Result<bool> more = run_upkeep([this](Session& on) { return builder_.step(on); });
      const auto ended = SessionPool::Clock::now();
      if (closed_.wait_for(ended - began) != std::future_status::timeout) break;
      builder_.report(more ? Status() : more.error());
      if (!more || !*more) break;
      if (ended >= until) return true;
    }
    return false;
  }

  Result<bool> run_upkeep(UpkeepCall::Work work) {
    auto call = std::make_shared<UpkeepCall>(std::move(work));
    auto more_left = call->more_left();
    queues_->push(std::move(call));
    return more_left.get();
  }

  SessionPool pool_;
  IndexBuilder builder_;
  std::shared_ptr<LaneQueues> queues_;
  std::shared_ptr<History> history_;
  std::uint64_t database_;
  LaneMeter first_lane_;
  std::promise<void> closing_;
  std::future<void> closed_ = closing_.get_future();
  std::mutex width_mutex_;
  std::condition_variable width_changed_;
  std::atomic<std::uint32_t> width_{0};  // how many threads of the first lane take calls
  std::uint32_t started_ = 0;            // how many it has
  std::uint32_t reserved_ = 0;           // threads of other lanes that count towards the pool size
  std::uint32_t extra_ = 0;              // and those that do not
  std::vector<std::thread> threads_;
};

}  // namespace

std::shared_ptr<Store> open_pooled(std::unique_ptr<SessionSource> source,
                                   const PoolOptions& options) {
  auto store = std::make_shared<PooledStore>(std::move(source), options);
  store->start(options);
  return store;
}

}  // namespace shardbus::store
