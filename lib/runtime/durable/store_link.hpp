// The store as the parts of one data plane see it: its health, its clock, and the way back.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "runtime/entity/completions.hpp"
#include "runtime/shared/context.hpp"
#include "shardbus/databases.hpp"

namespace shardbus::runtime {

class StoreLink {
 public:
  static constexpr Duration kRetryDelay = milliseconds(100);

  StoreLink(DataContext& context, std::shared_ptr<Completions> completions);

  [[nodiscard]] Store& store() const { return *context_.config.store.custom; }
  // Null if the store has only database 0.
  [[nodiscard]] DatabaseSet* databases() const { return databases_; }
  // Keep it only for the length of a call. Threads: any.
  [[nodiscard]] std::shared_ptr<Store> database(std::uint32_t number) const {
    return databases_ != nullptr ? databases_->database(number) : context_.config.store.custom;
  }
  [[nodiscard]] const std::shared_ptr<Completions>& completions() const { return completions_; }
  // The callback of a call to a database. `handle` gets the result within a pass.
  template <class Handle>
  auto then(std::uint32_t database, Handle handle) {
    return completions_->into_pass(
        // NOLINTNEXTLINE(performance-unnecessary-value-param): some handlers keep it
        [this, database, handle = std::move(handle)](auto result) mutable {
          result ? on_success(database) : on_failure(database, result.error());
          handle(std::move(result));
        });
  }

  // Likewise for a commit. A database that refuses its rows is not failing.
  template <class Handle>
  auto after_commit(std::uint32_t database, Handle handle) {
    return completions_->into_pass(
        // NOLINTNEXTLINE(performance-unnecessary-value-param): some handlers keep it
        [this, database, handle = std::move(handle)](auto result) mutable {
          const bool works = result || result.error().cause() == kCauseRowRefused;
          works ? on_success(database) : on_failure(database, result.error());
          handle(std::move(result));
        });
  }

  // The error of the database's last call; empty if that succeeded.
  [[nodiscard]] const std::string& failure(std::uint32_t database) const;
  [[nodiscard]] Time failing_since(std::uint32_t database) const;

  // Like Store::renew for the lease time. It also keeps `silent_at`.
  void renew(std::uint32_t database, std::vector<store::Fence> fences,
             std::function<void(Result<Store::Timed<store::Outcome>>)> done);
  // From then on, the database has left this node's renewals unconfirmed for too long.
  [[nodiscard]] Time silent_at(std::uint32_t database) const {
    const auto found = unconfirmed_.find(database);
    return found == unconfirmed_.end() ? kNever : found->second + patience();
  }
  [[nodiscard]] Duration renewal_interval() const { return context_.config.store.lease_time / 4; }
  [[nodiscard]] Duration patience() const {
    return std::max<Duration>(renewal_interval(), milliseconds(750));
  }

  // An acquisition or renewal was confirmed.
  // A database's clock showed `now_ms` at some point since `sent`.
  void observe_clock(std::uint32_t database, Time sent, std::int64_t now_ms);
  // These two convert from and to DataContext::app_time.
  [[nodiscard]] std::int64_t store_time(Time time) const {
    return std::chrono::floor<milliseconds>(time.time_since_epoch() + offset_).count();
  }
  [[nodiscard]] Time local_time(std::int64_t time_ms) const {
    return Time{milliseconds(time_ms) - offset_};
  }
  // The earliest store time that is surely not before `time`. A test's clock is exact.
  [[nodiscard]] std::int64_t due_time(Time time) const {
    return store_time(time) + (context_.config.test == nullptr ? 1 : 0);
  }

 private:
  struct Outage {
    std::string error;
    Time since{};
  };

  void on_success(std::uint32_t database);
  void on_failure(std::uint32_t database, const Status& error);

  DataContext& context_;
  std::shared_ptr<Completions> completions_;
  DatabaseSet* const databases_;
  std::map<std::uint32_t, Outage> outages_;
  std::map<std::uint32_t, Time> unconfirmed_;  // since when
  std::map<std::uint32_t, Duration> offsets_;  // of each database's clock
  Duration offset_ = Duration::min();          // of the store's time
};

}  // namespace shardbus::runtime
