// The store as the parts of one data plane see it: its health, its clock, and the way back.
#pragma once

#include <memory>
#include <string>

#include "runtime/entity/completions.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

class StoreLink {
 public:
  static constexpr Duration kRetryDelay = milliseconds(100);

  StoreLink(DataContext& context, std::weak_ptr<NodeMessenger> node)
      : context_(context), completions_(std::make_shared<Completions>(std::move(node))) {}

  [[nodiscard]] Store& store() const { return *context_.config.store.custom; }
  [[nodiscard]] const std::shared_ptr<Completions>& completions() const { return completions_; }
  // The callback of a store call. `handle` gets the result within a pass.
  template <class Handle>
  auto then(Handle handle) {
    return completions_->into_pass([this, handle = std::move(handle)](auto result) mutable {
      result ? on_success() : on_failure(result.error());
      handle(std::move(result));
    });
  }

  // The error of the last call; empty if that succeeded.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] Time failing_since() const { return failing_since_; }

  // The store's clock showed `now_ms` at some point since `sent`.
  void observe_clock(Time sent, std::int64_t now_ms);
  [[nodiscard]] std::int64_t store_time(Time time) const {
    return std::chrono::floor<milliseconds>(time.time_since_epoch() + offset_).count();
  }
  [[nodiscard]] Time local_time(std::int64_t time_ms) const {
    return Time{milliseconds(time_ms) - offset_};
  }

 private:
  void on_success();
  void on_failure(const Status& error);

  DataContext& context_;
  std::shared_ptr<Completions> completions_;
  std::string failure_;
  Time failing_since_ = kNever;
  Duration offset_ = Duration::min();
};

}  // namespace shardbus::runtime
