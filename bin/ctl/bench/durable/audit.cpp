#include "ctl/bench/durable/audit.hpp"

#include <algorithm>

#include "ctl/bench/durable/interrupt.hpp"
#include "ctl/store/await.hpp"

namespace shardbusctl::bench {
namespace {

struct AddedEvent {
  std::uint64_t add = 0;
  MSGPACK_DEFINE_MAP(add)
};

std::uint64_t stored_total(const shardbus::store::StoredEntity& entity) {
  if (!entity.fault) fail(entity.fault);
  std::uint64_t total =
      entity.state.data ? shardbus::unpack<std::uint64_t>(*entity.state.data).value() : 0;
  for (const auto& event : entity.events) {
    const auto added = shardbus::unpack<AddedEvent>(event.data);
    total += added.value().add;
  }
  return total;
}

}  // namespace

CounterAudit audit_counters(shardbus::Store& store, const std::vector<CounterAccount>& accounts) {
  CounterAudit audit;
  for (std::size_t next = 0; next < accounts.size();) {
    fail_if_interrupted();
    std::vector<shardbus::store::EntityKey> keys;
    for (std::size_t key = next; key < std::min(next + 1000, accounts.size()); ++key)
      keys.push_back({"counter", std::to_string(key)});
    const auto found = await_store<std::vector<shardbus::store::StoredEntity>>(
        [&](auto done) { store.load(std::move(keys), std::move(done)); });
    if (!found) fail(found.error());
    for (const auto& entity : *found) {
      const CounterAccount& account = accounts.at(next++);
      const std::uint64_t total = stored_total(entity);
      audit.acknowledged += account.acknowledged;
      audit.stored += total;
      audit.lost += account.acknowledged - std::min(total, account.acknowledged);
      audit.duplicates += total - std::min(total, account.sent);
    }
  }
  return audit;
}

}  // namespace shardbusctl::bench
