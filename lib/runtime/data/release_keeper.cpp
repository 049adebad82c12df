#include "runtime/data/release_keeper.hpp"

#include "wire/fields.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

// Between two looks for a release that another node has announced, and may not have stored yet.
constexpr Duration kReleaseRetry = milliseconds(50);
constexpr Duration kReleaseRetryAfterFailure = milliseconds(250);

release::DescriptionPtr description_in(std::string_view reply) {
  wire::Cursor in(reply);
  release::DescriptionPtr found;
  wire::read_map(in, [&](std::string_view key) {
    if (key != "description") return false;
    if (auto read = release::read_description(in.bytes(reply.size()))) found = *read;
    return true;
  });
  return found;
}

// A member that does not answer may know any revision. One before 0.4.0 knows none.
std::uint64_t revision_in(const ReplyView& reply) {
  if (!reply.ok()) return reply.error == Errc::no_such_method ? 0 : UINT64_MAX;
  wire::Cursor in(reply.payload);
  std::uint64_t revision = UINT64_MAX;
  wire::read_map(in, [&](std::string_view key) {
    if (key == "revision") revision = in.uint();
    return key == "revision";
  });
  return revision;
}

}  // namespace

ReleaseKeeper::ReleaseKeeper(DataContext& context, Parts parts)
    : context_(context), parts_(parts), store_(context, parts.entities.table.completions()) {}

void ReleaseKeeper::step() {
  while (parts_.catalog.has_release_news()) {
    bool changed = false;
    for (const std::string& name : parts_.catalog.take_release_news()) {
      changed |= apply(name);
      if (!read_failed_ && parts_.catalog.releases().at(name).awaits_read()) not_before_ = {};
    }
    if (changed) parts_.catalog.announce();
    next_attempt_ = std::max(context_.now, not_before_);
  }
  if (next_attempt_ > context_.now) return;
  next_attempt_ = kNever;
  const bool has_store = context_.config.store.custom != nullptr;
  std::erase_if(unchecked_, [this](const std::string& type) {
    return !parts_.catalog.releases().at(type).is_durable();
  });
  if (has_store && !store_.busy() && (!unchecked_.empty() || !write())) read();
  if (!asking_) ask_a_peer();
}

bool ReleaseKeeper::apply(const std::string& name) {
  const TypeInfo* const known = parts_.catalog.find(name);
  if (known == nullptr || (!known->hosted() && !known->releases->is_hosted())) return false;
  TypeInfo& type = parts_.catalog.at(known->index);
  refuse_hosts(type);
  EntityKind& kind = parts_.entities.table.kind(type);
  if (type.local) {
    // A durable entity's messages always have turns. Those of others need them to be routed.
    const bool routes =
        type.description != nullptr && kind.durable == nullptr && !type.releases->is_sole();
    if (std::exchange(kind.routes, routes) != routes)
      parts_.entities.activations.configure(kind, kind.behaviour);
  }
  parts_.entities.table.unpause(Pause::no_store);
  for (const std::unique_ptr<Work>& work : parts_.entities.table.works()) {
    if (work->cell != nullptr && &work->shard->kind == &kind && work->lacks_host())
      parts_.entities.table.schedule(*work);
  }
  const bool withdrawn = type.local && type.description != nullptr &&
                         !type.releases->refusal(*type.description).empty();
  const bool same = type.workers.history == type.releases->revision() && type.refused == withdrawn;
  type.workers.history = type.releases->revision();
  type.refused = withdrawn;
  return !same;
}

// They attached before this node had read the releases that they conflict with.
void ReleaseKeeper::refuse_hosts(TypeInfo& type) {
  if (!type.releases->holds_any_back()) return;
  if (type.local && type.description != nullptr && !type.refused) {
    if (const Status refusal = parts_.catalog.check_release(type.name, *type.description); !refusal)
      context_.listener->log(LogLevel::error, "host.failed",
                             "type=" + type.name + " error=" + refusal.text());
  }
  for (Worker* const worker : parts_.workers.hosts_of(type)) {
    const release::DescriptionPtr description = worker->descriptions[type.index];
    if (description == nullptr) continue;
    if (const Status refusal = parts_.catalog.check_release(type.name, *description); !refusal)
      parts_.front.dismiss(worker->session, refusal.text());
  }
}

void ReleaseKeeper::read() {
  std::vector<std::string> types;
  for (const auto& [name, releases] : parts_.catalog.releases()) {
    // Nothing is written while a type is unchecked, so only a read shows the others an outage.
    // At other times they stay out, because a store may return only the first types of a read.
    const bool probes_outage = read_failed_ && releases.is_storing_arrivals();
    if (releases.is_outdated() || unchecked_.contains(name) || probes_outage) types.push_back(name);
  }
  if (types.empty()) return;
  for (const std::string& type : types) parts_.catalog.begin_reading_releases(type);
  store_.read(types, [this, types](Result<ReleaseStore::Read> found) {
    read_failed_ = !found;
    for (const std::string& type : types) {
      if (!found || found->contains(type))
        parts_.catalog.end_reading_releases(type, found.has_value());
      if (!found) confirm_inherited(type);
    }
    next_attempt_ = not_before_ =
        context_.now + (found ? kReleaseRetry : kReleaseRetryAfterFailure);
    if (!found) return end_changes(found.error());
    for (auto& [name, stored] : *found) {
      inherited_.erase(name);
      const bool was_unchecked = unchecked_.erase(name) > 0;
      if (!stored) {
        give_up_storing(name, stored.error());
      } else if (parts_.catalog.set_stored_releases(name, std::move(*stored)) && !was_unchecked) {
        not_before_ = {};
      }
    }
    const auto is_awaited = [](const auto& one) { return one.second.awaits_read(); };
    if (std::ranges::any_of(parts_.catalog.releases(), is_awaited))
      next_attempt_ = not_before_ = {};
  });
}

void ReleaseKeeper::succeed(const ReleaseKeeper& former) {
  inherited_ = former.inherited_;
  for (const auto& [type, releases] : former.parts_.catalog.releases()) {
    if (const TypeReleases::Stored* const stored = releases.as_stored()) inherited_[type] = *stored;
  }
}

std::uint64_t ReleaseKeeper::newest_revision(const std::string& type) const {
  const auto known = parts_.catalog.releases().find(type);
  const auto inherited = inherited_.find(type);
  return std::max(known == parts_.catalog.releases().end() ? 0 : known->second.newest_revision(),
                  inherited == inherited_.end() ? 0 : inherited->second.revision);
}

// Every member follows the histories, also of types that it does not host. If none knows a later
// one, this node knows as much as one that has never left.
void ReleaseKeeper::confirm_inherited(const std::string& type) {
  if (!inherited_.contains(type) || context_.joining || !confirming_.insert(type).second) return;
  const std::vector<NodeInfo> peers = parts_.links.nodes();
  if (peers.empty()) return use_inherited(type, 0);
  const auto answers = std::make_shared<std::vector<std::uint64_t>>();
  for (const NodeInfo& peer : peers) {
    ask(peer.name, "releases", {{"type", type}},
        [this, type, answers, all = peers.size()](const ReplyView& reply) {
          answers->push_back(revision_in(reply));
          if (answers->size() == all) use_inherited(type, std::ranges::max(*answers));
        });
  }
}

void ReleaseKeeper::use_inherited(const std::string& type, std::uint64_t newest) {
  confirming_.erase(type);
  const auto found = inherited_.find(type);
  if (found == inherited_.end() || std::max(newest, newest_revision(type)) > found->second.revision)
    return;
  parts_.catalog.set_stored_releases(type, std::move(found->second));
  inherited_.erase(found);
}

bool ReleaseKeeper::write() {
  ReleaseStore::Histories changed;
  for (const auto& [name, releases] : parts_.catalog.releases()) {
    const bool is_edited = std::ranges::count(changes_, name, &Change::type) > 0;
    if (!releases.is_current() || (!releases.has_unstored() && !is_edited)) continue;
    changed[name] = {releases.history(), releases.revision()};
  }
  if (changed.empty()) return false;
  for (Change& one : std::exchange(changes_, {})) {
    const auto found = changed.find(one.type);
    if (found != changed.end()) one.edit(found->second.history, found->second.revision + 1);
    (found == changed.end() ? changes_ : being_written_).push_back(std::move(one));
  }
  store_.write(changed, [this, changed](const Status& outcome) { on_written(changed, outcome); });
  return true;
}

void ReleaseKeeper::on_written(const ReleaseStore::Histories& written, const Status& outcome) {
  next_attempt_ = not_before_ = context_.now;
  for (const auto& [name, stored] : written) {
    if (outcome) {
      parts_.catalog.change_releases(name).on_written({stored.history, stored.revision + 1});
    } else if (outcome.cause() == kCauseRowRefused) {
      give_up_storing(name, outcome);
    } else {
      if (outcome.code() != Errc::busy) parts_.catalog.change_releases(name).on_write_failed();
      unchecked_.insert(name);
    }
  }
  for (Change& one : std::exchange(being_written_, {})) {
    if (outcome.code() == Errc::busy) {
      changes_.push_back(std::move(one));
    } else {
      if (outcome) announce_change(one.type);
      one.done(outcome);
    }
  }
  if (!outcome && outcome.code() != Errc::busy)
    next_attempt_ = not_before_ = context_.now + kReleaseRetryAfterFailure;
}

// Only the hosts of a type gossip its revision, and this node may be none of them.
void ReleaseKeeper::announce_change(const std::string& type) {
  for (const NodeInfo& peer : parts_.links.nodes())
    ask(peer.name, "reread_releases", {{"type", type}}, [](const ReplyView& /*reply*/) {});
}

void ReleaseKeeper::ask(const std::string& peer, std::string_view method,
                        const std::map<std::string, std::string>& arguments, ReplyCallback done) {
  constexpr milliseconds kPatience{2000};
  std::string request;
  wire::Writer out(request);
  out.map(arguments.size());
  for (const auto& [key, value] : arguments) {
    out.str(key);
    out.str(value);
  }
  wire::Message message = wire::message_of({"$node", peer, method, request}, wire::Kind::ask, 0,
                                           static_cast<std::uint32_t>(kPatience.count()));
  (void)parts_.router.submit_ask(message, context_.now + kPatience, std::move(done));
}

void ReleaseKeeper::end_changes(const Status& outcome) {
  for (const Change& one : std::exchange(changes_, {})) one.done(outcome);
}

// Serving without a stored history is what earlier releases of the node did.
void ReleaseKeeper::give_up_storing(const std::string& type, const Status& why) {
  context_.listener->log(LogLevel::error, "release.not_stored",
                         "type=" + type + " error=" + why.message());
  parts_.catalog.change_releases(type).keep_in_memory();
  end_changes(why);
}

void ReleaseKeeper::retire(const std::string& type, std::uint64_t digest,
                           std::function<void(Status)> done) {
  TypeReleases& releases = parts_.catalog.change_releases(type);
  if (!releases.is_durable()) {
    releases.retire_in_memory(digest);
    return done({});
  }
  const auto edit = [digest](release::History& history, std::uint64_t revision) {
    history.retire(digest, revision);
  };
  change(type, edit, std::move(done));
}

void ReleaseKeeper::change(const std::string& type, Edit edit, std::function<void(Status)> done) {
  constexpr std::size_t kChangesMax = 64;
  if (changes_.size() >= kChangesMax)
    return done({Errc::busy, "too many releases are being changed"});
  (void)parts_.catalog.change_releases(type);
  changes_.push_back({type, std::move(edit), std::move(done)});
  unchecked_.insert(type);
}

// Any node that has heard of a release can describe it, so they are asked in turn.
void ReleaseKeeper::ask_a_peer() {
  const std::vector<NodeInfo> peers = parts_.links.nodes();
  for (const auto& [name, releases] : parts_.catalog.releases()) {
    const std::uint64_t digest = releases.unknown_release();
    if (releases.is_durable() || !releases.is_hosted() || digest == 0 || peers.empty()) continue;
    asking_ = true;
    ask(peers[next_peer_++ % peers.size()].name, "describe",
        {{"type", name}, {"release", release::digest_text(digest)}},
        [this, type = name](const ReplyView& reply) {
          asking_ = false;
          next_attempt_ = std::min(next_attempt_, context_.now + kReleaseRetry);
          if (const release::DescriptionPtr found =
                  reply.ok() ? description_in(reply.payload) : nullptr)
            parts_.catalog.change_releases(type).learn(found, parts_.catalog.wall_ms());
        });
    return;
  }
}

}  // namespace shardbus::runtime
