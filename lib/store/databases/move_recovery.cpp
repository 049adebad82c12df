#include "store/databases/move_recovery.hpp"

#include <algorithm>
#include <future>

namespace shardbus::store::databases {
namespace {

// Nothing if it is damaged or too new.
std::optional<DirectoryRecord> readable_directory(Connection& db, const std::string& cluster) {
  try {
    return load_directory(db, cluster);
  } catch (const ResultError& error) {
    const Errc code = error.status().code();
    if (code != Errc::store_corrupt && code != Errc::version_mismatch) throw;
    return std::nullopt;
  }
}

bool is_listed(const Directory& directory, const Database& database) {
  return !database.removed() && std::ranges::any_of(directory.databases, [&](const Database& one) {
    return one.name == database.name || one.identity == database.identity;
  });
}

// False if another process has stored one since it was loaded.
bool try_store_directory(Connection& db, const std::string& cluster, DirectoryRecord& directory) {
  try {
    store_directory(db, cluster, directory);
    return true;
  } catch (const ResultError&) {
    if (load_directory(db, cluster).version == directory.version) throw;
    return false;
  }
}

}  // namespace

void MoveRecovery::compare_all(Connection& first, std::uint64_t run) {
  std::map<std::uint32_t, std::future<Result<ArrivalsByType>>> reads;
  for (const std::uint32_t number : routing_->pools().numbers()) {
    const auto is_due = [run](const Comparison& last) {
      return last.done_in != run && last.tried_in != run;
    };
    if (number == 0 || !with(number, is_due)) continue;
    std::promise<Result<ArrivalsByType>> promise;
    reads[number] = promise.get_future();
    read(number, [kept = std::move(promise)](Result<ArrivalsByType> arrivals) mutable {
      kept.set_value(std::move(arrivals));
    });
  }
  const auto deadline = std::chrono::steady_clock::now() + options_.timeout;
  for (auto& [number, future] : reads) {
    if (future.wait_until(deadline) == std::future_status::ready) {
      if (const Result<ArrivalsByType> found = future.get()) compare(first, run, number, *found);
    }
    with(number, [run](Comparison& last) { last.tried_in = run; });
  }
}

void MoveRecovery::maintain() {
  const std::uint64_t run = routing_->pools().first_run();
  const auto begin = [run](Comparison& last) {
    return last.done_in != run && !std::exchange(last.busy, true);
  };
  for (const std::uint32_t number : routing_->pools().numbers()) {
    if (number == 0 || options_.read_only || !with(number, begin)) continue;
    const auto self = shared_from_this();
    const auto end = [self, number](const Result<bool>&) {
      self->with(number, [](Comparison& last) { last.busy = false; });
    };
    read(number, [=](const Result<ArrivalsByType>& arrivals) {
      if (!arrivals) return end(false);
      const auto work = [=, found = *arrivals](Connection& first) {
        self->compare(first, run, number, found);
        return true;
      };
      self->routing_->pools().run<bool>(0, CallKind::repartition, work, end);
    });
  }
}

void MoveRecovery::read(std::uint32_t number, Store::Done<ArrivalsByType> done) {
  routing_->pools().run<ArrivalsByType>(
      number, CallKind::load,
      [cluster = options_.cluster](Connection& db) { return read_arrivals(db, cluster); },
      std::move(done));
}

// The directory comes first, because nothing would prompt a later node to correct it.
void MoveRecovery::compare(Connection& first, std::uint64_t run, std::uint32_t number,
                           const ArrivalsByType& arrivals) {
  const auto fields = [](const LostMove& move, std::size_t shards) {
    return " type=" + move.type + " shards=" + std::to_string(shards);
  };
  std::vector<LostMove> moves = correct_directory(first, number, arrivals);
  for (const LostMove& move : moves) {
    if (const std::size_t shards = repeat_departure(first, options_, move, number); shards > 0)
      log(LogLevel::warn, "store.move_recovered", number, fields(move, shards));
  }
  if (!moves.empty()) moves = find_lost_moves(first, options_.cluster, arrivals);
  if (with(number, [run](Comparison& last) { return std::exchange(last.done_in, run); }) == run)
    return;
  for (const LostMove& move : moves) {
    if (move.contested.empty()) continue;
    log(LogLevel::error, "store.move_lost", number,
        fields(move, move.contested.size()) +
            " error=the first database has lost their move, and its old copy may have been used; "
            "stop the nodes, keep the copy that has the newest rows, and replace the other "
            "database with `store restore --database`");
  }
}

// Gives the moves that it has found.
std::vector<LostMove> MoveRecovery::correct_directory(Connection& first, std::uint32_t number,
                                                      const ArrivalsByType& arrivals) {
  const std::vector<Database> known = routing_->databases();
  while (true) {
    const std::optional<DirectoryRecord> stored = readable_directory(first, options_.cluster);
    // The `away` rows decide where a shard is, so the departure does without it.
    if (!stored) return find_lost_moves(first, options_.cluster, arrivals);
    DirectoryRecord directory = *stored;
    const auto listed = static_cast<std::uint32_t>(stored->databases.size());
    // The list never gets shorter, except by a lost `store add`.
    for (std::uint32_t lost = listed; lost <= number; ++lost) {
      if (is_listed(*stored, known.at(lost))) return {};  // It was added again since.
      directory.databases.push_back(known[lost]);
    }
    if (directory.databases[number].identity != known.at(number).identity) return {};
    std::vector<LostMove> moves = find_lost_moves(first, options_.cluster, arrivals);
    for (const LostMove& move : moves) record_lost_move(directory, move, number);
    if (directory != *stored && !try_store_directory(first, options_.cluster, directory)) continue;
    for (std::uint32_t lost = listed; lost <= number; ++lost) {
      if (lost != 0 && !known[lost].removed()) log(LogLevel::warn, "store.relisted", lost, "");
    }
    return moves;
  }
}

void MoveRecovery::log(LogLevel level, std::string_view event, std::uint32_t number,
                       const std::string& rest) {
  routing_->pools().log(level, event, "database=" + routing_->databases().at(number).name + rest);
}

}  // namespace shardbus::store::databases
