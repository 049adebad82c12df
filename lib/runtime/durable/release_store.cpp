#include "runtime/durable/release_store.hpp"

#include <future>

namespace shardbus::runtime {
namespace {

constexpr const char* kReleasesType = "$releases";
constexpr milliseconds kReleasesLeaseMax{2000};  // a node that dies with it delays new releases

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
    : context_(context), completions_(std::move(completions)) {
  const NodeInfo& self = context.config.self;
  owner_ = {node_key(kReleasesType + self.name, self.incarnation).value, self.name,
            self.incarnation};
}

void ReleaseStore::read(std::vector<std::string> types, std::function<void(Result<Read>)> done) {
  busy_ = true;
  std::vector<store::EntityKey> keys = keys_of_histories(types);
  auto decode = [this, types = std::move(types),
                 done = std::move(done)](const Result<std::vector<store::StoredEntity>>& loaded) {
    busy_ = false;
    if (!loaded) return done(loaded.error());
    Read found;
    for (std::size_t i = 0; i < loaded->size(); ++i)
      found.emplace(types.at(i), decode_history((*loaded)[i]));
    done(std::move(found));
  };
  context_.config.store.custom->load(std::move(keys), completions_->into_pass(std::move(decode)));
}

void ReleaseStore::write(Histories histories, std::function<void(Status)> done) {
  busy_ = true;
  auto granted = [this, histories = std::move(histories),
                  done = std::move(done)](const Result<Store::Timed<store::Lease>>& leases) {
    busy_ = leases && leases->results.front().granted;
    if (busy_) return commit(histories, leases->results.front(), done);
    done(leases ? Status(Errc::busy, "another node is storing a release") : leases.error());
  };
  const StoreOptions& options = context_.config.store;
  options.custom->acquire(owner_, std::min(options.lease_time, kReleasesLeaseMax),
                          {{.type = kReleasesType, .layout = "1"}},
                          completions_->into_pass(std::move(granted)));
}

void ReleaseStore::commit(const Histories& histories, const store::Lease& lease,
                          std::function<void(Status)> done) {
  store::ShardCommit shard{.fence = {kReleasesType, 0, lease.epoch, owner_.key, lease.timeline},
                           .release = true};
  for (const auto& [type, stored] : histories) {
    const std::uint64_t next = stored.revision + 1;
    const auto data = std::make_shared<const std::string>(stored.history.encode());
    shard.writes.push_back(
        {type, stored.revision, next, store::State{next, release::History::kFormat, data}});
  }
  const bool releases_only = histories.empty();
  auto ended = [this, lease, releases_only,
                done = std::move(done)](const Result<std::vector<store::Outcome>>& outcomes) {
    busy_ = false;
    Status outcome = outcomes ? Status() : outcomes.error();
    if (outcomes && outcomes->front() != store::Outcome::committed)
      outcome = {Errc::busy, "another node has stored a release"};
    if (!outcomes || outcomes->front() != store::Outcome::conflict || releases_only)
      return done(outcome);
    busy_ = true;  // a commit that fails keeps its lease
    commit({}, lease, [done, outcome](const Status& /*released*/) { done(outcome); });
  };
  store::Commit commit{owner_.key, ++commits_, {std::move(shard)}};
  commit.older_readers = context_.has_older_member();
  context_.config.store.custom->commit(std::make_shared<const store::Commit>(std::move(commit)),
                                       completions_->into_pass(std::move(ended)));
}

ReleaseStore::Histories ReleaseStore::read_all(Store& store) {
  std::vector<std::string> types = store.describe().types;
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
