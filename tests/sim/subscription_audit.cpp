#include "sim/subscription_audit.hpp"

namespace shardbus::sim {

bool is_poison(std::string_view event) {
  const Result<std::uint64_t> entry = unpack<std::uint64_t>(event);
  return entry && *entry % 101 == 100;
}

void SubscriptionAudit::landed(const std::string& type, const store::EntityWrite& write) {
  if (type == "$subscriptions") {
    stored_.registry = subscription::Registry::decode(*write.state.value().data).value();
    for (const subscription::Subscription& one : registry().all()) {
      if (one.generation > 0) stored_.replays[one.source].insert(one.generation);
    }
  } else if (type == kMirror) {
    for (const store::Event& event : write.events)
      on_mirrored(unpack<Mirrored>(event.data).value());
  } else if (std::ranges::count(kMirroredTypes, type) > 0) {
    on_source_write({type, write.id}, write);
  }
}

// Once the subscription is confirmed, a write omits no event, so each other revision of a diary is
// an erase.
void SubscriptionAudit::on_source_write(const Key& key, const store::EntityWrite& write) {
  Source& source = stored_.sources[key];
  const subscription::Subscription* const known = registry().find(kMirror, key.first);
  if (known != nullptr && (known->confirmed || !known->sweep_from) && !source.owed_after)
    source.owed_after = write.expected_revision;
  for (const store::Event& event : write.events) source.events[event.revision] = event.data;
  for (std::uint64_t at = write.expected_revision + 1; at <= write.revision; ++at) {
    if (key.first == kDiary && !source.events.contains(at)) source.erases.insert(at);
  }
}

std::uint64_t SubscriptionAudit::next_owed(const Key& key, const Source& source,
                                           std::uint64_t last) const {
  std::uint64_t after = source.applied.value_or(source.owed_after.value_or(last));
  const auto& retained = data_.types().at(key.first).entities.at(key.second).events;
  if (!source.applied && !retained.empty() && after_ != After::now)
    after = std::min(after, retained.begin()->first - 1);
  for (std::uint64_t at = after + 1; at <= last; ++at) {
    const auto event = source.events.find(at);
    if (event != source.events.end() && is_poison(event->second)) continue;
    if (!source.erases.contains(at) || (notices_ && source.applied)) return at;
  }
  return 0;
}

void SubscriptionAudit::on_mirrored(const Mirrored& seen) {
  const Key key{seen.type, seen.id};
  Source& source = stored_.sources[key];
  const std::string what = "the mirror got revision " + std::to_string(seen.revision) + " of " +
                           seen.type + "/" + seen.id +
                           (seen.notice.empty() ? "" : " as " + seen.notice);
  ledger_.count(seen.notice.empty() ? "mirrored_events" : "notices_" + seen.notice);
  if (seen.notice == "replayed") {
    if (++source.replays > stored_.replays[seen.type].size())
      ledger_.fail(what + ", without a replay");
    source.highest = std::max(source.highest, source.applied.value_or(0));
    source.applied = source.owed_after = std::nullopt;
    return;
  }
  // A replay cannot repeat what was trimmed, and says so before its first event.
  if (seen.notice == "expired" && source.replays > 0 && !source.applied) {
    const auto& retained = data_.types().at(key.first).entities.at(key.second).events;
    if (!retained.empty() && retained.begin()->first <= seen.revision)
      ledger_.fail(what + ", although it is stored");
    for (const auto& [revision, event] : source.events) {
      if (source.highest > 0 && revision > source.highest && revision <= seen.revision &&
          !is_poison(event))
        ledger_.fail(what + ", although it never had " + std::to_string(revision));
    }
    source.applied = seen.revision;
    return;
  }
  const auto event = source.events.find(seen.revision);
  if (seen.notice.empty() ? event == source.events.end() || event->second != seen.event
                          : seen.notice != "erased" || !source.erases.contains(seen.revision))
    return ledger_.fail(what + ", which is not committed");
  if (source.applied && seen.revision <= *source.applied) return ledger_.fail(what + " again");
  // One notice may stand for several erases in a row.
  std::uint64_t before = seen.revision - 1;
  while (!seen.notice.empty() && source.erases.contains(before)) --before;
  if (const std::uint64_t owed = next_owed(key, source, before))
    return ledger_.fail(what + " without " + std::to_string(owed));
  source.applied = seen.revision;
}

std::string SubscriptionAudit::unfinished() const {
  for (const std::string type : kMirroredTypes) {
    const subscription::Subscription* const known = registry().find(kMirror, type);
    if (known == nullptr || known->sweep_from)
      return "the subscription to " + type + " has not swept";
    if (!known->confirmed) return "the subscription to " + type + " is not confirmed";
  }
  for (const auto& [key, source] : stored_.sources) {
    const store::MemoryEntity& entity = data_.types().at(key.first).entities.at(key.second);
    const std::string name = key.first + "/" + key.second;
    if (const std::uint64_t owed = next_owed(key, source, entity.revision))
      return "the mirror lacks revision " + std::to_string(owed) + " of " + name;
    if (!entity.state.data && !entity.events.empty() &&
        entity.events.begin()->first < entity.state.revision)
      return name + " is erased, but still has events";
  }
  return {};
}

}  // namespace shardbus::sim
