#include "runtime/node/admin_workers.hpp"

#include "runtime/node/admin_writer.hpp"
#include "runtime/subscriptions/subscriptions.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

namespace {

// A shard gets its worker with its first message. Until then it counts for the one that is next.
std::size_t share_of(DataParts& parts, const Worker& worker, const TypeInfo& type) {
  const std::vector<Worker*> hosts = parts.remote.workers().hosts_of(type);
  const auto own = std::ranges::find(hosts, &worker);
  if (own == hosts.end()) return worker.shards_of(type.index);
  std::vector<std::size_t> shares(hosts.size());
  std::ranges::transform(hosts, shares.begin(),
                         [&](const Worker* one) { return one->shards_of(type.index); });
  for (const Shard& shard : parts.shards.types()[type.index].shards) {
    const bool assigned =
        shard.entities != nullptr && parts.remote.workers().assigned(*shard.entities) != nullptr;
    if (shard.region.owns() && !assigned) ++*std::ranges::min_element(shares);
  }
  return shares[static_cast<std::size_t>(own - hosts.begin())];
}

// Of the types that have had several.
std::map<std::string, std::uint32_t> release_numbers(DataParts& parts, const Worker& worker) {
  std::map<std::string, std::uint32_t> numbers;
  for (const auto& [index, profile] : worker.profiles) {
    const TypeInfo& type = parts.catalog.at(index);
    const release::History& history = type.releases->history();
    const release::Release* const own = history.find(profile.release);
    if (own != nullptr && history.releases().size() > 1) numbers[type.name] = own->number;
  }
  return numbers;
}

void write_worker(AdminWriter& out, DataParts& parts, const Worker& worker) {
  out.map(15);
  out.entry("releases", release_numbers(parts, worker));
  out.entry("session", worker.session);
  out.entry("name", worker.label);
  out.entry("id", worker.process.id);
  out.entry("language", worker.process.language);
  out.entry("package", worker.process.package);
  out.entry("state", worker.leaving || worker.stops || worker.spare || worker.types.empty()
                         ? "leaving"
                         : "serving");
  out.entry("uptime_ms", (parts.context.now - worker.attached) / milliseconds(1));
  out.entry("entities", worker.activations);
  out.entry("running", worker.invokes);
  out.entry("calls", worker.meter.calls());
  out.entry("errors", worker.meter.errors());
  out.entry("rate", worker.meter.rate(parts.context.now));
  std::vector<std::pair<std::uint32_t, std::uint32_t>> slots;
  for (const std::unique_ptr<Host>& pool : worker.pools) {
    if (pool->slots.bounded()) slots.emplace_back(pool->slots.used(), pool->slots.size());
  }
  out.entry("slots", slots);
  out.value(std::string_view("types"));
  out.array(worker.profiles.size());
  for (const auto& [index, profile] : worker.profiles) {
    const TypeInfo& type = parts.catalog.at(index);
    out.map(3);
    out.entry("type", type.name);
    out.entry("shards", share_of(parts, worker, type));
    out.value(std::string_view("version"));
    profile.version == 0 ? out.nil() : out.value(profile.version);
  }
}

std::set<std::string> unhosted_types(DataParts& parts) {
  std::set<std::string> names;
  for (const TypeTable& type : parts.shards.table().types) names.insert(type.name);
  if (const std::shared_ptr<Store>& store = parts.context.config.store.custom) {
    const std::vector<std::string> stored = store->describe().types;
    names.insert(stored.begin(), stored.end());
  }
  std::erase_if(names, [&](const std::string& name) { return !is_unhosted(parts.catalog, name); });
  return names;
}

void write_waiting(AdminWriter& out, DataParts& parts) {
  std::vector<std::pair<const TypeInfo*, const ReleaseWaits::Reasons::value_type*>> rows;
  for (std::uint32_t index = 0; index < parts.catalog.size(); ++index) {
    const TypeInfo& type = parts.catalog.at(index);
    for (const auto& reason : parts.waits.reasons(type)) rows.emplace_back(&type, &reason);
  }
  out.array(rows.size());
  for (const auto& [type, reason] : rows) {
    const auto& [what, waiting] = *reason;
    out.map(5);
    out.entry("type", type->name);
    out.entry("entities", waiting.entities.size());
    out.entry("why", waiting.of_data ? "no worker has their stored version"
                                     : "no worker has the method that was called");
    out.entry("needs", what);
    out.value(std::string_view("release"));
    waiting.release == 0 ? out.nil() : out.value(waiting.release);
  }
}

void write_method_loads(AdminWriter& out, EntityTable& table) {
  constexpr std::size_t kRowsMax = 1024;
  std::vector<std::pair<const EntityKind*, const MethodTable::Methods::value_type*>> rows;
  for (const EntityKind& kind : table.kinds()) {
    for (const auto& one : kind.methods.all()) {
      if (one.second.calls + one.second.refusals > 0 || one.second.slot_seconds > 0)
        rows.emplace_back(&kind, &one);
    }
  }
  std::ranges::stable_sort(rows, std::greater{},
                           [](const auto& row) { return row.second->second.slot_seconds; });
  rows.resize(std::min(rows.size(), kRowsMax));
  out.array(rows.size());
  for (const auto& [kind, method] : rows) {
    out.map(6);
    out.entry("type", kind->info->name);
    out.entry("method", method->first);
    out.entry("calls", method->second.calls);
    out.entry("wait_seconds", method->second.wait_seconds);
    out.entry("slot_seconds", method->second.slot_seconds);
    out.entry("refusals", method->second.refusals);
  }
}

void write_failures(AdminWriter& out, const DataParts& parts, bool with_texts) {
  const auto ago = [&parts](Time at) { return (parts.context.now - at) / milliseconds(1); };
  const FailureLog::Methods& methods = parts.entities.activations.failures().methods();
  out.array(methods.size());
  for (const auto& [name, method] : methods) {
    out.map(with_texts ? 5 : 4);
    out.entry("type", name.first);
    out.entry("method", name.second);
    out.entry("count", method.count);
    out.entry("ago_ms", ago(method.latest.back().at));
    if (!with_texts) continue;
    out.value(std::string_view("latest"));
    out.array(method.latest.size());
    for (const FailureLog::Failure& one : method.latest) {
      out.map(3);
      out.entry("text", one.text);
      out.entry("ago_ms", ago(one.at));
      out.value(std::string_view("id"));
      out.bytes(one.id);
    }
  }
}

}  // namespace

bool is_unhosted(Catalog& catalog, const std::string& type) {
  const TypeInfo* const own = catalog.find(type);
  return !type.starts_with('$') && catalog.known(type) == nullptr &&
         (own == nullptr || !own->hosted());
}

std::string admin_workers(DataPlane& plane) {
  DataParts& parts = plane.parts();
  AdminWriter out;
  out.map(10);
  out.entry("node", plane.config().self.name);
  out.value(std::string_view("workers"));
  out.array(parts.remote.workers().all().size());
  for (const auto& [session, worker] : parts.remote.workers().all())
    write_worker(out, parts, worker);
  out.entry("unhosted", unhosted_types(parts));
  out.value(std::string_view("waiting"));
  write_waiting(out, parts);
  out.value(std::string_view("failures"));
  write_failures(out, parts, false);
  out.value(std::string_view("methods"));
  write_method_loads(out, parts.entities.table);
  out.entry("dead_letters", parts.context.counted(Count::dead_letters));
  const Time last = parts.storage ? parts.storage->last_dead_letter() : kNever;
  out.value(std::string_view("dead_letter_ago_ms"));
  last == kNever ? out.nil() : out.value((parts.context.now - last) / milliseconds(1));
  const auto oldest = parts.storage ? parts.storage->oldest_outbox_message() : std::nullopt;
  out.value(std::string_view("outbox_oldest_ms"));
  oldest ? out.value(oldest->count()) : out.nil();
  out.value(std::string_view("subscriptions"));
  const Subscriptions* const subscriptions =
      parts.storage ? parts.storage->subscriptions() : nullptr;
  return std::string(out.result()) +
         (subscriptions != nullptr ? subscriptions->recent_lag() : "\x90");
}

std::string admin_failures(DataPlane& plane) {
  AdminWriter out;
  write_failures(out, plane.parts(), true);
  return std::string(out.result());
}

}  // namespace shardbus::runtime
