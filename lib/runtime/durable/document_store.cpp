#include "runtime/durable/document_store.hpp"

namespace shardbus::runtime {

DocumentStore::DocumentStore(DataContext& context, std::shared_ptr<Completions> completions,
                             std::string type)
    : context_(context), completions_(std::move(completions)), type_(std::move(type)) {
  const NodeInfo& self = context.config.self;
  owner_ = {node_key(type_ + self.name, self.incarnation).value, self.name, self.incarnation};
}

store::EntityWrite DocumentStore::replacement(const std::string& id, std::uint64_t revision,
                                              std::uint32_t format, std::string data) {
  return {id, revision, revision + 1,
          store::State{revision + 1, format, std::make_shared<const std::string>(std::move(data))}};
}

void DocumentStore::read(const std::vector<std::string>& ids,
                         std::function<void(const Loaded&)> done) {
  busy_ = true;
  std::vector<store::EntityKey> keys;
  keys.reserve(ids.size());
  for (const std::string& id : ids) keys.push_back({type_, id});
  auto ended = [this, done = std::move(done)](const Loaded& loaded) {
    busy_ = false;
    done(loaded);
  };
  context_.config.store.custom->load(std::move(keys), completions_->into_pass(std::move(ended)));
}

void DocumentStore::write(Make make, std::function<void(Status)> done) {
  constexpr milliseconds kLeaseMax{2000};  // a node that dies with it delays the next write
  busy_ = true;
  auto granted = [this, make = std::move(make),
                  done = std::move(done)](const Result<Store::Timed<store::Lease>>& leases) {
    busy_ = leases && leases->results.front().granted;
    if (busy_)
      return commit(make(leases->now_ms, leases->results.front().timeline), leases->results.front(),
                    done);
    done(leases ? Status(Errc::busy, "another node is changing " + type_) : leases.error());
  };
  const StoreOptions& options = context_.config.store;
  options.custom->acquire(owner_, std::min(options.lease_time, kLeaseMax),
                          {{.type = type_, .layout = "1"}},
                          completions_->into_pass(std::move(granted)));
}

void DocumentStore::commit(Writes writes, const store::Lease& lease,
                           std::function<void(Status)> done) {
  auto ended = [this, lease, releases_only = writes.empty(),
                done = std::move(done)](const Result<std::vector<store::Outcome>>& outcomes) {
    busy_ = false;
    Status outcome = outcomes ? Status() : outcomes.error();
    if (outcomes && outcomes->front() != store::Outcome::committed)
      outcome = {Errc::busy, "another node has changed " + type_};
    if (!outcomes || outcomes->front() != store::Outcome::conflict || releases_only)
      return done(outcome);
    busy_ = true;  // a commit that fails keeps its lease
    commit({}, lease, [done, outcome](const Status& /*released*/) { done(outcome); });
  };
  store::Commit commit{owner_.key, ++commits_};
  commit.shards.push_back(
      {{type_, 0, lease.epoch, owner_.key, lease.timeline}, std::move(writes), true});
  commit.older_readers = context_.has_older_member();
  context_.config.store.custom->commit(std::make_shared<const store::Commit>(std::move(commit)),
                                       completions_->into_pass(std::move(ended)));
}

}  // namespace shardbus::runtime
