#include "runtime/catalog/catalog.hpp"

#include <algorithm>
#include <array>

#include "base/model/features.hpp"
#include "base/model/text.hpp"
#include "base/model/type_settings.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

namespace {

const CustomPartitioner* partitioner_for(const std::vector<CustomPartitioner>& partitioners,
                                         std::string_view type) {
  const auto found = std::ranges::find(partitioners, type, &CustomPartitioner::type);
  return found == partitioners.end() ? nullptr : &*found;
}

}  // namespace

Result<ShardId> TypeInfo::partition(std::string_view id) const {
  if (partitioner == nullptr) return shard_of(id);
  std::string fault;
  try {
    const detail::OwnPackBuffer own;
    const std::uint32_t shard = partitioner->shard_of(id, shard_count);
    if (shard < shard_count) return ShardId{shard};
    fault =
        "returned " + std::to_string(shard) + "; allowed: 0 to " + std::to_string(shard_count - 1);
  } catch (const std::exception& error) {
    fault = std::string("threw: ") + error.what();
  } catch (...) {
    fault = "threw";
  }
  return Status(Errc::invalid_argument,
                "for id '" + std::string(id) + "', partitioner '" + partitioner->id + "' " + fault);
}

std::optional<ShardId> TypeInfo::find_indirect_shard(std::string_view id) const {
  if (partitioner == nullptr) {
    const ShardId root = shardbus::shard_of(id, shard_count);
    const std::vector<Cut>& cuts = cuts_of(root);
    return cuts.empty() ? root : leaf_of(cuts, root, id);
  }
  const Result<ShardId> shard = partition(id);
  return shard ? std::optional(*shard) : std::nullopt;
}

void TypeInfo::set_map(PartitionMap next) {
  map_ = std::move(next);
  families_.clear();
  for (const Cut& cut : map_.cuts) families_[cut.root].push_back(cut);
  indirect = partitioner != nullptr || !families_.empty();
}

ShardId TypeInfo::root_of(ShardId shard) const {
  const Cut* const cut = shard.value < shard_count ? nullptr : find_cut(map_, shard);
  return cut == nullptr ? shard : cut->root;
}

const std::vector<Cut>& TypeInfo::cuts_of(ShardId root) const {
  static const std::vector<Cut> kNone;
  const auto found = families_.find(root);
  return found == families_.end() ? kNone : found->second;
}

std::uint32_t TypeInfo::store_number(ShardId shard) const {
  const Cut* const cut = shard.value < shard_count ? nullptr : find_cut(map_, shard);
  return cut == nullptr ? shard.value : cut->root.value + cut->place * store::kFamilyStride;
}

std::string TypeInfo::layout() const {
  const std::string shards = std::to_string(shard_count) + " shards";
  return partitioner == nullptr ? shards : shards + " by " + partitioner->id;
}

HostedType hosted_type(const EntityType& definition,
                       const std::vector<CustomPartitioner>& partitioners) {
  static constexpr std::array kStrategies{"least-shards", "rendezvous", "weighted", "ring",
                                          "load-aware"};
  const TypeOptions& options = definition.options;
  const CustomPartitioner* const partitioner = partitioner_for(partitioners, definition.name);
  std::string strategy = kStrategies.at(static_cast<std::size_t>(options.placement));
  if (!options.allocation_strategy.empty())
    strategy = std::string(kCustomStrategy) + options.allocation_strategy;
  return {definition.name,
          options.shard_count,
          {std::move(strategy), roles_of(definition), options.spread_zones,
           options.consistency == Consistency::strict,
           partitioner == nullptr ? "" : partitioner->id, options.rebalance}};
}

std::string_view differing_option(const EntityType& first, const EntityType& second) {
  const TypeOptions& one = first.options;
  const TypeOptions& other = second.options;
  if (one.shard_count != other.shard_count) return "shard_count";
  if (hosted_type(first, {}) != hosted_type(second, {})) return "placement, roles or consistency";
  if (one.lifecycle != other.lifecycle) return "lifecycle";
  if (one.mailbox_messages != other.mailbox_messages) return "mailbox_messages";
  if (first.methods != second.methods || first.hooks != second.hooks) return "methods or hooks";
  if (one.strict_state != other.strict_state) return "strict_state";
  if (static_cast<bool>(one.upgrade) != static_cast<bool>(other.upgrade)) return "upgrade";
  return behaviour_of(first) == behaviour_of(second) ? "" : "storage options";
}

Catalog::Catalog(DataContext& context) : context_(context) {
  if (const std::shared_ptr<Store>& store = context.config.store.custom)
    context.durable_types.presume(store->describe().types);
}

TypeInfo* Catalog::add(std::string_view name, std::uint32_t shard_count) {
  if (!has_room(shard_count)) return nullptr;
  shards_ += shard_count;
  TypeInfo& type = types_.emplace_back();
  type.name = name;
  type.index = static_cast<std::uint32_t>(types_.size() - 1);
  type.shard_count = shard_count;
  type.partitioner = partitioner_for(context_.config.partitioners, name);
  type.set_map({});
  type.releases = &releases_[type.name];
  note_others(type);
  return &type;
}

bool Catalog::resize(TypeInfo& type, std::uint32_t shard_count) {
  const std::uint32_t total = shards_ - type.shard_count + shard_count;
  if (total > wire::kShardsMax) return false;
  shards_ = total;
  type.shard_count = shard_count;
  type.set_map({});
  return true;
}

const TypeInfo* Catalog::find(std::string_view name) const {
  const auto found = std::ranges::find(types_, name, &TypeInfo::name);
  return found == types_.end() ? nullptr : &*found;
}

Errc Catalog::host(TypeInfo& type, const HostedType& settings, const Behaviour& behaviour) {
  if (!differs(settings, "").empty()) return Errc::config_mismatch;
  if (!may_run(settings.placement)) {
    context_.listener->log(LogLevel::info, "host.only_routes", "type=" + type.name);
    return Errc::ok;
  }
  if (std::exchange(type.local, true)) return Errc::invalid_argument;
  set_placement(type, settings.placement);
  type.description = describe(type.name, behaviour).value();
  type.workers = {};
  std::vector<release::DescriptionPtr> own;
  if (type.description != nullptr) {
    warn_of_conflict(type, *type.description);
    type.workers.add(Profile::of(behaviour.version, behaviour.handlers, type.description->digest));
    own.push_back(type.description);
  }
  note_hosts(type, std::move(own));
  announce();
  return Errc::ok;
}

void Catalog::attach(TypeInfo& type, const HostedType& offered) {
  if (!type.hosted()) set_placement(type, offered.placement);
  type.attached = true;
}

// Dropping persistence may be intended, so it is not refused.
void Catalog::set_placement(TypeInfo& type, const PlacementSettings& settings) {
  const bool was_durable = std::exchange(type.placement, settings).persistence != Persistence::none;
  const std::shared_ptr<Store>& store = context_.config.store.custom;
  if (settings.persistence != Persistence::none || store == nullptr) return;
  if (!was_durable && std::ranges::count(store->describe().types, type.name) == 0) return;
  context_.listener->log(
      LogLevel::error, "host.not_durable",
      "type=" + type.name +
          " reason=it was durable, but now starts empty and stores nothing; set its persistence");
}

void Catalog::announce() {
  std::vector<HostedType> hosted;
  for (const TypeInfo& type : types_) {
    if (!type.hosted() || type.refused) continue;
    hosted.push_back({type.name, type.shard_count, type.placement, !type.local, type.workers});
    if (type.placement.persistence != Persistence::none) hosted.back().contact = type.contact;
  }
  std::ranges::sort(hosted, {}, &HostedType::name);
  context_.listener->on_hosted_types(std::move(hosted));
}

Result<HostedType> Catalog::with_storage(HostedType type, const Behaviour& behaviour) const {
  const DataConfig& config = context_.config;
  PlacementSettings& settings = type.placement;
  settings.persistence = behaviour.persistence;
  settings.store.clear();
  if (!may_run(settings)) {  // routing needs no store
    if (const HostedType* known = find_hosted(known_types_, type.name))
      settings.store = known->placement.store;
    return type;
  }
  if (behaviour.remember && config.remember.custom == nullptr) {
    return Status(Errc::invalid_argument,
                  "type " + type.name +
                      " is remembered, but the node has no store for ids; set --store or "
                      "--remember-store (NodeOptions::store or remember)");
  }
  if (behaviour.persistence == Persistence::none) return type;
  if (config.store.custom == nullptr) {
    return Status(Errc::invalid_argument,
                  "type " + type.name +
                      " is durable, but the node has no store; set --store (NodeOptions::store) to "
                      "sqlite:PATH or postgresql://...");
  }
  const store::Description store = config.store.custom->describe();
  if (behaviour.view && !store.views) {
    return Status(
        Errc::invalid_argument,
        "type " + type.name + " has a view, which a store of kind " + store.kind + " cannot keep");
  }
  // With the name, two nodes differ even if one has a copy of the other's file.
  settings.store =
      store.kind + " " + store.identity + (store.shared ? "" : " on " + config.self.name);
  return type;
}

bool Catalog::stores_events(std::string_view type) const {
  const TypeInfo* const own = find(type);
  if (own != nullptr && own->hosted()) return own->placement.persistence == Persistence::events;
  const HostedType* const others = known(type);
  return others != nullptr && others->placement.persistence == Persistence::events;
}

bool Catalog::hosted_elsewhere(std::string_view type) const {
  const HostedType* const others = known(type);
  return others != nullptr && std::ranges::any_of(others->hosts_elsewhere,
                                                  [](std::uint32_t hosts) { return hosts > 0; });
}

void Catalog::note_others(TypeInfo& type) {
  const HostedType* const others = known(type.name);
  TypeReleases& releases = releases_[type.name];
  type.announced = others != nullptr;
  if (type.hosted() || others != nullptr) {
    ExpectedReleases& expected = expected_[type.name];
    const auto gone =
        expected.on_others(others != nullptr ? others->workers.profiles : std::vector<Profile>{});
    if (others != nullptr && others->member_leaves) {
      for (const std::uint64_t digest : gone) expected.expect(digest, context_.now);
    } else {
      expected.await_until(context_.now + context_.config.unknown_type_wait);
    }
    type.kept_for_tells = false;
    const bool durable =
        (type.hosted() ? type.placement : others->placement).persistence != Persistence::none;
    context_.durable_types.on_hosted(type.name, durable);
    if (releases.set_durable(durable && context_.config.store.custom != nullptr))
      release_news_.insert(type.name);
  }
  TypeReleases::Others heard;
  if (others != nullptr)
    heard = {others->workers.profiles, others->oldest_history, others->workers.history};
  if (releases.set_others(std::move(heard))) release_news_.insert(type.name);
}

void Catalog::note_hosts(TypeInfo& type, std::vector<release::DescriptionPtr> descriptions) {
  note_others(type);
  if (releases_[type.name].set_own(type.workers.profiles, std::move(descriptions), wall_ms()))
    release_news_.insert(type.name);
}

void Catalog::presume_releases(const std::string& type, TypeReleases::Stored stored) {
  for (const release::Release& one : stored.history.releases()) {
    if (!one.retired) expected_[type].expect(one.description->digest, context_.now);
  }
  change_releases(type).set_stored(std::move(stored), false);
}

bool Catalog::expects_workers(const TypeInfo& type) const {
  const auto found = expected_.find(type.name);
  return !type.local && found != expected_.end() &&
         found->second.any_absent(*type.releases, context_.now);
}

bool Catalog::leaver_has_other_release(const TypeInfo& type) const {
  const HostedType* const others = known(type.name);
  const auto found = expected_.find(type.name);
  return others != nullptr && others->member_leaves && found != expected_.end() &&
         found->second.any_absent(*type.releases, context_.now);
}

bool Catalog::set_stored_releases(const std::string& type, TypeReleases::Stored stored) {
  const bool changed = releases_[type].set_stored(std::move(stored), true);
  if (changed) release_news_.insert(type);
  return changed;
}

Status Catalog::check_release(const std::string& type, const Behaviour& behaviour) const {
  const Result<release::DescriptionPtr> description = describe(type, behaviour);
  if (!description)
    return {Errc::invalid_argument, "type " + type + ": " + description.error().text()};
  if (*description == nullptr) return {};
  if (Status sources = check_sources(type, **description); !sources) return sources;
  return check_release(type, **description);
}

Status Catalog::check_sources(const std::string& type,
                              const release::Description& description) const {
  for (const auto& [source, spec] : description.subscriptions) {
    std::string why = "type " + type;
    why += ": it cannot subscribe to `" + source + "`: ";
    if (source == type)
      return {Errc::invalid_argument, why + "that is its own name; use another type"};
    if (dynamic_cast<BacklogReader*>(context_.config.store.custom.get()) == nullptr &&
        !context_.config.proxy)
      return {Errc::config_mismatch, why + "a custom store cannot do that; use a built-in one"};
    const TypeInfo* const own = find(source);
    const HostedType* const other = known(source);
    if (own != nullptr && own->hosted()
            ? own->placement.persistence != Persistence::events
            : other != nullptr && other->placement.persistence != Persistence::events)
      return {Errc::config_mismatch, why + "that type stores no events; give it `apply`"};
  }
  return {};
}

Status Catalog::check_release(const std::string& type,
                              const release::Description& description) const {
  const auto found = releases_.find(type);
  const std::string why = found == releases_.end() ? "" : found->second.refusal(description);
  if (why.empty()) return {};
  return {Errc::config_mismatch,
          "this release of " + type + " could not load the stored data: " + why};
}

void Catalog::warn_of_conflict(const TypeInfo& type,
                               const release::Description& description) const {
  const std::string why = type.releases->history().conflict(description);
  if (!why.empty())
    context_.listener->log(LogLevel::warn, "release.conflict",
                           "type=" + type.name + " reason=" + why);
}

bool Catalog::is_undeclared(std::string_view type, std::string_view method) const {
  const TypeInfo* const info = find(type);
  if (info == nullptr || info->releases->running().empty() ||
      info->releases->runs_one_with({0, method_hash(method)}))
    return false;
  return std::ranges::none_of(
      types_, [](const TypeInfo& one) { return one.releases->running().size() > 1; });
}

bool Catalog::is_durable(std::string_view type) const {
  const HostedType* const known = find_hosted(known_types_, type);
  return known != nullptr && known->placement.persistence != Persistence::none;
}

std::string Catalog::mismatch(const HostedType& offered) const {
  const std::string& name = offered.name;
  if (name.starts_with('$')) return "the type " + name + " is reserved";
  if (offered.placement.strict) return "the type " + name + " is strict: a node has to host it";
  const TypeInfo* const type = find(name);
  if (type == nullptr && !has_room(offered.shard_count)) {
    return "with type " + name + " there would be more than " + std::to_string(wire::kTypesMax) +
           " types or " + std::to_string(wire::kShardsMax) + " shards";
  }
  if (type != nullptr && type->local) {
    return "the node itself hosts the type " + name + ", and would run all its entities";
  }
  std::string text = differs(offered, "the worker");
  if (text.empty() && !may_run(offered.placement)) {
    text = "this node runs no entities of type " + name +
           (context_.config.proxy ? ": it is a proxy"
                                  : ": it lacks the role " + offered.placement.role);
  }
  if (!text.empty()) context_.listener->log(LogLevel::error, "worker.config_mismatch", text);
  return text;
}

std::string Catalog::differs(const HostedType& asked, const std::string& who) const {
  const TypeInfo* const type = find(asked.name);
  if (type != nullptr && type->shard_count != asked.shard_count) {
    return differing_shard_count(who, asked, type->shard_count);
  }
  std::string missing = missing_feature("this node", context_.config.traits.features, asked);
  if (!missing.empty()) return missing;
  const HostedType* const known = find_hosted(known_types_, asked.name);
  HostedType placed = known == nullptr ? asked : *known;
  if (type != nullptr && type->hosted()) placed.placement = type->placement;
  return differing_type(who, placed, asked);
}

std::vector<Catalog::Conflict> Catalog::set_known_types(std::vector<HostedType> types) {
  known_types_ = std::move(types);
  ++news_;
  for (TypeInfo& type : types_) note_others(type);
  std::vector<Conflict> conflicts;
  for (const HostedType& known : known_types_) {
    const TypeInfo* const type = find(known.name);
    if (type == nullptr || type->local || !type->attached) continue;
    std::string why =
        differing_type("the worker", known, {known.name, type->shard_count, type->placement});
    if (!why.empty()) conflicts.push_back({type, std::move(why)});
  }
  return conflicts;
}

}  // namespace shardbus::runtime
