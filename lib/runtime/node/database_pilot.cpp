#include "runtime/node/database_pilot.hpp"

#include "runtime/shared/user_code.hpp"
#include "shardbus/codec.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {

std::unique_ptr<DatabasePilot> DatabasePilot::start(const NodeOptions& options, observe::Log& log) {
  const bool wanted = options.autopilot.mode != AutopilotMode::off && !options.store.url.empty() &&
                      options.store.custom->describe().kind == "postgresql";
  return wanted ? std::make_unique<DatabasePilot>(options, log) : nullptr;
}

DatabasePilot::DatabasePilot(const NodeOptions& options, observe::Log& log)
    : store_{.url = options.store.url, .timeout = options.store.timeout},
      cluster_(options.cluster),
      options_(options.autopilot),
      log_(log) {
  report_.mode = options_.mode == AutopilotMode::act ? "act" : "advise";
  thread_ = transport::start_thread("sb-databases", [this] { run(); });
}

DatabasePilot::~DatabasePilot() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
    role_ended_.request_stop();
  }
  changed_.notify_all();
  thread_.join();
}

void DatabasePilot::set_role(Role role) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(role_, role) == role) return;
  std::exchange(role_ended_, {}).request_stop();
  changed_.notify_all();
}

std::string DatabasePilot::report() {
  const std::lock_guard lock(mutex_);
  const std::int64_t now_ms = store::unix_now_ms();
  for (auto& moved : report_.history)
    moved.ago_ms = std::max<std::int64_t>(now_ms - moved.time_ms, 0);
  return std::string(pack(report_));
}

void DatabasePilot::run() {
  while (true) {
    std::unique_lock lock(mutex_);
    report_.show({}, {.note = "not counted yet"});
    changed_.wait(lock, [this] { return ending_ || role_ != Role::none; });
    if (ending_) return;
    const Role role = role_;
    const std::stop_token stop = role_ended_.get_token();
    lock.unlock();
    serve(role, stop);
  }
}

void DatabasePilot::serve(Role role, const std::stop_token& stop) {
  constexpr int kRestPerCount = 20;  // so that counting takes at most 5% of one connection
  balancing::Balancer balancer(
      {options_.threshold_percent, options_.changes_per_minute, options_.merge_after});
  std::unique_ptr<Surveyor> surveyor;
  while (!stop.stop_requested()) {
    Duration rest = std::clamp(options_.merge_after / 6, milliseconds(500), milliseconds(60'000));
    Census census;
    Time began{};
    const bool counted = attempt(stop, [&] {
      if (!surveyor) surveyor = store::databases::open_surveyor(store_, cluster_, stop);
      surveyor->connect();
      began = transport::now();
      census = surveyor->count();
      rest = std::max(rest, kRestPerCount * (transport::now() - began));
    });
    if (!counted) balancer.on_gap();
    balancing::Advice advice = counted
                                   ? balancer.on_census(began, census)
                                   : balancing::Advice{.note = "the databases cannot be counted"};
    if (role == Role::suspended && advice.due)
      advice.note = "rebalancing is suspended, or a member runs without the autopilot";
    publish(census, advice);
    if (advice.due && role == Role::deciding && options_.mode == AutopilotMode::act) {
      const bool moved = carry_out(surveyor->admin(), census.directory, advice, stop);
      balancer.on_attempt(transport::now(), moved);
      continue;
    }
    std::unique_lock lock(mutex_);
    // The error of a move stays visible until that is tried again.
    if (counted && (advice.due || (!advice.move && advice.resume.empty()))) report_.error.clear();
    changed_.wait_for(lock, rest, [&] { return stop.stop_requested(); });
  }
}

void DatabasePilot::publish(const Census& census, const balancing::Advice& advice) {
  std::unique_lock lock(mutex_);
  report_.show(census.directory, advice);
  report_.record(census.directory);
  if (!advice.due || !advice.move) return logged_.clear();
  const DatabaseReport::Move move = report_.moves.front();
  lock.unlock();
  const std::string subject = "type=" + move.type + " from=" + move.from + " to=" + move.to;
  if (std::exchange(logged_, subject) == subject) return;
  log_.write(LogLevel::info, "autopilot.database_advice",
             subject + " why=" + move.why + " load=" + std::to_string(move.load) + " mean=" +
                 std::to_string(move.mean) + " shards=" + std::to_string(move.shards.size()));
}

bool DatabasePilot::carry_out(DatabaseAdmin& admin, const store::Directory& directory,
                              const balancing::Advice& advice, const std::stop_token& stop) {
  const std::string& type = advice.move ? advice.move->type : advice.resume;
  const auto progress = [&](const store::MoveProgress& step) {
    if (stop.stop_requested()) throw ResultError(Status(Errc::stopped));
    const std::lock_guard lock(mutex_);
    report_.error.clear();
    report_.note = "moving " + type + " to '" + step.to + "': " + std::to_string(step.written) +
                   " rows written";
  };
  return attempt(stop, [&] {
    store::MoveOptions options{.version = directory.version};
    if (const auto& move = advice.move) {
      options.cause = balancing::kCauses.at(move->measure);
      admin.move(type, move->shards, directory.databases[move->to].name, options, progress);
    } else {
      admin.resume(type, options, progress);
    }
    log_.write(LogLevel::info, "autopilot.database_moved",
               "type=" + type + "; the old copy is kept until `store move --drop-source`");
  });
}

bool DatabasePilot::attempt(const std::stop_token& stop, const std::function<void()>& work) {
  const std::string failure = failure_of(work);
  if (failure.empty() || stop.stop_requested()) return failure.empty();
  std::unique_lock lock(mutex_);
  const bool is_news = std::exchange(report_.error, failure) != failure;
  lock.unlock();
  if (is_news) log_.write(LogLevel::warn, "autopilot.database_failed", "error=" + failure);
  return false;
}

}  // namespace shardbus::runtime
