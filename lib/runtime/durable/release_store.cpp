#include "runtime/durable/release_store.hpp"

#include <future>

namespace shardbus::runtime {
namespace {

std::vector<store::EntityKey> keys_of_histories(const std::vector<std::string>& types) {
  std::vector<store::EntityKey> keys;
  keys.reserve(types.size());
  for (const std::string& type : types) keys.push_back({kReleasesType, type});
  return keys;
}

Result<TypeReleases::Stored> decode_history(const store::StoredEntity& entity) {
  if (!entity.fault) return entity.fault;
  if (entity.state.data == nullptr) return TypeReleases::Stored{{}, entity.revision};
  if (entity.state.version != release::History::kFormat) {
    return Status(Errc::version_mismatch, "the stored list of releases has format " +
                                              std::to_string(entity.state.version) +
                                              "; upgrade this node");
  }
  Result<release::History> history = release::History::decode(*entity.state.data);
  if (!history) return history.error();
  return TypeReleases::Stored{std::move(*history), entity.revision};
}

}  // namespace

ReleaseStore::ReleaseStore(DataContext& context, std::shared_ptr<Completions> completions)
    : documents_(context, std::move(completions), kReleasesType) {}

void ReleaseStore::read(const std::vector<std::string>& types,
                        std::function<void(Result<Read>)> done) {
  documents_.read(types, [types, done = std::move(done)](const DocumentStore::Loaded& loaded) {
    if (!loaded) return done(loaded.error());
    Read found;
    for (std::size_t i = 0; i < loaded->size(); ++i)
      found.emplace(types.at(i), decode_history((*loaded)[i]));
    done(std::move(found));
  });
}

void ReleaseStore::write(Histories histories, std::function<void(Status)> done) {
  auto make = [histories = std::move(histories)](std::int64_t /*now_ms*/,
                                                 std::uint64_t /*timeline*/) {
    DocumentStore::Writes writes;
    for (const auto& [type, stored] : histories)
      writes.push_back(DocumentStore::replacement(type, stored.revision, release::History::kFormat,
                                                  stored.history.encode()));
    return writes;
  };
  documents_.write(std::move(make), std::move(done));
}

ReleaseStore::Histories ReleaseStore::read_all(Store& store, std::vector<std::string> types) {
  std::ranges::copy(store.describe().types, std::back_inserter(types));
  std::erase_if(types, [](const std::string& type) { return type.starts_with('$'); });
  Histories histories;
  while (!types.empty()) {
    using Loaded = Result<std::vector<store::StoredEntity>>;
    const auto promise = std::make_shared<std::promise<Loaded>>();
    std::future<Loaded> future = promise->get_future();
    store.load(keys_of_histories(types),
               [promise](Loaded loaded) { promise->set_value(std::move(loaded)); });
    const Loaded loaded = future.get();
    if (!loaded || loaded->empty()) break;
    for (std::size_t i = 0; i < loaded->size(); ++i) {
      Result<TypeReleases::Stored> one = decode_history((*loaded)[i]);
      if (one && one->revision > 0) histories.emplace(types.at(i), std::move(*one));
    }
    types.erase(types.begin(), types.begin() + std::ssize(*loaded));
  }
  return histories;
}

}  // namespace shardbus::runtime
