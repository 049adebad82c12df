// Remembered ids, each in the database of its shard.
#include <future>
#include <thread>

#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {
namespace {

class RoutedRememberStore final : public RememberStore {
 public:
  explicit RoutedRememberStore(std::shared_ptr<Routing> routing) : routing_(std::move(routing)) {}

  Result<std::vector<RememberedId>> load(const std::string& type, std::uint32_t shard,
                                         std::uint32_t shard_count) override {
    const EntityKey key{type, {}, shard};
    for (int attempt = 0;; ++attempt) {
      auto ids = part(routing_->home(key))->load(type, shard, shard_count);
      if (ids || !find_again(ids.error(), {key}, attempt)) return ids;
    }
  }

  Status write(const std::vector<RememberChange>& changes) override {
    return write_from(changes, 0);
  }

 private:
  // A database that fails does not keep the others from being written.
  Status write_from(const std::vector<RememberChange>& changes, int attempt) {
    std::map<std::uint32_t, std::vector<RememberChange>> parts;
    std::map<std::pair<std::string, std::uint32_t>, std::uint32_t> homes;  // keeps an id's order
    for (const RememberChange& change : changes) {
      const auto [home, added] = homes.try_emplace({change.type, change.shard});
      if (added) home->second = routing_->home({change.type, {}, change.shard});
      parts[home->second].push_back(change);
    }
    Status failure;
    for (const auto& [database, some] : parts) {
      Status status = part(database)->write(some);
      if (status) continue;
      std::vector<EntityKey> keys;
      for (const auto& [shard, home] : homes) {
        if (home == database) keys.push_back({shard.first, {}, shard.second});
      }
      if (find_again(status, std::move(keys), attempt)) status = write_from(some, attempt + 1);
      if (!status) failure = status;
    }
    return failure;
  }

  [[nodiscard]] std::shared_ptr<RememberStore> part(std::uint32_t database) const {
    return routing_->pools().at(database)->remember_store();
  }

  // True if the call went to the wrong database, and should be repeated.
  bool find_again(const Status& error, std::vector<EntityKey> keys, int attempt) {
    constexpr int kAttemptsMax = 8;
    if (!is_moved_error(error) || attempt == kAttemptsMax) return false;
    std::this_thread::sleep_for(milliseconds(10 * attempt));
    std::promise<void> promise;
    const std::future<void> found = promise.get_future();
    routing_->locate(std::move(keys),
                     [kept = std::move(promise)](const auto&) mutable { kept.set_value(); });
    found.wait();
    return true;
  }

  std::shared_ptr<Routing> routing_;
};

}  // namespace

std::shared_ptr<RememberStore> routed_remember_store(std::shared_ptr<Routing> routing) {
  return std::make_shared<RoutedRememberStore>(std::move(routing));
}

}  // namespace shardbus::store::databases
