#include "runtime/subscriptions/damaged_start.hpp"

#include <future>

#include "runtime/durable/release_store.hpp"
#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {
namespace {

template <class Row, class Call>
Result<std::vector<Row>> await_rows(const Call& call) {
  const auto promise = std::make_shared<std::promise<Result<std::vector<Row>>>>();
  auto future = promise->get_future();
  call([promise](Result<std::vector<Row>> rows) { promise->set_value(std::move(rows)); });
  return future.get();
}

}  // namespace

std::vector<std::string> possible_subscribers(Store& store) {
  auto* const reader = dynamic_cast<BacklogReader*>(&store);
  if (reader == nullptr || std::ranges::count(store.describe().types, kRegistryType) == 0)
    return {};
  const auto loaded = await_rows<store::StoredEntity>([&store](auto done) {
    store.load({{kRegistryType, kRegistryId}}, std::move(done));
  });
  const bool is_damaged =
      loaded ? !decode_registry(loaded->at(0)) : loaded.error().code() == Errc::store_corrupt;
  if (!is_damaged) return {};
  std::vector<std::string> types;
  BacklogQuery query{.type = runtime::kReleasesType, .every_entity = true};
  query.in_first_database = true;
  while (true) {
    const auto page =
        await_rows<BacklogRow>([&](auto done) { reader->read_backlog(query, std::move(done)); });
    if (!page) return types;
    for (const BacklogRow& row : *page) types.push_back(row.id);
    if (!query.continue_after(*page)) return types;
  }
}

}  // namespace shardbus::subscription
