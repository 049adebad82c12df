// Uses a Store as one node does, and waits for the results.
#pragma once

#include <atomic>
#include <thread>

#include "base/model/family_maps.hpp"
#include "shardbus/store.hpp"

namespace shardbus::store::test {

using namespace std::chrono_literals;
using namespace std::string_literals;
using Outcomes = std::vector<Outcome>;

// Throws if the condition does not come true.
inline void eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + 60s;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("waited in vain");
    std::this_thread::sleep_for(5ms);
  }
}

template <class T>
class Pending {
 public:
  Store::Done<T> done() {
    return [slot = slot_](Result<T> result) {
      if (slot->ready) std::abort();  // called twice
      slot->result.emplace(std::move(result));
      slot->ready = true;
      slot->ready.notify_all();
    };
  }
  [[nodiscard]] bool ready() const { return slot_->ready; }
  Status status() { return wait() ? Status() : wait().error(); }
  T get() { return std::move(wait().value()); }

 private:
  struct Slot {
    std::optional<Result<T>> result;
    std::atomic<bool> ready = false;
  };

  Result<T>& wait() {
    slot_->ready.wait(false);
    return *slot_->result;  // NOLINT(bugprone-unchecked-optional-access): set before `ready`
  }

  std::shared_ptr<Slot> slot_ = std::make_shared<Slot>();
};

inline State state_at(std::uint64_t revision, std::string data) {
  return {revision, 1, std::make_shared<const std::string>(std::move(data))};
}
inline EntityWrite put(std::string id, std::uint64_t revision, std::string data) {
  return {std::move(id), revision - 1, revision, state_at(revision, std::move(data))};
}
inline EntityWrite append(std::string id, std::uint64_t revision, std::string data) {
  return {std::move(id), revision - 1, revision, {}, 0, {{revision, 1, std::move(data)}}};
}
inline EntityWrite with_view(EntityWrite write, std::string view) {
  write.view = std::move(view);
  return write;
}
inline EntityWrite erase_at(std::string id, std::uint64_t revision) {
  return {std::move(id), revision - 1, revision, State{revision}, revision};
}

struct Caller {
  std::shared_ptr<Store> store;
  std::uint64_t key = 1;
  std::string type = "cart";
  std::uint64_t number = 0;

  template <class T, class Method, class... Arguments>
  Pending<T> call(Method method, Arguments... arguments) const {
    Pending<T> pending;
    ((*store).*method)(std::move(arguments)..., pending.done());
    return pending;
  }

  auto start_acquire(std::vector<LeaseRequest> requests, milliseconds time = 1h) const {
    return call<Store::Timed<Lease>>(&Store::acquire, Owner{key, "node" + std::to_string(key), 7},
                                     time, std::move(requests));
  }
  Lease acquire(const LeaseRequest& request, milliseconds time = 1h) const {
    return start_acquire({request}, time).get().results.at(0);
  }
  Fence own(std::uint32_t shard, std::uint64_t displace = 0, milliseconds time = 1h) const {
    const Lease lease = acquire({type, shard, "", displace}, time);
    if (!lease.granted) throw std::runtime_error("the lease was not granted");
    return {type, shard, lease.epoch};
  }
  Outcomes renew(std::vector<Fence> fences, milliseconds time = 1h) const {
    return call<Store::Timed<Outcome>>(&Store::renew, time, std::move(fences)).get().results;
  }

  Pending<Outcome> start_repartition(Partition map, std::vector<std::uint32_t> shards) const {
    return call<Outcome>(&Store::repartition, std::move(map), std::move(shards));
  }
  Outcome repartition(Partition map, std::vector<std::uint32_t> shards = {}) const {
    return start_repartition(std::move(map), std::move(shards)).get();
  }

  Partition newest_partition(std::string name, std::string layout) const {
    return call<Partition>(&Store::newest_partition, std::move(name), std::move(layout)).get();
  }

  std::vector<Partition> family_partitions(std::vector<Family> families) const {
    Pending<std::vector<Partition>> pending;
    dynamic_cast<FamilyMapStore&>(*store).family_partitions(std::move(families), pending.done());
    return pending.get();
  }
  Pending<Outcome> start_replacing(Partition old, Partition next,
                                   std::vector<std::uint32_t> shards = {}) const {
    Pending<Outcome> pending;
    dynamic_cast<FamilyMapStore&>(*store).replace_partition(std::move(old), std::move(next),
                                                            std::move(shards), pending.done());
    return pending;
  }

  std::shared_ptr<const Commit> next(std::vector<ShardCommit> shards) {
    return std::make_shared<const Commit>(Commit{key, ++number, std::move(shards)});
  }
  Pending<Outcomes> send(std::shared_ptr<const Commit> commit) const {
    return call<Outcomes>(&Store::commit, std::move(commit));
  }
  Outcomes commit(std::vector<ShardCommit> shards) { return send(next(std::move(shards))).get(); }
  Pending<Outcomes> start_write(const Fence& fence, const EntityWrite& one) {
    return send(next({{fence, {one}}}));
  }
  Outcome write(const Fence& fence, const EntityWrite& one) {
    return start_write(fence, one).get().at(0);
  }
  Outcome check(const Fence& fence) { return commit({{fence}}).at(0); }
  Outcome release(const Fence& fence) { return commit({{fence, {}, true}}).at(0); }

  auto start_load(std::vector<EntityKey> keys) const {
    return call<std::vector<StoredEntity>>(&Store::load, std::move(keys));
  }
  Status probe() const { return start_load({{type, "x"}}).status(); }
  StoredEntity load(const std::string& id) const { return start_load({{type, id}}).get().at(0); }
  std::string state(const std::string& id) const {
    const StoredEntity entity = load(id);
    entity.fault.check();
    return entity.state.data ? *entity.state.data : "(none)";
  }
  auto operations(std::vector<OperationKey> keys) const {
    using Found = std::vector<std::optional<Operation>>;
    return call<Found>(&Store::find_operations, std::move(keys)).get();
  }
  // Without an id if there is none.
  Operation operation(const std::string& entity, const std::string& id) const {
    return operations({{{type, entity}, id}}).at(0).value_or(Operation{});
  }
  auto due(DueQuery query) const {
    return call<std::vector<std::string>>(&Store::find_due, std::move(query)).get();
  }
  auto events(const std::string& id, std::uint64_t after = 0, std::uint32_t limit = 1000) const {
    return call<std::vector<Event>>(&Store::events, EntityKey{type, id}, after, limit).get();
  }
  auto dead_letters(std::uint64_t after = 0, std::uint32_t limit = 1000) const {
    return call<std::vector<DeadLetter>>(&Store::dead_letters, after, limit).get();
  }
  std::uint64_t remove_dead_letters(std::uint64_t to) const {
    return call<std::uint64_t>(&Store::remove_dead_letters, to).get();
  }
  // Each id followed by its view, from all pages.
  std::vector<std::string> scan(bool views = true, std::uint32_t limit = 2) const {
    std::vector<std::string> all;
    ScanPage page;
    do {
      page = call<ScanPage>(&Store::scan, Scan{type, views, page.next, limit}).get();
      for (const ScanPage::Entry& entry : page.entries) all.push_back(entry.id + entry.view);
    } while (!page.next.empty());
    return all;
  }
  auto summary() const { return call<std::vector<TypeSummary>>(&Store::summarize).get(); }
};

inline std::shared_ptr<Store> open_url(const std::string& url, milliseconds timeout = 60s) {
  return open_store({.url = url, .timeout = timeout}, "shardbus").value();
}

// On a busy machine, opening may itself take longer than a short timeout.
inline std::shared_ptr<Store> open_impatient(const std::string& url, milliseconds timeout) {
  std::shared_ptr<Store> store;
  eventually([&] {
    auto opened = open_store({.url = url, .timeout = timeout}, "shardbus");
    if (opened) store = std::move(opened).value();
    return store != nullptr;
  });
  return store;
}

inline Status open_error(const std::string& url, StoreAccess access = StoreAccess::read_write) {
  const auto opened = open_store({.url = url}, "shardbus", access);
  return opened ? Status() : opened.error();
}

}  // namespace shardbus::store::test
