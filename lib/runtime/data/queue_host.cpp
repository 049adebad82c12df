#include "runtime/data/queue_host.hpp"

#include "runtime/durable/queue_entity.hpp"
#include "shardbus/store.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kQueueHostRetry = milliseconds(100);

}  // namespace

std::string enqueue_feature(const Store* store, bool proxy, std::string_view node) {
  if (store == nullptr || proxy) return std::string(kEnqueueFeature);
  const store::Description own = store->describe();
  const std::uint64_t hash = fnv1a64(own.shared ? "" : node, fnv1a64(own.identity));
  return std::string(kEnqueueFeature) + " " + std::to_string(hash);
}

Status QueueHost::objection() const {
  if (support_ == QueueSupport::older_member) {
    return {Errc::version_mismatch,
            "a member of the cluster is older than 0.4.0; upgrade all nodes to enqueue"};
  }
  if (support_ == QueueSupport::several_stores) {
    return {Errc::config_mismatch,
            "the nodes have different stores; to enqueue, give them one PostgreSQL database"};
  }
  // If the queues had a host, it may be restarting.
  if (support_ == QueueSupport::no_store && catalog_.find(wire::kEnqueue) == nullptr) {
    return {Errc::config_mismatch,
            "the cluster has no store to enqueue in; set --store (NodeOptions::store) to "
            "sqlite:PATH or postgresql://... on a node that is no proxy"};
  }
  return failure_.empty() ? Status() : Status(Errc::config_mismatch, failure_);
}

void QueueHost::review() {
  const std::shared_ptr<Store>& store = context_.config.store.custom;
  if (store == nullptr || context_.config.proxy) return ask_others_to_host();
  if (!wanted_ && catalog_.find(wire::kEnqueue) != nullptr) {
    wanted_ = support_ != QueueSupport::several_stores && store->describe().shared;
    next_ = context_.now + kQueueHostRetry;
  }
  if (wanted_) return host();
  if (must_search_ && !searching_) search_store();
}

void QueueHost::ask_others_to_host() {
  wanted_ = wanted_ && support_ == QueueSupport::able && catalog_.known(wire::kEnqueue) == nullptr;
  if (!wanted_) return;
  next_ = context_.now + kQueueHostRetry;
  const wire::Message request =
      wire::message_of({wire::kEnqueue, "", wire::kHostQueuesMethod, ""}, wire::Kind::tell);
  for (const NodeInfo& node : links_.nodes()) {
    if (links_.takes(node.key)) (void)links_.send(node.key, request);
  }
}

void QueueHost::search_store() {
  must_search_ = false;
  searching_ = true;
  store::DueQuery query{.type = std::string(wire::kEnqueue), .limit = 1};
  for (std::uint32_t shard = 0; shard < wire::kQueueShards; ++shard) query.shards.push_back(shard);
  const auto done = [this](const Result<std::vector<std::string>>& ids) {
    searching_ = false;
    wanted_ |= ids && !ids->empty();
    must_search_ |= !ids;
    if (!ids && next_ != kNever) next_ = context_.now + 5 * kQueueHostRetry;
  };
  context_.config.store.custom->find_due(std::move(query),
                                         entities_.table.completions()->into_pass(done));
}

void QueueHost::host() {
  EntityType queues = queue_entity_type();
  const HostedType settings =
      catalog_.with_storage(hosted_type(queues), behaviour_of(queues)).value();
  const Type* const type = router_.add_type(queues.name, settings.shard_count);
  if (type != nullptr && catalog_.host(*type->info, settings) == Errc::ok) {
    entities_.host(*type->info, std::move(queues));
    failure_.clear();
    next_ = kNever;
    return;
  }
  next_ = context_.now + kQueueHostRetry;
  const std::string why =
      type == nullptr ? "stored tells need a type with 64 shards, and the cluster has no room "
                        "for it; host fewer types or shards"
                      : catalog_.differs(settings, "this node");
  if (std::exchange(failure_, why) != why)
    context_.listener->log(LogLevel::error, "host.failed", "type=$enqueue error=" + why);
}

}  // namespace shardbus::runtime
