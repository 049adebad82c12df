#include "runtime/durable/store_link.hpp"

#include <algorithm>

namespace shardbus::runtime {

StoreLink::StoreLink(DataContext& context, std::shared_ptr<Completions> completions)
    : context_(context),
      completions_(std::move(completions)),
      databases_(dynamic_cast<DatabaseSet*>(&store())) {
  if (context.config.test != nullptr) offset_ = {};
}

const std::string& StoreLink::failure(std::uint32_t database) const {
  static const std::string kNone;
  const auto found = outages_.find(database);
  return found == outages_.end() ? kNone : found->second.error;
}

Time StoreLink::failing_since(std::uint32_t database) const {
  const auto found = outages_.find(database);
  return found == outages_.end() ? kNever : found->second.since;
}

void StoreLink::on_success(std::uint32_t database) {
  const auto ended = outages_.extract(database);
  if (ended.empty()) return;
  const Duration outage = context_.now - ended.mapped().since;
  context_.listener->log(LogLevel::info, "store.recovered",
                         "after_ms=" + std::to_string(outage / milliseconds(1)) +
                             (database == 0 ? "" : " database=" + std::to_string(database)));
}

void StoreLink::on_failure(std::uint32_t database, const Status& error) {
  const auto [outage, began] = outages_.try_emplace(database, Outage{{}, context_.now});
  if (began) context_.listener->log(LogLevel::error, "store.failed", "error=" + error.message());
  outage->second.error = error.text().empty() ? error.message() : error.text();
}

void StoreLink::renew(std::uint32_t database, std::vector<store::Fence> fences,
                      std::function<void(Result<Store::Timed<store::Outcome>>)> done) {
  unconfirmed_.try_emplace(database, context_.config.clock());
  auto answered = [this, database, sent = context_.now,
                   done = std::move(done)](Result<Store::Timed<store::Outcome>> result) {
    if (result) observe_clock(database, sent, result->now_ms);
    done(std::move(result));
  };
  this->database(database)->renew(context_.config.store.lease_time, std::move(fences),
                                  then(database, std::move(answered)));
}

// An offset moves only as far as it must, so a slow call does not disturb a good estimate. The
// store's time follows one database, or it would jump between their clocks.
void StoreLink::observe_clock(std::uint32_t database, Time sent, std::int64_t now_ms) {
  unconfirmed_.erase(database);
  if (context_.config.test != nullptr) return;
  const Duration lowest = milliseconds(now_ms) - context_.config.clock().time_since_epoch();
  const Duration highest = milliseconds(now_ms + 1) - sent.time_since_epoch();
  const auto adjust = [&](Duration& offset) {
    offset = std::max(lowest, std::min(offset, highest));
  };
  adjust(offsets_.try_emplace(database, lowest).first->second);
  if (database == offsets_.begin()->first) adjust(offset_);
}

}  // namespace shardbus::runtime
