#include "runtime/backends/release_needs.hpp"

#include "core/release/from_json.hpp"
#include "core/release/unset_fields.hpp"
#include "core/subscription/positions.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

// How long a method that nobody has declared may still turn up, from a host that has just attached
// to another node.
constexpr Duration kGossipWait = milliseconds(500);
// The same for a stored message, whose sender may have been deployed before its receiver.
constexpr Duration kDeploymentWait = std::chrono::seconds(60);

const release::Release* latest_with(const TypeReleases& releases, std::string_view method) {
  const std::vector<release::Release>& all = releases.history().releases();
  const auto found = std::find_if(all.rbegin(), all.rend(), [method](const release::Release& one) {
    return !one.retired && !one.description->open && one.description->has_method(method);
  });
  return found == all.rend() ? nullptr : &*found;
}

bool was_given_up(const TypeReleases& releases, std::string_view method) {
  return std::ranges::any_of(releases.history().releases(), [method](const release::Release& one) {
    return one.retired && one.description->methods.contains(method);
  });
}

std::map<std::uint64_t, release::Lack> lacks_in_data(const Work& work) {
  const EntityKind& kind = work.shard->kind;
  return kind.durable != nullptr ? kind.durable->lacks(work)
                                 : lacks_in_saved(work.state.saved(), *kind.info->releases);
}

std::string source_of(const Letter& event) {
  using subscription::Delivery;
  const auto delivery = Delivery::decode(wire::parse_headers(event.message().headers).event);
  return std::string(delivery.value_or(Delivery()).source());
}

std::string adapted_payload(const wire::Message& message, const release::Description& host) {
  const wire::Headers headers = wire::parse_headers(message.headers);
  if (!headers.unset.empty()) return release::without_unset(message.payload, headers.unset);
  const auto method = host.methods.find(message.method);
  return headers.json && method != host.methods.end()
             ? release::as_declared(message.payload, method->second.parameters)
             : std::string(message.payload);
}

}  // namespace

Need ReleaseNeeds::of_data(const Work& work) {
  DurablePort* const durable = work.shard->kind.durable;
  Need need{durable == nullptr ? 0 : durable->stored_version(work)};
  if (!work.shard->kind.info->releases->has_gaps()) return need;
  for (const auto& [digest, lack] : lacks_in_data(work)) need.unable.push_back(digest);
  return need;
}

Need ReleaseNeeds::with_message(Need data, const Work& work, const Letter& letter) {
  const wire::Message& message = letter.message();
  if (message.method.starts_with('$')) return data;
  data.method = method_hash(message.method);
  for (const auto& [digest, gaps] : work.shard->kind.info->releases->gaps()) {
    if (gaps.lack_in(message.method, message.payload) &&
        std::ranges::count(data.unable, digest) == 0)
      data.unable.push_back(digest);
  }
  if (!letter.traits.event) return data;
  for (const std::uint64_t digest : work.shard->kind.info->releases->in_use()) {
    if (is_unsubscribed(work, letter, digest) && std::ranges::count(data.unable, digest) == 0)
      data.unable.push_back(digest);
  }
  return data;
}

bool ReleaseNeeds::subscribes(const TypeReleases& releases, std::uint64_t release,
                              const Letter& letter) {
  const std::string_view method = letter.message().method;
  if (method == subscription::kControlMethod) return true;
  const release::Release* const own = releases.history().find(release);
  if (own == nullptr) return false;
  const auto found = own->description->subscriptions.find(source_of(letter));
  return found != own->description->subscriptions.end() &&
         (found->second.method == method || found->second.on_notice == method);
}

// An undefined type that was replaced outright reports recovery_failed, as its host would.
Missing ReleaseNeeds::missing_data(const Work& work, const Need& need, const Profile& host,
                                   bool hosts_move) {
  const TypeReleases& releases = *work.shard->kind.info->releases;
  Missing missing{need, "version " + std::to_string(need.version) + ", which the stored data has"};
  missing.of_data = true;
  const release::Release* wanted = nullptr;
  const std::map<std::uint64_t, release::Lack> lacks = lacks_in_data(work);
  if (const auto lack = lacks.find(host.release); lack != lacks.end()) {
    missing.what = lack->second.what;
    wanted = &lack->second.release;
    missing.earlier = !lack->second.later;
    missing.hopeless = wanted->retired && !releases.runs_one_with(need);
  } else {
    for (const release::Release& one : releases.history().releases()) {
      if (!one.retired && one.description->version >= need.version) wanted = &one;
    }
  }
  const bool is_live = wanted != nullptr && !wanted->retired;
  if (is_live) missing.release = wanted->number;
  missing.expected = releases.runs_one_with(need) || (hosts_move && !missing.hopeless) ||
                     (is_live && (wanted->description->defined ||
                                  releases.ran_beside_another(wanted->description->digest)));
  return missing;
}

Missing ReleaseNeeds::missing_subscription(const Work& work, const Letter& event,
                                           const Need& need) {
  const TypeReleases& releases = *work.shard->kind.info->releases;
  Missing missing{need, "the subscription to " + source_of(event)};
  for (const release::Release& one : releases.history().releases()) {
    if (!one.retired && subscribes(releases, one.description->digest, event))
      missing.release = one.number;
  }
  return missing;
}

// A caller does not wait for a release that has been replaced by a later one. A stored message may
// have been written for it. For a defined type, that waits until the release is retired.
std::optional<Missing> ReleaseNeeds::missing_for(const Work& work, const Letter& letter,
                                                 const Need& need, const Profile& host) {
  const TypeInfo& type = *work.shard->kind.info;
  const TypeReleases& releases = *type.releases;
  const wire::Message& message = letter.message();
  if (is_unsubscribed(work, letter, host.release)) return missing_subscription(work, letter, need);
  const release::Gaps* const gaps = releases.gaps_of(host.release);
  std::optional<release::Lack> lack;
  if (gaps != nullptr) lack = gaps->lack_in(message.method, message.payload);
  const bool lacks_method = !host.has_method(need.method);
  Missing missing{need, "the method " + std::string(message.method)};
  if (lack) {
    missing.what = lack->what;
    missing.release = lack->release.number;
  }
  const release::Release* const own = releases.history().find(host.release);
  const bool is_kept = letter.traits.outbox && (own == nullptr || own->description->defined);
  // A higher version is the later one, even if the cluster saw it first.
  const bool later =
      lack && (lack->later || lack->release.description->version > own->description->version);
  if (releases.runs_one_with(need) || later || (lack && is_kept)) return missing;
  // A caller whose time is nearly up hears from the host instead, since that release may be gone.
  if (lack && catalog_.expects_workers(type) && letter.kept.deadline() > context_.now + kGossipWait)
    return missing;
  if (!lacks_method) return std::nullopt;
  const bool is_live = latest_with(releases, message.method) != nullptr;
  if (is_kept && is_live) return missing;
  if (!is_live && was_given_up(releases, message.method)) return std::nullopt;
  return may_turn_up(type, letter, need.method) ? std::optional(missing) : std::nullopt;
}

// No release that this node knows has the method, so only time can tell a mistake from a
// deployment.
bool ReleaseNeeds::may_turn_up(const TypeInfo& type, const Letter& letter, std::uint32_t method) {
  constexpr std::size_t kMissesMax = 1024;
  const Time now = context_.now;
  std::erase_if(misses_,
                [now](const auto& one) { return now - one.second.last >= kDeploymentWait; });
  const std::pair key(type.index, method);
  if (misses_.size() >= kMissesMax && !misses_.contains(key)) return false;
  Miss& miss = misses_.try_emplace(key, Miss{now, now}).first->second;
  miss.last = now;
  if (letter.traits.outbox && !wire::parse_headers(letter.message().headers).undeclared)
    return now - miss.first < kDeploymentWait;
  const HostedType* const others = catalog_.known(type.name);
  return now - miss.first < kGossipWait && others != nullptr && !others->hosts_elsewhere.empty() &&
         letter.kept.deadline() > now + kGossipWait;
}

void narrow_payloads(Turn& turn, std::uint64_t release) {
  if (turn.kind != Turn::Kind::invoke) return;
  const TypeReleases& releases = *turn.shard->kind.info->releases;
  const release::Gaps* gaps = releases.gaps_of(release);
  if (gaps != nullptr && !gaps->concerns(turn.method())) gaps = nullptr;
  const release::Release* const own = releases.history().find(release);
  const bool adapts = own != nullptr && own->description->defined && has_adaptable_payload(turn);
  if (gaps == nullptr && !adapts) return;
  turn.narrowed = std::make_unique<std::map<const Letter*, std::string>>();
  for (const Letter& letter : turn.letters) {
    std::string payload = adapts ? adapted_payload(letter.message(), *own->description)
                                 : std::string(letter.message().payload);
    if (gaps != nullptr) payload = gaps->narrowed(turn.method(), payload);
    turn.narrowed->emplace(&letter, std::move(payload));
  }
}

void narrow_state(Turn& turn, std::uint64_t release) {
  turn.shard->carried.hide(turn.cell->id(), turn.state, *turn.shard->kind.info->releases, release);
}

}  // namespace shardbus::runtime
