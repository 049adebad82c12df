#include "runtime/subscriptions/registry_keeper.hpp"

#include "base/model/epoch_floor.hpp"
#include "wire/writer.hpp"

namespace shardbus::subscription {
namespace {

constexpr std::size_t kWaitingMax = 1024;
// Members are told of each change, so this only covers a lost message.
constexpr Duration kRegistryPoll = std::chrono::seconds(2);

}  // namespace

Result<Registry> decode_registry(const store::StoredEntity& entity) {
  if (!entity.fault) return entity.fault;
  if (entity.state.data == nullptr) return Registry();
  if (entity.state.version == Registry::kFormat) return Registry::decode(*entity.state.data);
  return Status(Errc::version_mismatch, "the stored list of subscriptions has format " +
                                            std::to_string(entity.state.version) +
                                            "; upgrade this node");
}

Status unknown_subscription(const Key& key) {
  return {Errc::invalid_argument, "`" + key.first + "` has no subscription to `" + key.second +
                                      "`; `shardbusctl subscriptions` lists them"};
}

std::string sync_request(std::string_view action, const Key& key) {
  std::string request;
  wire::Writer out(request);
  out.map(3);
  for (const std::string_view text : std::initializer_list<std::string_view>{
           "action", action, "receiver", key.first, "source", key.second})
    out.str(text);
  return request;
}

Status outcome_of_sync(const std::string& member, const ReplyView& reply) {
  const bool lacks_store = reply.error == Errc::config_mismatch;
  if (reply.ok() || lacks_store) return {};
  return {Errc::not_ready, "the member " + member + " has not read the list of subscriptions (" +
                               reply.status().message() +
                               "); check that node and the databases, and try again"};
}

RegistryKeeper::RegistryKeeper(const Parts& parts, TimelineFence& fence)
    : parts_(parts),
      fence_(fence),
      store_(parts.context, parts.link.completions(), kRegistryType) {}

const SubscriptionSpec* RegistryKeeper::declared(const Subscription& subscription) const {
  const auto found = declared_.find({subscription.receiver, subscription.source});
  return found == declared_.end() ? nullptr : &found->second.spec;
}

bool RegistryKeeper::needs_start(const Key& key) const {
  const auto found = declared_.find(key);
  return found != declared_.end() && found->second.needs_start;
}

bool RegistryKeeper::marks(const Key& key) const {
  const Subscription* const stored = registry_.find(key.first, key.second);
  return (stored != nullptr && !stored->removed) || unlisted_.has(key.first, key.second);
}

std::map<Key, SubscriptionSpec> RegistryKeeper::hosted() const {
  std::map<Key, SubscriptionSpec> found;
  for (const auto& [key, one] : declared_) {
    if (one.here) found.emplace(key, one.spec);
  }
  return found;
}

// The registry is in the first database, whose outage must not stop the shards of the others. A
// member's copy is enough for them, because no sweep begins before all members have read the
// change. Nor may a damaged registry stop the writers. A sweep makes up for what they have missed.
bool RegistryKeeper::knows_enough(DurableShard& shard) {
  if (shard.awaited_registry == 0) shard.awaited_registry = reads_.demanded = reads_.begun + 1;
  // What is written here after a receiver has attached here must have its mark.
  const auto is_unstored = [&](const auto& one) {
    const auto& [receiver, source] = one.first;
    return one.second.here && source == shard.type() && registry_.find(receiver, source) == nullptr;
  };
  if (reads_.succeeded >= shard.awaited_registry)
    return !has_news_ || !failure_ || std::ranges::none_of(declared_, is_unstored);
  const bool has_copy =
      shard.database != 0 && (has_read_as_member() || unused_ == Unused::confirmed);
  if (reads_.failed < shard.awaited_registry || !(has_copy || is_damaged())) return false;
  served_unread_ = true;
  return true;
}

void RegistryKeeper::succeed(const RegistryKeeper& former) {
  was_unused_ =
      former.registry_.all().empty() && (former.has_read_as_member() || former.was_unused_);
  custody_ = former.custody_;
  served_unread_ = former.served_unread_ || former.owes_sweeps_;
  unlisted_ = former.unlisted_;
  unlisted_.on_read(former.registry_, registry_);  // the first read shows which are really lost
}

// The first subscription may have begun, and ended its sweep, while this node was no member.
void RegistryKeeper::confirm_unused() {
  if (!was_unused_ || unused_ != Unused::unconfirmed || reads_.at_join == 0 || has_read_as_member())
    return;
  unused_ = Unused::asked;
  std::string request;
  wire::Writer to(request);
  to.map(1);
  to.str("action");
  to.str(kUnusedAction);
  const auto agreed = std::make_shared<bool>(true);
  parts_.ask_members(
      kSyncMethod, request,
      [agreed](const std::string& /*name*/, const ReplyView& reply) {
        const bool has_no_copy =
            reply.error == Errc::config_mismatch || reply.error == Errc::no_such_method;
        *agreed &= reply.ok() || has_no_copy;
      },
      [this, agreed] { unused_ = *agreed ? Unused::confirmed : Unused::unconfirmed; });
}

void RegistryKeeper::refresh(Done done) {
  if (refreshes_.size() >= kWaitingMax)
    return done({Errc::busy, "too many calls wait for the list of subscriptions"});
  refreshes_.push_back(std::move(done));
}

void RegistryKeeper::reach_databases(const std::string& type, Done done) {
  if (parts_.servers().empty()) return done({});
  auto read = [this, then = std::move(done)](const Result<std::vector<BacklogRow>>& rows) {
    review_servers();
    then(rows ? Status() : rows.error());
  };
  dynamic_cast<BacklogReader&>(parts_.link.store())
      .read_backlog({.type = type, .limit = 1, .every_entity = true},
                    parts_.link.completions()->into_pass(std::move(read)));
}

void RegistryKeeper::queue(Change change) {
  if (edits_.size() >= kWaitingMax)
    return change.done({Errc::busy, "too many subscriptions are being changed"});
  edits_.push_back(std::move(change));
}

Time RegistryKeeper::next_read() const {
  if (is_calling()) return kNever;
  return has_work() ? not_before_ : next_poll_;
}

void RegistryKeeper::step() {
  if (reads_.at_join == 0 && parts_.link.databases() != nullptr && !parts_.context.joining)
    reads_.at_join = reads_.demanded = reads_.begun + 1;
  if (seen_releases_ != parts_.catalog.release_changes()) review_releases();
  if (seen_grants_ != parts_.leases.grants() && !registry_.all().empty()) {
    seen_grants_ = parts_.leases.grants();
    review_servers();
  }
  if (next_read() <= parts_.context.now) read();
  moves_.step();
}

void RegistryKeeper::review_releases() {
  seen_releases_ = parts_.catalog.release_changes();
  if (is_damaged_) presume_declared();
  std::map<Key, Declared> found;
  for (const auto& [type, releases] : parts_.catalog.releases()) {
    for (const release::Release& one : releases.history().releases()) {
      for (const auto& [source, spec] : one.description->subscriptions) {
        if (!releases.runs(one.description->digest)) continue;
        const auto known = declared_.find({type, source});
        const Time since =
            known == declared_.end() ? parts_.context.app_now() : known->second.since;
        Declared& latest = found[{type, source}];
        latest = {spec, since, releases.is_hosted(),
                  latest.needs_start || spec.after != SubscriptionSpec::After::zero};
      }
    }
  }
  if (found.empty() && declared_.empty()) return;
  declared_ = std::move(found);
  ++changes_;
  reads_.demanded = reads_.begun + 1;
  for (const auto& [key, one] : declared_) {
    if (!one.here || registry_.find(key.first, key.second) != nullptr) continue;
    has_news_ = true;
    for (DurableShard* const shard : parts_.source_shards(key.second))
      shard->knows_releases = false;  // so that it asks `may_serve` again
  }
}

// A subscriber may have no host just now, so all its releases count.
void RegistryKeeper::presume_declared() {
  for (const auto& [type, releases] : parts_.catalog.releases()) {
    for (const release::Release& one : releases.history().releases()) {
      for (const auto& [source, spec] : one.description->subscriptions) {
        if (registry_.find(type, source) == nullptr) unlisted_.presume(type, source);
      }
    }
  }
}

void RegistryKeeper::review_servers() {
  servers_ = parts_.servers();
  for (const DatabaseServer& one : servers_) fence_.raise(one.database, one.timeline);
  has_news_ = with_own_news(parts_.context.app_now(), 0) != registry_;
  if (!has_news_ && !registry_.all().empty()) stored_servers_ = servers_;
}

Registry RegistryKeeper::with_own_news(Time sent, std::int64_t now_ms) const {
  Registry next = registry_;
  unlisted_.declare_lost(next);
  for (const auto& [key, one] : declared_) {
    if (!one.here) continue;
    const Status added = next.declare(key.first, key.second, one.spec,
                                      now_ms - (sent - one.since) / milliseconds(1));
    if (added) continue;
    parts_.context.listener->log(
        LogLevel::error, "subscription.stalled",
        "receiver=" + key.first + " source=" + key.second + " error=" + added.text());
  }
  if (servers_ != stored_servers_) next.note_servers(servers_);
  for (const Subscription& one : next.all()) {
    // A type that stores states writes no marks, so its epochs must count as left out.
    const bool is_marked = !one.removed && parts_.has_source(one.source);
    const DurableShard* const first = is_marked ? parts_.first_shard(one.source) : nullptr;
    if (first != nullptr) next.find_live(one.receiver, one.source)->note_epoch(first->epoch);
  }
  if (owes_sweeps_) next.sweep_all();
  if (parts_.context.has_member_before_0_4) next.note_older_member();
  return next;
}

void RegistryKeeper::read() {
  ++reads_.begun;
  auto ended = [this, waiting = std::exchange(refreshes_, {})](const auto& loaded) {
    on_read(loaded);
    const Status outcome = reads_.succeeded == reads_.begun ? Status() : failure_;
    for (const Done& done : waiting) done(outcome);
    parts_.entities.table.unpause(runtime::Pause::no_store);
  };
  store_.read({kRegistryId}, [this, ended](const auto& loaded) { read_custody(loaded, ended); });
}

// It follows the list, so that it is never older than the start of a subscription in that.
void RegistryKeeper::read_custody(
    const runtime::DocumentStore::Loaded& loaded,
    const std::function<void(const runtime::DocumentStore::Loaded&)>& done) {
  const bool was_used = !registry_.all().empty() || !unlisted_.all().empty();
  if (!loaded || (loaded->at(0).revision == 0 && !was_used)) return done(loaded);
  reads_custody_ = true;
  auto read = [this, loaded, done](const Result<Custody>& custody) {
    reads_custody_ = false;
    if (!custody) return done(custody.error());
    custody_ = *custody;
    done(loaded);
  };
  dynamic_cast<EpochFloor&>(parts_.link.store())
      .read_custody(parts_.link.completions()->into_pass(std::move(read)));
}

void RegistryKeeper::on_read(const runtime::DocumentStore::Loaded& loaded) {
  Result<Registry> read = loaded ? decode_registry(loaded->at(0)) : loaded.error();
  if (read) {
    reads_.succeeded = reads_.begun;
    is_damaged_ = false;
    revision_ = loaded->at(0).revision;
    // Even if this node knew the list, the shard's previous owner may not have.
    owes_sweeps_ |= std::exchange(served_unread_, false) && !read->all().empty();
    adopt(std::move(*read));
    if (has_news_ || !edits_.empty()) return write();
    failure_ = {};
    return;
  }
  reads_.failed = reads_.begun;
  reads_.demanded = reads_.begun + 1;
  const Errc code = read.error().code();
  is_damaged_ = is_damaged_ || code == Errc::store_corrupt || code == Errc::version_mismatch;
  if (is_damaged_) presume_declared();
  if (loaded && failure_.code() != code)
    parts_.context.listener->log(LogLevel::error, "subscription.stalled",
                                 "error=" + read.error().message());
  confirm_unused();
  end_changes(read.error());
}

void RegistryKeeper::adopt(Registry registry) {
  if (registry != registry_) ++changes_;
  moves_.before_adopting(registry);
  unlisted_.on_read(registry_, registry);
  registry_ = std::move(registry);
  review_servers();
  const bool is_used =
      !declared_.empty() || !std::ranges::all_of(registry_.all(), &Subscription::removed);
  next_poll_ = is_used ? parts_.context.now + kRegistryPoll : kNever;
}

void RegistryKeeper::report_lost_floor(const Subscription& one) const {
  if (!reported_floors_.insert(one.number).second) return;
  parts_.context.listener->log(
      LogLevel::warn, "subscription.start_unknown",
      one.label() +
          " error=a release before 0.4.0 may have moved or restored its sources, so those that it "
          "has not reached report all trimmed events as expired");
}

void RegistryKeeper::write() {
  struct Attempt {
    Registry next;
    std::vector<Change> changes;
    bool outdated = false;
  };
  const auto attempt = std::make_shared<Attempt>();
  auto make = [this, attempt, sent = parts_.context.app_now()](
                  std::int64_t now_ms, std::uint64_t timeline) -> runtime::DocumentStore::Writes {
    // What was read before a failover may be lost, although its revision is the same.
    attempt->outdated = std::exchange(timeline_, timeline) != timeline;
    if (attempt->outdated) return {};
    attempt->next = with_own_news(sent, now_ms);
    for (Change& one : std::exchange(edits_, {})) {
      const Status valid = one.edit(attempt->next, now_ms);
      valid ? attempt->changes.push_back(std::move(one)) : one.done(valid);
    }
    if (attempt->next == registry_) return {};
    return {runtime::DocumentStore::replacement(kRegistryId, revision_, Registry::kFormat,
                                                attempt->next.encode())};
  };
  store_.write(std::move(make), [this, attempt](const Status& outcome) {
    parts_.entities.table.unpause(runtime::Pause::no_store);
    if (!outcome || attempt->outdated) {
      edits_.insert(edits_.begin(), attempt->changes.begin(), attempt->changes.end());
      if (!outcome && outcome.code() != Errc::busy) return end_changes(outcome);
      not_before_ = parts_.context.now + milliseconds(20);
      return;
    }
    failure_ = {};
    owes_sweeps_ = false;
    adopt(attempt->next);
    const auto end = [attempt](bool members_have_read) {
      for (const Change& one : attempt->changes) {
        if (one.awaits_members == members_have_read) one.done({});
      }
    };
    end(false);
    parts_.ask_members(
        kSyncMethod, {}, [](const std::string& /*name*/, const ReplyView& /*reply*/) {},
        [end] { end(true); });
  });
}

void RegistryKeeper::end_changes(const Status& outcome) {
  failure_ = outcome;
  not_before_ = parts_.context.now + runtime::StoreLink::kRetryDelay;
  for (const Change& one : std::exchange(edits_, {})) one.done(outcome);
}

}  // namespace shardbus::subscription
