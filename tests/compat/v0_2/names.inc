// Uses every public name of the C++ and C headers. Written by freeze.py.
#include <shardbus/awaitables.hpp>
#include <shardbus/borrowing.hpp>
#include <shardbus/c/shardbus.h>
#include <shardbus/client.hpp>
#include <shardbus/codec.hpp>
#include <shardbus/context.hpp>
#include <shardbus/control.hpp>
#include <shardbus/databases.hpp>
#include <shardbus/durability.hpp>
#include <shardbus/entity.hpp>
#include <shardbus/entity_ref.hpp>
#include <shardbus/events.hpp>
#include <shardbus/export.hpp>
#include <shardbus/function.hpp>
#include <shardbus/http.hpp>
#include <shardbus/lifecycle.hpp>
#include <shardbus/message.hpp>
#include <shardbus/methods.hpp>
#include <shardbus/node.hpp>
#include <shardbus/offline_placement.hpp>
#include <shardbus/options.hpp>
#include <shardbus/packer.hpp>
#include <shardbus/placement.hpp>
#include <shardbus/read_cache.hpp>
#include <shardbus/remember_store.hpp>
#include <shardbus/reply_port.hpp>
#include <shardbus/retry.hpp>
#include <shardbus/security.hpp>
#include <shardbus/shardbus.hpp>
#include <shardbus/split_key.hpp>
#include <shardbus/status.hpp>
#include <shardbus/store.hpp>
#include <shardbus/store_backup.hpp>
#include <shardbus/store_records.hpp>
#include <shardbus/store_rows.hpp>
#include <shardbus/task.hpp>
#include <shardbus/tracing.hpp>
#include <shardbus/traffic.hpp>
#include <shardbus/type_options.hpp>
#include <shardbus/version.hpp>

#pragma GCC diagnostic ignored "-Winvalid-offsetof"
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

namespace frozen {

void expect(bool holds, const char* file = __builtin_FILE(), int line = __builtin_LINE());

template <class T>
T&& any() {
  std::abort();
}

// A field must come straight after the one before it, so new fields can only be appended.
#define STRUCT(...) using S = __VA_ARGS__; const S s{}; std::size_t end = 0
#define FIELD(name, ...) \
  static_assert(std::is_same_v<decltype(S::name), __VA_ARGS__>); \
  ::frozen::expect(offsetof(S, name) - end < alignof(decltype(S::name))); \
  end = offsetof(S, name) + sizeof(S::name)
#define DEFAULT(name, ...) ::frozen::expect(s.name == decltype(S::name)(__VA_ARGS__))
#define POSITIONAL(...) static_assert(sizeof(S{__VA_ARGS__}) > 0)
#define ENUM(name, number) static_assert(static_cast<int>(name) == number)
// The call is compiled so that the linker has to find the function too. It never runs.
#define CALL(call, ...) (void)call; static_assert(std::is_same_v<decltype call, __VA_ARGS__>)
#define SELF ::frozen::any<Base&>()
#define CONST ::frozen::any<const Base&>()
#define ARG(...) ::frozen::any<__VA_ARGS__>()

}  // namespace frozen


namespace shardbus::frozen_uses {
using ::shardbus::UniqueFunction;
struct UsesUniqueFunctionvoid : UniqueFunction<void()> {
  using Base = UniqueFunction<void()>;
  using Base::operator=;
  using Base::operator bool;
  using Base::operator();
};
using ::shardbus::Errc;
ENUM(Errc::ok, 0);
ENUM(Errc::timeout, 1);
ENUM(Errc::unknown_outcome, 2);
ENUM(Errc::no_such_method, 3);
ENUM(Errc::no_such_type, 4);
ENUM(Errc::handler_failed, 5);
ENUM(Errc::overloaded, 6);
ENUM(Errc::mailbox_full, 7);
ENUM(Errc::too_large, 8);
ENUM(Errc::malformed, 9);
ENUM(Errc::bad_frame, 10);
ENUM(Errc::unknown_kind, 11);
ENUM(Errc::no_session, 12);
ENUM(Errc::identity_set, 13);
ENUM(Errc::version_mismatch, 14);
ENUM(Errc::cluster_mismatch, 15);
ENUM(Errc::config_mismatch, 16);
ENUM(Errc::not_authorised, 17);
ENUM(Errc::duplicate_node, 18);
ENUM(Errc::stale_incarnation, 19);
ENUM(Errc::busy, 20);
ENUM(Errc::not_ready, 21);
ENUM(Errc::expired, 22);
ENUM(Errc::stopped, 23);
ENUM(Errc::would_deadlock, 24);
ENUM(Errc::decode_failed, 25);
ENUM(Errc::invalid_argument, 26);
ENUM(Errc::address_in_use, 27);
ENUM(Errc::stale_owner, 28);
ENUM(Errc::too_many_hops, 29);
ENUM(Errc::no_such_node, 30);
ENUM(Errc::unreachable, 31);
ENUM(Errc::exhausted, 32);
ENUM(Errc::no_reply, 33);
ENUM(Errc::bad_address, 34);
ENUM(Errc::internal, 35);
ENUM(Errc::stale_plan, 36);
ENUM(Errc::call_cycle, 37);
ENUM(Errc::operation_conflict, 38);
ENUM(Errc::reply_evicted, 39);
ENUM(Errc::store_unavailable, 40);
ENUM(Errc::store_corrupt, 41);
ENUM(Errc::recovery_failed, 42);
ENUM(Errc::revision_conflict, 43);
using ::shardbus::Retry;
ENUM(Retry::no, 0);
ENUM(Retry::same_call, 1);
ENUM(Retry::after_refresh, 2);
using ::shardbus::ErrorInfo;
struct UsesErrorInfo : ErrorInfo {
  using Base = ErrorInfo;
  static void check() {
    STRUCT(Base);
    FIELD(code, shardbus::Errc);
    FIELD(name, std::string_view);
    FIELD(retry, shardbus::Retry);
    FIELD(may_have_happened, bool);
    FIELD(sentence, std::string_view);
    POSITIONAL(s.code, s.name, s.retry, s.may_have_happened, s.sentence);
  }
};
using ::shardbus::error_info;
using ::shardbus::Status;
struct UsesStatus : Status {
  using Base = Status;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(shardbus::Errc), ARG(std::string));
    (void)Base(ARG(shardbus::Errc));
    CALL((CONST.ok()), bool);
    CALL((CONST.check()), void);
    CALL((CONST.operator bool()), bool);
    CALL((CONST.code()), shardbus::Errc);
    CALL((CONST.text()), const std::string &);
    CALL((CONST.name()), std::string_view);
    CALL((CONST.message()), std::string);
    CALL((Base::of_ask(ARG(shardbus::Errc), ARG(std::string))), shardbus::Status);
    CALL((CONST.is_of_ask()), bool);
    static_assert(std::equality_comparable<Base>);
  }
};
using ::shardbus::ResultError;
struct UsesResultError : ResultError {
  using Base = ResultError;
  [[gnu::used]] static void uses() {
    static_assert(std::is_convertible_v<Base*, std::runtime_error*>);
    (void)Base(ARG(shardbus::Status));
    CALL((CONST.status()), const shardbus::Status &);
  }
};
using ::shardbus::Client;
using ::shardbus::Node;
using ::shardbus::Result;
struct UsesResultint : Result<int> {
  using Base = Result<int>;
  using Base::value_type;
  using Base::error_type;
  using Base::has_value;
  using Base::operator bool;
  using Base::value;
  using Base::operator*;
  using Base::operator->;
  using Base::error;
  using Base::value_or;
};
struct UsesResultvoid : Result<void> {
  using Base = Result<void>;
  using Base::value_type;
  using Base::error_type;
  using Base::has_value;
  using Base::operator bool;
  using Base::value;
  using Base::error;
};
using ::shardbus::milliseconds;
using ::shardbus::Outgoing;
struct UsesOutgoing : Outgoing {
  using Base = Outgoing;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string_view);
    FIELD(id, std::string_view);
    FIELD(method, std::string_view);
    FIELD(payload, std::string_view);
    FIELD(headers, std::string_view);
    FIELD(from_entity, bool); DEFAULT(from_entity, false);
    POSITIONAL(s.type, s.id, s.method, s.payload, s.headers, s.from_entity);
  }
};
using ::shardbus::ReplyView;
struct UsesReplyView : ReplyView {
  using Base = ReplyView;
  [[gnu::used]] static void uses() {
    CALL((CONST.ok()), bool);
  }
  static void check() {
    STRUCT(Base);
    FIELD(error, shardbus::Errc); DEFAULT(error, Errc::ok);
    FIELD(text, std::string_view);
    FIELD(payload, std::string_view);
    POSITIONAL(s.error, s.text, s.payload);
  }
};
using ::shardbus::ReplyCallback;
static_assert(std::is_same_v<ReplyCallback, UniqueFunction<void (const shardbus::ReplyView &)>>);
using ::shardbus::ReplyAddress;
struct UsesReplyAddress : ReplyAddress {
  using Base = ReplyAddress;
  [[gnu::used]] static void uses() {
    CALL((CONST.valid()), bool);
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(node, std::uint64_t); DEFAULT(node, 0);
    FIELD(slot, std::uint64_t); DEFAULT(slot, 0);
    POSITIONAL(s.node, s.slot);
  }
};
using ::shardbus::kActivateMethod;
using ::shardbus::kPassivateMethod;
using ::shardbus::kDefaultAskTimeout;
using ::shardbus::Messenger;
struct UsesMessenger : Messenger {
  using Base = Messenger;
  [[gnu::used]] static void uses() {
    CALL((SELF.tell(ARG(const shardbus::Outgoing &))), shardbus::Status);
    CALL((SELF.ask(ARG(const shardbus::Outgoing &), ARG(std::chrono::milliseconds), ARG(shardbus::ReplyCallback))), void);
    CALL((SELF.ask_and_wait(ARG(const shardbus::Outgoing &), ARG(std::chrono::milliseconds))), Result<std::string>);
    CALL((SELF.answer(ARG(const shardbus::ReplyAddress &), ARG(const shardbus::ReplyView &))), shardbus::Status);
  }
};
struct LeastMessenger : Messenger {
  shardbus::Status tell(const shardbus::Outgoing &) override;
  void ask(const shardbus::Outgoing &, std::chrono::milliseconds, shardbus::ReplyCallback) override;
  Result<std::string> ask_and_wait(const shardbus::Outgoing &, std::chrono::milliseconds) override;
  shardbus::Status answer(const shardbus::ReplyAddress &, const shardbus::ReplyView &) override;
};
struct MostMessenger : LeastMessenger {
};
static_assert(!std::is_abstract_v<LeastMessenger>);
using ::shardbus::Task;
struct UsesTaskint : Task<int> {
  using Base = Task<int>;
  using Base::operator=;
};
using ::shardbus::when_all;
using ::shardbus::Completion;
struct UsesCompletionint : Completion<int> {
  using Base = Completion<int>;
  using Base::operator();
  using Base::fail;
};
using ::shardbus::ClusterEvent;
struct UsesClusterEvent : ClusterEvent {
  using Base = ClusterEvent;
  static void check() {
    STRUCT(Base);
    FIELD(kind, std::string);
    FIELD(time_ms, std::uint64_t); DEFAULT(time_ms, 0);
    FIELD(node, std::string);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(from, std::string);
    FIELD(to, std::string);
    FIELD(id, std::string);
    FIELD(reason, std::string);
    POSITIONAL(s.kind, s.time_ms, s.node, s.type, s.shard, s.from, s.to, s.id, s.reason);
  }
};
using ::shardbus::EventTopics;
struct UsesEventTopics : EventTopics {
  using Base = EventTopics;
  static void check() {
    STRUCT(Base);
    FIELD(cluster, bool); DEFAULT(cluster, true);
    FIELD(entities, bool); DEFAULT(entities, false);
    POSITIONAL(s.cluster, s.entities);
  }
};
using ::shardbus::ClusterEvents;
struct UsesClusterEvents : ClusterEvents {
  using Base = ClusterEvents;
  static void check() {
    STRUCT(Base);
    FIELD(events, std::vector<ClusterEvent>);
    FIELD(missed, bool); DEFAULT(missed, false);
    POSITIONAL(s.events, s.missed);
  }
};
using ::shardbus::EventSubscription;
struct UsesEventSubscription : EventSubscription {
  using Base = EventSubscription;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(shardbus::EventSubscription &&));
    CALL((SELF.operator=(ARG(shardbus::EventSubscription &&))), shardbus::EventSubscription &);
    CALL((SELF.next(ARG(std::chrono::milliseconds))), Result<shardbus::ClusterEvents>);
  }
};
using ::shardbus::NodeTraffic;
struct UsesNodeTraffic : NodeTraffic {
  using Base = NodeTraffic;
  static void check() {
    STRUCT(Base);
    FIELD(node, std::string);
    FIELD(rate, double); DEFAULT(rate, 0);
    FIELD(share, double); DEFAULT(share, 0);
    FIELD(queued, std::uint64_t); DEFAULT(queued, 0);
    POSITIONAL(s.node, s.rate, s.share, s.queued);
  }
};
using ::shardbus::ShardTraffic;
struct UsesShardTraffic : ShardTraffic {
  using Base = ShardTraffic;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(node, std::string);
    FIELD(rate, double); DEFAULT(rate, 0);
    FIELD(share, double); DEFAULT(share, 0);
    FIELD(queued, std::uint64_t); DEFAULT(queued, 0);
    POSITIONAL(s.type, s.shard, s.node, s.rate, s.share, s.queued);
  }
};
using ::shardbus::HotKey;
struct UsesHotKey : HotKey {
  using Base = HotKey;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(id, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(node, std::string);
    FIELD(rate, double); DEFAULT(rate, 0);
    FIELD(share, double); DEFAULT(share, 0);
    FIELD(reads, double); DEFAULT(reads, 0);
    FIELD(method, std::string);
    FIELD(remedy, std::string);
    FIELD(advice, std::string);
    POSITIONAL(s.type, s.id, s.shard, s.node, s.rate, s.share, s.reads, s.method, s.remedy, s.advice);
  }
};
using ::shardbus::TrafficQuery;
struct UsesTrafficQuery : TrafficQuery {
  using Base = TrafficQuery;
  static void check() {
    STRUCT(Base);
    FIELD(keys, std::uint32_t); DEFAULT(keys, 10);
    FIELD(shards, std::uint32_t); DEFAULT(shards, 10);
    POSITIONAL(s.keys, s.shards);
  }
};
using ::shardbus::ClusterTraffic;
struct UsesClusterTraffic : ClusterTraffic {
  using Base = ClusterTraffic;
  static void check() {
    STRUCT(Base);
    FIELD(window, std::chrono::milliseconds); DEFAULT(window, 0);
    FIELD(rate, double); DEFAULT(rate, 0);
    FIELD(mean_node_rate, double); DEFAULT(mean_node_rate, 0);
    FIELD(mean_shard_rate, double); DEFAULT(mean_shard_rate, 0);
    FIELD(nodes, std::vector<NodeTraffic>);
    FIELD(shards, std::vector<ShardTraffic>);
    FIELD(keys, std::vector<HotKey>);
    FIELD(missing, std::vector<std::string>);
    POSITIONAL(s.window, s.rate, s.mean_node_rate, s.mean_shard_rate, s.nodes, s.shards, s.keys, s.missing);
  }
};
using ::shardbus::ShardAllocation;
struct UsesShardAllocation : ShardAllocation {
  using Base = ShardAllocation;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(owner, std::string);
    POSITIONAL(s.type, s.shard, s.owner);
  }
};
using ::shardbus::ActiveEntity;
struct UsesActiveEntity : ActiveEntity {
  using Base = ActiveEntity;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(node, std::string);
    POSITIONAL(s.id, s.node);
  }
};
using ::shardbus::ActiveEntityPage;
struct UsesActiveEntityPage : ActiveEntityPage {
  using Base = ActiveEntityPage;
  static void check() {
    STRUCT(Base);
    FIELD(entities, std::vector<ActiveEntity>);
    FIELD(next, std::optional<std::string>);
    POSITIONAL(s.entities, s.next);
  }
};
using ::shardbus::ShardHandoff;
struct UsesShardHandoff : ShardHandoff {
  using Base = ShardHandoff;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(from, std::string);
    FIELD(to, std::string);
    FIELD(reason, std::string);
    FIELD(elapsed, std::chrono::milliseconds); DEFAULT(elapsed, 0);
    POSITIONAL(s.type, s.shard, s.from, s.to, s.reason, s.elapsed);
  }
};
using ::shardbus::EntityTypeStats;
struct UsesEntityTypeStats : EntityTypeStats {
  using Base = EntityTypeStats;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(active, std::uint64_t); DEFAULT(active, 0);
    FIELD(queued, std::uint64_t); DEFAULT(queued, 0);
    FIELD(running, std::uint64_t); DEFAULT(running, 0);
    FIELD(activations, std::uint64_t); DEFAULT(activations, 0);
    FIELD(passivations, std::uint64_t); DEFAULT(passivations, 0);
    FIELD(restarts, std::uint64_t); DEFAULT(restarts, 0);
    POSITIONAL(s.type, s.active, s.queued, s.running, s.activations, s.passivations, s.restarts);
  }
};
using ::shardbus::ClusterNodeStats;
struct UsesClusterNodeStats : ClusterNodeStats {
  using Base = ClusterNodeStats;
  static void check() {
    STRUCT(Base);
    FIELD(node, std::string);
    FIELD(ready, bool); DEFAULT(ready, false);
    FIELD(uptime, std::chrono::milliseconds); DEFAULT(uptime, 0);
    FIELD(shards_owned, std::uint64_t); DEFAULT(shards_owned, 0);
    FIELD(sessions, std::uint64_t); DEFAULT(sessions, 0);
    FIELD(pending_asks, std::uint64_t); DEFAULT(pending_asks, 0);
    FIELD(types, std::vector<EntityTypeStats>);
    FIELD(counters, std::map<std::string, std::uint64_t>);
    POSITIONAL(s.node, s.ready, s.uptime, s.shards_owned, s.sessions, s.pending_asks, s.types, s.counters);
  }
};
using ::shardbus::ClusterControl;
struct UsesClusterControl : ClusterControl {
  using Base = ClusterControl;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(std::shared_ptr<Messenger>));
    (void)Base(ARG(std::shared_ptr<Messenger>), ARG(std::chrono::milliseconds));
    CALL((CONST.owner_for(ARG(const std::string &), ARG(const std::string &))), Result<shardbus::ShardAllocation>);
    CALL((CONST.allocations()), Result<std::vector<ShardAllocation>>);
    CALL((CONST.allocations(ARG(const std::string &))), Result<std::vector<ShardAllocation>>);
    CALL((CONST.entities(ARG(const std::string &))), Result<shardbus::ActiveEntityPage>);
    CALL((CONST.entities(ARG(const std::string &), ARG(const std::optional<std::string> &), ARG(std::uint32_t))), Result<shardbus::ActiveEntityPage>);
    CALL((CONST.handoffs()), Result<std::vector<ShardHandoff>>);
    CALL((CONST.stats()), Result<std::vector<ClusterNodeStats>>);
    CALL((CONST.stats(ARG(const std::string &))), Result<std::vector<ClusterNodeStats>>);
    CALL((CONST.traffic()), Result<shardbus::ClusterTraffic>);
    CALL((CONST.traffic(ARG(const shardbus::TrafficQuery &))), Result<shardbus::ClusterTraffic>);
    CALL((CONST.subscribe()), Result<shardbus::EventSubscription>);
    CALL((CONST.subscribe(ARG(shardbus::EventTopics))), Result<shardbus::EventSubscription>);
  }
};
using ::shardbus::pack;
using ::shardbus::pack_nothing;
using ::shardbus::unpack;
using ::shardbus::AskRetryPolicy;
struct UsesAskRetryPolicy : AskRetryPolicy {
  using Base = AskRetryPolicy;
  static void check() {
    STRUCT(Base);
    FIELD(max_attempts, std::uint32_t); DEFAULT(max_attempts, 0);
    FIELD(backoff, std::chrono::milliseconds); DEFAULT(backoff, 10);
    FIELD(backoff_max, std::chrono::milliseconds); DEFAULT(backoff_max, 1000);
    FIELD(attempt_timeout, std::chrono::milliseconds); DEFAULT(attempt_timeout, 0);
    POSITIONAL(s.max_attempts, s.backoff, s.backoff_max, s.attempt_timeout);
  }
};
using ::shardbus::EntityRef;
struct UsesEntityRef : EntityRef {
  using Base = EntityRef;
  using Base::tell;
  using Base::tell_wait;
  using Base::ask;
  using Base::ask_async;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(std::shared_ptr<Messenger>), ARG(std::string), ARG(std::string));
    CALL((CONST.type()), const std::string &);
    CALL((CONST.id()), const std::string &);
    CALL((CONST.tell(ARG(std::string_view))), shardbus::Status);
    CALL((CONST.with_operation(ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.with_retry()), shardbus::EntityRef);
    CALL((CONST.with_retry(ARG(const shardbus::AskRetryPolicy &))), shardbus::EntityRef);
    CALL((CONST.with_trace(ARG(std::string_view))), shardbus::EntityRef);
    CALL((CONST.with_trace(ARG(std::string_view), ARG(std::string_view))), shardbus::EntityRef);
    CALL((CONST.shard_id()), Result<std::uint32_t>);
    CALL((CONST.shard_id(ARG(std::chrono::milliseconds))), Result<std::uint32_t>);
    CALL((CONST.activate()), Result<bool>);
    CALL((CONST.activate(ARG(std::chrono::milliseconds))), Result<bool>);
    CALL((CONST.passivate()), Result<bool>);
    CALL((CONST.passivate(ARG(std::chrono::milliseconds))), Result<bool>);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
  }
};
using ::shardbus::RememberStore;
using ::shardbus::Store;
using ::shardbus::Persistence;
ENUM(Persistence::none, 0);
ENUM(Persistence::state, 1);
ENUM(Persistence::events, 2);
using ::shardbus::Reads;
ENUM(Reads::checked, 0);
ENUM(Reads::leased, 1);
using ::shardbus::StoredKind;
ENUM(StoredKind::state, 0);
ENUM(StoredKind::event, 1);
using ::shardbus::DurabilityOptions;
struct UsesDurabilityOptions : DurabilityOptions {
  using Base = DurabilityOptions;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(reads, shardbus::Reads); DEFAULT(reads, Reads::checked);
    FIELD(snapshot_every, std::uint32_t); DEFAULT(snapshot_every, 100);
    FIELD(keep_events, std::int64_t); DEFAULT(keep_events, -1);
    FIELD(version, std::uint32_t); DEFAULT(version, 1);
    POSITIONAL(s.reads, s.snapshot_every, s.keep_events, s.version);
  }
};
using ::shardbus::UpgradeHook;
static_assert(std::is_same_v<UpgradeHook, std::function<std::string (StoredKind, std::uint32_t, std::string_view)>>);
using ::shardbus::StoreOptions;
struct UsesStoreOptions : StoreOptions {
  using Base = StoreOptions;
  static void check() {
    STRUCT(Base);
    FIELD(url, std::string);
    FIELD(connections, std::uint32_t); DEFAULT(connections, 4);
    FIELD(timeout, std::chrono::milliseconds); DEFAULT(timeout, 3000);
    FIELD(lease_time, std::chrono::milliseconds); DEFAULT(lease_time, 5000);
    FIELD(operation_retention, std::chrono::milliseconds); DEFAULT(operation_retention, std::chrono::hours(24));
    FIELD(custom, std::shared_ptr<Store>);
    POSITIONAL(s.url, s.connections, s.timeout, s.lease_time, s.operation_retention, s.custom);
  }
};
using ::shardbus::FsyncPolicy;
ENUM(FsyncPolicy::always, 0);
ENUM(FsyncPolicy::on_compaction, 1);
ENUM(FsyncPolicy::never, 2);
using ::shardbus::RememberMode;
ENUM(RememberMode::write_behind, 0);
ENUM(RememberMode::strict, 1);
using ::shardbus::RememberFailure;
ENUM(RememberFailure::fail_open, 0);
ENUM(RememberFailure::fail_closed, 1);
using ::shardbus::RememberOptions;
struct UsesRememberOptions : RememberOptions {
  using Base = RememberOptions;
  static void check() {
    STRUCT(Base);
    FIELD(url, std::string);
    FIELD(fsync, shardbus::FsyncPolicy); DEFAULT(fsync, FsyncPolicy::always);
    FIELD(mode, shardbus::RememberMode); DEFAULT(mode, RememberMode::write_behind);
    FIELD(on_failure, shardbus::RememberFailure); DEFAULT(on_failure, RememberFailure::fail_open);
    FIELD(queue, std::uint32_t); DEFAULT(queue, 65536);
    FIELD(restart_rate, std::uint32_t); DEFAULT(restart_rate, 20000);
    FIELD(custom, std::shared_ptr<RememberStore>);
    POSITIONAL(s.url, s.fsync, s.mode, s.on_failure, s.queue, s.restart_rate, s.custom);
  }
};
using ::shardbus::CustomPartitioner;
struct UsesCustomPartitioner : CustomPartitioner {
  using Base = CustomPartitioner;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(id, std::string);
    FIELD(shard_of, std::function<std::uint32_t (std::string_view, std::uint32_t)>);
    POSITIONAL(s.type, s.id, s.shard_of);
  }
};
using ::shardbus::AllocationCandidate;
struct UsesAllocationCandidate : AllocationCandidate {
  using Base = AllocationCandidate;
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(zone, std::string);
    FIELD(roles, std::vector<std::string>);
    FIELD(capacity, std::uint32_t); DEFAULT(capacity, 1);
    FIELD(shards, std::uint32_t); DEFAULT(shards, 0);
    POSITIONAL(s.name, s.zone, s.roles, s.capacity, s.shards);
  }
};
using ::shardbus::AllocationRequest;
struct UsesAllocationRequest : AllocationRequest {
  using Base = AllocationRequest;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(shard_count, std::uint32_t); DEFAULT(shard_count, 0);
    FIELD(owner, std::string);
    FIELD(candidates, std::vector<AllocationCandidate>);
    FIELD(split_shard, std::uint32_t); DEFAULT(split_shard, 0);
    POSITIONAL(s.type, s.shard, s.shard_count, s.owner, s.candidates, s.split_shard);
  }
};
using ::shardbus::CustomAllocation;
struct UsesCustomAllocation : CustomAllocation {
  using Base = CustomAllocation;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(choose, std::function<std::string (const AllocationRequest &)>);
    POSITIONAL(s.id, s.choose);
  }
};
using ::shardbus::RebalancePolicy;
struct UsesRebalancePolicy : RebalancePolicy {
  using Base = RebalancePolicy;
  [[gnu::used]] static void uses() {
    CALL((Base::none()), shardbus::RebalancePolicy);
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(enabled, bool); DEFAULT(enabled, true);
    FIELD(threshold, std::uint32_t); DEFAULT(threshold, 1);
    FIELD(concurrency, std::uint32_t); DEFAULT(concurrency, 0);
    FIELD(load_threshold_percent, std::uint32_t); DEFAULT(load_threshold_percent, 25);
    FIELD(load_moves_per_minute, std::uint32_t); DEFAULT(load_moves_per_minute, 0);
    FIELD(load_smoothing_seconds, std::uint32_t); DEFAULT(load_smoothing_seconds, 5);
    POSITIONAL(s.enabled, s.threshold, s.concurrency, s.load_threshold_percent, s.load_moves_per_minute, s.load_smoothing_seconds);
  }
};
using ::shardbus::KeyPair;
struct UsesKeyPair : KeyPair {
  using Base = KeyPair;
  static void check() {
    STRUCT(Base);
    FIELD(public_key, std::string);
    FIELD(secret_key, std::string);
    POSITIONAL(s.public_key, s.secret_key);
  }
};
using ::shardbus::generate_key_pair;
using ::shardbus::read_certificate;
using ::shardbus::write_certificates;
using ::shardbus::AuditRecord;
struct UsesAuditRecord : AuditRecord {
  using Base = AuditRecord;
  static void check() {
    STRUCT(Base);
    FIELD(time, std::chrono::system_clock::time_point);
    FIELD(serial, std::uint64_t); DEFAULT(serial, 0);
    FIELD(client, std::string);
    FIELD(key, std::string);
    FIELD(action, std::string);
    FIELD(target, std::string);
    FIELD(arguments, std::string);
    FIELD(outcome, std::string);
    POSITIONAL(s.time, s.serial, s.client, s.key, s.action, s.target, s.arguments, s.outcome);
  }
};
using ::shardbus::AuditSink;
static_assert(std::is_same_v<AuditSink, std::function<void (const AuditRecord &)>>);
using ::shardbus::NodeSecurity;
struct UsesNodeSecurity : NodeSecurity {
  using Base = NodeSecurity;
  static void check() {
    STRUCT(Base);
    FIELD(node_key, std::string);
    FIELD(access_file, std::string);
    FIELD(require_auth, bool); DEFAULT(require_auth, false);
    FIELD(audit, shardbus::AuditSink);
    POSITIONAL(s.node_key, s.access_file, s.require_auth, s.audit);
  }
};
using ::shardbus::check_security;
using ::shardbus::ClientSecurity;
struct UsesClientSecurity : ClientSecurity {
  using Base = ClientSecurity;
  static void check() {
    STRUCT(Base);
    FIELD(client_key, std::string);
    FIELD(server_key, std::string);
    POSITIONAL(s.client_key, s.server_key);
  }
};
using ::shardbus::NodeLimits;
struct UsesNodeLimits : NodeLimits {
  using Base = NodeLimits;
  static void check() {
    STRUCT(Base);
    FIELD(max_handshakes, std::optional<std::uint32_t>);
    FIELD(client_rate, std::uint32_t); DEFAULT(client_rate, 0);
    FIELD(max_memory_bytes, std::uint64_t); DEFAULT(max_memory_bytes, 0);
    POSITIONAL(s.max_handshakes, s.client_rate, s.max_memory_bytes);
  }
};
using ::shardbus::TraceSpan;
struct UsesTraceSpan : TraceSpan {
  using Base = TraceSpan;
  static void check() {
    STRUCT(Base);
    FIELD(trace_id, std::array<std::uint8_t, 16>);
    FIELD(span_id, std::array<std::uint8_t, 8>);
    FIELD(parent_id, std::array<std::uint8_t, 8>);
    FIELD(tracestate, std::string);
    FIELD(start, std::chrono::system_clock::time_point);
    FIELD(duration, std::chrono::nanoseconds);
    FIELD(wait, std::chrono::nanoseconds);
    FIELD(cluster, std::string);
    FIELD(node, std::string);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(id, std::string);
    FIELD(method, std::string);
    FIELD(is_ask, bool); DEFAULT(is_ask, false);
    FIELD(error, std::string);
    POSITIONAL(s.trace_id, s.span_id, s.parent_id, s.tracestate, s.start, s.duration, s.wait, s.cluster, s.node, s.type, s.shard, s.id, s.method, s.is_ask, s.error);
  }
};
using ::shardbus::SpanSink;
static_assert(std::is_same_v<SpanSink, std::function<void (TraceSpan)>>);
using ::shardbus::TracingOptions;
struct UsesTracingOptions : TracingOptions {
  using Base = TracingOptions;
  static void check() {
    STRUCT(Base);
    FIELD(sink, shardbus::SpanSink);
    FIELD(sample_ratio, double); DEFAULT(sample_ratio, 0);
    POSITIONAL(s.sink, s.sample_ratio);
  }
};
using ::shardbus::LogLevel;
ENUM(LogLevel::debug, 0);
ENUM(LogLevel::info, 1);
ENUM(LogLevel::warn, 2);
ENUM(LogLevel::error, 3);
using ::shardbus::LogSink;
static_assert(std::is_same_v<LogSink, std::function<void (LogLevel, std::string_view, std::string_view)>>);
using ::shardbus::ThreadPlacement;
ENUM(ThreadPlacement::follow, 0);
ENUM(ThreadPlacement::none, 1);
using ::shardbus::DowningPolicy;
ENUM(DowningPolicy::keep_majority, 0);
ENUM(DowningPolicy::static_quorum, 1);
ENUM(DowningPolicy::keep_oldest, 2);
ENUM(DowningPolicy::down_all, 3);
ENUM(DowningPolicy::lease_majority, 4);
using ::shardbus::NodeOptions;
struct UsesNodeOptions : NodeOptions {
  using Base = NodeOptions;
  static void check() {
    STRUCT(Base);
    FIELD(cluster, std::string); DEFAULT(cluster, "shardbus");
    FIELD(name, std::string);
    FIELD(listen, std::string); DEFAULT(listen, "tcp://127.0.0.1:7400");
    FIELD(peer_listen, std::string);
    FIELD(gossip_listen, std::string);
    FIELD(advertise, std::string);
    FIELD(seeds, std::vector<std::string>);
    FIELD(bootstrap, bool); DEFAULT(bootstrap, false);
    FIELD(min_members, std::uint32_t); DEFAULT(min_members, 1);
    FIELD(workers, std::uint32_t); DEFAULT(workers, 0);
    FIELD(gossip_interval, std::chrono::milliseconds); DEFAULT(gossip_interval, 200);
    FIELD(failure_timeout, std::chrono::milliseconds); DEFAULT(failure_timeout, 1500);
    FIELD(stable_after, std::chrono::milliseconds); DEFAULT(stable_after, 1000);
    FIELD(downing, shardbus::DowningPolicy); DEFAULT(downing, DowningPolicy::keep_majority);
    FIELD(quorum_size, std::uint32_t); DEFAULT(quorum_size, 0);
    FIELD(down_if_alone, bool); DEFAULT(down_if_alone, true);
    FIELD(death_proof, bool); DEFAULT(death_proof, true);
    FIELD(handoff_timeout, std::chrono::milliseconds); DEFAULT(handoff_timeout, 5000);
    FIELD(ping_interval, std::chrono::milliseconds); DEFAULT(ping_interval, 2000);
    FIELD(client_credit, std::uint32_t); DEFAULT(client_credit, 4096);
    FIELD(peer_credit, std::uint32_t); DEFAULT(peer_credit, 16384);
    FIELD(buffered_messages, std::uint32_t); DEFAULT(buffered_messages, 65536);
    FIELD(sessions, std::uint32_t); DEFAULT(sessions, 16384);
    FIELD(pending_asks, std::uint32_t); DEFAULT(pending_asks, 1ULL << 20);
    FIELD(placement, shardbus::ThreadPlacement); DEFAULT(placement, ThreadPlacement::follow);
    FIELD(unix_sockets, bool); DEFAULT(unix_sockets, false);
    FIELD(zone, std::string);
    FIELD(roles, std::vector<std::string>);
    FIELD(capacity, std::uint32_t); DEFAULT(capacity, 1);
    FIELD(proxy, bool); DEFAULT(proxy, false);
    FIELD(log, shardbus::LogSink);
    FIELD(blocking_threads, std::uint32_t); DEFAULT(blocking_threads, 64);
    FIELD(partitioners, std::vector<CustomPartitioner>);
    FIELD(allocation_strategies, std::vector<CustomAllocation>);
    FIELD(store, shardbus::StoreOptions);
    FIELD(remember, shardbus::RememberOptions);
    FIELD(max_state_bytes, std::uint64_t); DEFAULT(max_state_bytes, 256ULL << 20);
    FIELD(tracing, shardbus::TracingOptions);
    FIELD(security, shardbus::NodeSecurity);
    FIELD(limits, shardbus::NodeLimits);
    POSITIONAL(s.cluster, s.name, s.listen, s.peer_listen, s.gossip_listen, s.advertise, s.seeds, s.bootstrap, s.min_members, s.workers, s.gossip_interval, s.failure_timeout, s.stable_after, s.downing, s.quorum_size, s.down_if_alone, s.death_proof, s.handoff_timeout, s.ping_interval, s.client_credit, s.peer_credit, s.buffered_messages, s.sessions, s.pending_asks, s.placement, s.unix_sockets, s.zone, s.roles, s.capacity, s.proxy, s.log, s.blocking_threads, s.partitioners, s.allocation_strategies, s.store, s.remember, s.max_state_bytes, s.tracing, s.security, s.limits);
  }
};
using ::shardbus::ClientOptions;
struct UsesClientOptions : ClientOptions {
  using Base = ClientOptions;
  static void check() {
    STRUCT(Base);
    FIELD(cluster, std::string);
    FIELD(nodes, std::vector<std::string>); DEFAULT(nodes, std::initializer_list<std::string>{"tcp://127.0.0.1:7400"});
    FIELD(smart, bool); DEFAULT(smart, true);
    FIELD(connect_timeout, std::chrono::milliseconds); DEFAULT(connect_timeout, 5000);
    FIELD(pending_asks, std::uint32_t); DEFAULT(pending_asks, 1ULL << 20);
    FIELD(log, shardbus::LogSink);
    FIELD(retry, std::optional<AskRetryPolicy>);
    FIELD(security, shardbus::ClientSecurity);
    POSITIONAL(s.cluster, s.nodes, s.smart, s.connect_timeout, s.pending_asks, s.log, s.retry, s.security);
  }
};
struct UsesClient : Client {
  using Base = Client;
  [[gnu::used]] static void uses() {
    CALL((Base::connect(ARG(const shardbus::ClientOptions &))), Result<shardbus::Client>);
    (void)Base(ARG(shardbus::Client &&));
    CALL((SELF.operator=(ARG(shardbus::Client &&))), shardbus::Client &);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
    CALL((CONST.control()), shardbus::ClusterControl);
    CALL((CONST.control(ARG(std::chrono::milliseconds))), shardbus::ClusterControl);
    CALL((CONST.flush()), shardbus::Status);
    CALL((CONST.flush(ARG(std::chrono::milliseconds))), shardbus::Status);
    CALL((SELF.stop()), void);
    CALL((SELF.stop_within(ARG(std::chrono::milliseconds))), void);
  }
};
using ::shardbus::Context;
struct UsesContext : Context {
  using Base = Context;
  using Base::blocking;
  using Base::callback;
  using Base::set_timer;
  using Base::set_periodic_timer;
  using Base::emit;
  using Base::set_reminder;
  using Base::set_periodic_reminder;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(std::shared_ptr<Messenger>), ARG(std::string_view), ARG(std::string_view), ARG(std::string_view));
    CALL((CONST.type()), std::string_view);
    CALL((CONST.id()), std::string_view);
    CALL((CONST.node()), std::string_view);
    CALL((CONST.sender()), std::string_view);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
    (void)CONST.sleep(ARG(std::chrono::nanoseconds));
    CALL((CONST.traceparent()), std::string);
    CALL((CONST.tracestate()), std::string);
    CALL((CONST.passivate()), void);
    CALL((CONST.cancel_timer(ARG(std::string_view))), void);
    CALL((CONST.emit_bytes(ARG(std::string))), void);
    CALL((CONST.revision()), std::uint64_t);
    CALL((CONST.erase()), void);
    CALL((CONST.cancel_reminder(ARG(std::string_view))), void);
  }
};
using ::shardbus::RememberedId;
struct UsesRememberedId : RememberedId {
  using Base = RememberedId;
  static void check() {
    STRUCT(Base);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(id, std::string);
    POSITIONAL(s.shard, s.id);
  }
};
using ::shardbus::RememberChange;
struct UsesRememberChange : RememberChange {
  using Base = RememberChange;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(id, std::string);
    FIELD(remembered, bool); DEFAULT(remembered, true);
    POSITIONAL(s.type, s.shard, s.id, s.remembered);
  }
};
struct UsesRememberStore : RememberStore {
  using Base = RememberStore;
  [[gnu::used]] static void uses() {
    CALL((SELF.load(ARG(const std::string &), ARG(std::uint32_t), ARG(std::uint32_t))), Result<std::vector<RememberedId>>);
    CALL((SELF.write(ARG(const std::vector<RememberChange> &))), shardbus::Status);
  }
};
struct LeastRememberStore : RememberStore {
  Result<std::vector<RememberedId>> load(const std::string &, std::uint32_t, std::uint32_t) override;
  shardbus::Status write(const std::vector<RememberChange> &) override;
};
struct MostRememberStore : LeastRememberStore {
};
static_assert(!std::is_abstract_v<LeastRememberStore>);
using ::shardbus::open_remember_store;
struct UsesStore : Store {
  using Base = Store;
  using Base::Done;
  [[gnu::used]] static void uses() {
    CALL((SELF.acquire(ARG(store::Owner), ARG(std::chrono::milliseconds), ARG(std::vector<store::LeaseRequest>), ARG(Done<Timed<store::Lease>>))), void);
    CALL((SELF.renew(ARG(std::chrono::milliseconds), ARG(std::vector<store::Fence>), ARG(Done<Timed<store::Outcome>>))), void);
    CALL((SELF.commit(ARG(std::shared_ptr<const store::Commit>), ARG(Done<std::vector<store::Outcome>>))), void);
    CALL((SELF.load(ARG(std::vector<store::EntityKey>), ARG(Done<std::vector<store::StoredEntity>>))), void);
    CALL((SELF.find_operations(ARG(std::vector<store::OperationKey>), ARG(Done<std::vector<std::optional<store::Operation>>>))), void);
    CALL((SELF.find_due(ARG(store::DueQuery), ARG(Done<std::vector<std::string>>))), void);
    CALL((SELF.events(ARG(store::EntityKey), ARG(std::uint64_t), ARG(std::uint32_t), ARG(Done<std::vector<store::Event>>))), void);
    CALL((SELF.dead_letters(ARG(std::uint64_t), ARG(std::uint32_t), ARG(Done<std::vector<store::DeadLetter>>))), void);
    CALL((SELF.remove_dead_letters(ARG(std::uint64_t), ARG(Done<std::uint64_t>))), void);
    CALL((SELF.summarize(ARG(Done<std::vector<store::TypeSummary>>))), void);
    CALL((CONST.describe()), store::Description);
    CALL((CONST.health()), store::Health);
    CALL((SELF.remember_store()), std::shared_ptr<RememberStore>);
    CALL((SELF.repartition(ARG(store::Partition), ARG(std::vector<std::uint32_t>), ARG(Done<store::Outcome>))), void);
    CALL((SELF.newest_partition(ARG(std::string), ARG(std::string), ARG(Done<store::Partition>))), void);
  }
};
struct LeastStore : Store {
  void acquire(store::Owner, std::chrono::milliseconds, std::vector<store::LeaseRequest>, Done<Timed<store::Lease>>) override;
  void renew(std::chrono::milliseconds, std::vector<store::Fence>, Done<Timed<store::Outcome>>) override;
  void commit(std::shared_ptr<const store::Commit>, Done<std::vector<store::Outcome>>) override;
  void load(std::vector<store::EntityKey>, Done<std::vector<store::StoredEntity>>) override;
  void find_operations(std::vector<store::OperationKey>, Done<std::vector<std::optional<store::Operation>>>) override;
  void find_due(store::DueQuery, Done<std::vector<std::string>>) override;
  void events(store::EntityKey, std::uint64_t, std::uint32_t, Done<std::vector<store::Event>>) override;
  void dead_letters(std::uint64_t, std::uint32_t, Done<std::vector<store::DeadLetter>>) override;
  void remove_dead_letters(std::uint64_t, Done<std::uint64_t>) override;
  void summarize(Done<std::vector<store::TypeSummary>>) override;
  store::Description describe() const override;
};
struct MostStore : LeastStore {
  store::Health health() const override;
  std::shared_ptr<RememberStore> remember_store() override;
  void repartition(store::Partition, std::vector<std::uint32_t>, Done<store::Outcome>) override;
  void newest_partition(std::string, std::string, Done<store::Partition>) override;
};
static_assert(!std::is_abstract_v<LeastStore>);
struct UsesStoreTimedint : Store::Timed<int> {
  using Base = Store::Timed<int>;
  using Base::results;
  using Base::now_ms;
};
using ::shardbus::StoreAccess;
ENUM(StoreAccess::read_write, 0);
ENUM(StoreAccess::read_only, 1);
using ::shardbus::open_store;
using ::shardbus::query_store;
using ::shardbus::check_store_url;
using ::shardbus::redact_store_url;
using ::shardbus::DatabaseSet;
struct UsesDatabaseSet : DatabaseSet {
  using Base = DatabaseSet;
  [[gnu::used]] static void uses() {
    CALL((CONST.home(ARG(const std::string &), ARG(std::uint32_t))), std::uint32_t);
    CALL((CONST.lists(ARG(const std::string &))), bool);
    CALL((CONST.database(ARG(std::uint32_t))), std::shared_ptr<Store>);
    CALL((SELF.follow(ARG(std::uint32_t), ARG(std::vector<store::Fence>), ARG(Store::Done<std::vector<store::Relocation>>))), void);
    CALL((SELF.announce(ARG(std::uint64_t))), void);
  }
};
struct LeastDatabaseSet : DatabaseSet {
  std::uint32_t home(const std::string &, std::uint32_t) const override;
  bool lists(const std::string &) const override;
  std::shared_ptr<Store> database(std::uint32_t) const override;
  void follow(std::uint32_t, std::vector<store::Fence>, Store::Done<std::vector<store::Relocation>>) override;
  void announce(std::uint64_t) override;
};
struct MostDatabaseSet : LeastDatabaseSet {
};
static_assert(!std::is_abstract_v<LeastDatabaseSet>);
using ::shardbus::DatabaseAdmin;
struct UsesDatabaseAdmin : DatabaseAdmin {
  using Base = DatabaseAdmin;
  using Base::Progress;
  [[gnu::used]] static void uses() {
    CALL((SELF.directory()), store::Directory);
    CALL((SELF.add(ARG(const std::string &), ARG(const std::string &))), void);
    CALL((SELF.move(ARG(const std::string &), ARG(const std::vector<std::uint32_t> &), ARG(const std::string &), ARG(const store::MoveOptions &), ARG(const shardbus::DatabaseAdmin::Progress &))), void);
    CALL((SELF.resume(ARG(const std::string &), ARG(const store::MoveOptions &), ARG(const shardbus::DatabaseAdmin::Progress &))), void);
    CALL((SELF.roll_back(ARG(const std::string &), ARG(const store::MoveOptions &), ARG(const shardbus::DatabaseAdmin::Progress &))), void);
    CALL((SELF.drop(ARG(const std::string &), ARG(const store::MoveOptions &), ARG(const shardbus::DatabaseAdmin::Progress &))), void);
    CALL((SELF.remove(ARG(const std::string &), ARG(bool))), void);
  }
};
struct LeastDatabaseAdmin : DatabaseAdmin {
  store::Directory directory() override;
  void add(const std::string &, const std::string &) override;
  void move(const std::string &, const std::vector<std::uint32_t> &, const std::string &, const store::MoveOptions &, const shardbus::DatabaseAdmin::Progress &) override;
  void resume(const std::string &, const store::MoveOptions &, const shardbus::DatabaseAdmin::Progress &) override;
  void roll_back(const std::string &, const store::MoveOptions &, const shardbus::DatabaseAdmin::Progress &) override;
  void drop(const std::string &, const store::MoveOptions &, const shardbus::DatabaseAdmin::Progress &) override;
};
struct MostDatabaseAdmin : LeastDatabaseAdmin {
  void remove(const std::string &, bool) override;
};
static_assert(!std::is_abstract_v<LeastDatabaseAdmin>);
using ::shardbus::open_database_admin;
using ::shardbus::read_directory;
using ::shardbus::Eviction;
ENUM(Eviction::lru, 0);
ENUM(Eviction::segmented_lru, 1);
using ::shardbus::OnFailure;
ENUM(OnFailure::resume, 0);
ENUM(OnFailure::restart, 1);
using ::shardbus::StopReason;
ENUM(StopReason::moved, 0);
ENUM(StopReason::idle, 1);
ENUM(StopReason::evicted, 2);
ENUM(StopReason::requested, 3);
ENUM(StopReason::failed, 4);
using ::shardbus::LifecycleOptions;
struct UsesLifecycleOptions : LifecycleOptions {
  using Base = LifecycleOptions;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(idle_timeout, std::chrono::milliseconds); DEFAULT(idle_timeout, 0);
    FIELD(max_active, std::uint32_t); DEFAULT(max_active, 0);
    FIELD(eviction, shardbus::Eviction); DEFAULT(eviction, Eviction::lru);
    FIELD(on_failure, shardbus::OnFailure); DEFAULT(on_failure, OnFailure::resume);
    FIELD(restart_backoff, std::chrono::milliseconds); DEFAULT(restart_backoff, 100);
    FIELD(restart_backoff_max, std::chrono::milliseconds); DEFAULT(restart_backoff_max, 10000);
    FIELD(slow_handler, std::chrono::milliseconds); DEFAULT(slow_handler, 1000);
    FIELD(operation_window, std::uint32_t); DEFAULT(operation_window, 250000);
    FIELD(singletons, std::vector<std::string>);
    POSITIONAL(s.idle_timeout, s.max_active, s.eviction, s.on_failure, s.restart_backoff, s.restart_backoff_max, s.slow_handler, s.operation_window, s.singletons);
  }
};
using ::shardbus::MethodAccess;
ENUM(MethodAccess::exclusive, 0);
ENUM(MethodAccess::read_only, 1);
ENUM(MethodAccess::reentrant, 2);
using ::shardbus::MethodOptions;
struct UsesMethodOptions : MethodOptions {
  using Base = MethodOptions;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(access, shardbus::MethodAccess); DEFAULT(access, MethodAccess::exclusive);
    FIELD(batch, std::uint32_t); DEFAULT(batch, 0);
    FIELD(waits, bool); DEFAULT(waits, false);
    POSITIONAL(s.name, s.access, s.batch, s.waits);
  }
};
using ::shardbus::AnyReplyPort;
struct UsesAnyReplyPort : AnyReplyPort {
  using Base = AnyReplyPort;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(std::weak_ptr<Messenger>), ARG(shardbus::ReplyAddress));
    CALL((CONST.valid()), bool);
    CALL((CONST.fail(ARG(shardbus::Errc), ARG(std::string_view))), shardbus::Status);
  }
};
using ::shardbus::DeliveryPort;
struct UsesDeliveryPort : DeliveryPort {
  using Base = DeliveryPort;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(const std::weak_ptr<Messenger> &), ARG(shardbus::Messenger *), ARG(shardbus::ReplyAddress));
    CALL((CONST.valid()), bool);
    CALL((SELF.answer(ARG(const shardbus::ReplyView &))), shardbus::Status);
    CALL((SELF.fail(ARG(shardbus::Errc), ARG(std::string_view))), shardbus::Status);
    CALL((CONST.settled()), bool);
    CALL((SELF.keep()), shardbus::AnyReplyPort);
  }
};
using ::shardbus::ReplyPort;
struct UsesReplyPortint : ReplyPort<int> {
  using Base = ReplyPort<int>;
  using Base::answer;
  using Base::fail;
  using Base::msgpack_pack;
  using Base::msgpack_unpack;
};
using ::shardbus::Delivery;
struct UsesDelivery : Delivery {
  using Base = Delivery;
  static void check() {
    CALL((SELF.method), std::string_view);
    CALL((SELF.payload), std::string_view);
    CALL((SELF.port), shardbus::DeliveryPort);
    CALL((SELF.context), shardbus::Context *);
  }
};
using ::shardbus::Deliveries;
static_assert(std::is_same_v<Deliveries, std::span<Delivery *const>>);
using ::shardbus::Method;
struct UsesMethodint : Method<int> {
  using Base = Method<int>;
  using Base::name;
  using Base::access;
  using Base::batch;
  using Base::read_only;
  using Base::reentrant;
  using Base::strict;
};
using ::shardbus::on;
using ::shardbus::on_batch;
using ::shardbus::Consistency;
ENUM(Consistency::available, 0);
ENUM(Consistency::strict, 1);
using ::shardbus::Placement;
ENUM(Placement::least_shards, 0);
ENUM(Placement::rendezvous, 1);
ENUM(Placement::weighted, 2);
ENUM(Placement::ring, 3);
ENUM(Placement::load_aware, 4);
using ::shardbus::TypeOptions;
struct UsesTypeOptions : TypeOptions {
  using Base = TypeOptions;
  static void check() {
    STRUCT(Base);
    FIELD(shard_count, std::uint32_t); DEFAULT(shard_count, 256);
    FIELD(mailbox_messages, std::uint32_t); DEFAULT(mailbox_messages, 1000);
    FIELD(consistency, shardbus::Consistency); DEFAULT(consistency, Consistency::available);
    FIELD(placement, shardbus::Placement); DEFAULT(placement, Placement::least_shards);
    FIELD(role, std::string);
    FIELD(spread_zones, bool); DEFAULT(spread_zones, false);
    FIELD(lifecycle, shardbus::LifecycleOptions);
    FIELD(allocation_strategy, std::string);
    FIELD(rebalance, shardbus::RebalancePolicy);
    FIELD(persistence, shardbus::Persistence); DEFAULT(persistence, Persistence::none);
    FIELD(durability, shardbus::DurabilityOptions);
    FIELD(upgrade, shardbus::UpgradeHook);
    FIELD(remember, bool); DEFAULT(remember, false);
    POSITIONAL(s.shard_count, s.mailbox_messages, s.consistency, s.placement, s.role, s.spread_zones, s.lifecycle, s.allocation_strategy, s.rebalance, s.persistence, s.durability, s.upgrade, s.remember);
  }
};
using ::shardbus::Entity;
struct UsesEntity : Entity {
  using Base = Entity;
  [[gnu::used]] static void uses() {
    CALL((SELF.handle(ARG(shardbus::Delivery &))), void);
    CALL((SELF.save(ARG(std::string &))), bool);
    CALL((SELF.load(ARG(std::string_view))), shardbus::Status);
    CALL((SELF.run_task(ARG(shardbus::Deliveries))), Task<>);
    CALL((SELF.run_activation_hook(ARG(shardbus::Context &))), Task<>);
    CALL((SELF.run_deactivation_hook(ARG(shardbus::Context &), ARG(shardbus::StopReason))), Task<>);
    CALL((SELF.apply_stored_event(ARG(std::string_view))), shardbus::Status);
  }
};
struct LeastEntity : Entity {
  void handle(shardbus::Delivery &) override;
};
struct MostEntity : LeastEntity {
  bool save(std::string &) override;
  shardbus::Status load(std::string_view) override;
  Task<> run_task(shardbus::Deliveries) override;
  Task<> run_activation_hook(shardbus::Context &) override;
  Task<> run_deactivation_hook(shardbus::Context &, shardbus::StopReason) override;
  shardbus::Status apply_stored_event(std::string_view) override;
};
static_assert(!std::is_abstract_v<LeastEntity>);
using ::shardbus::EntityType;
struct UsesEntityType : EntityType {
  using Base = EntityType;
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(options, shardbus::TypeOptions);
    FIELD(create, std::function<std::unique_ptr<Entity> (const Context &)>);
    FIELD(methods, std::vector<MethodOptions>);
    FIELD(hooks, bool); DEFAULT(hooks, false);
    FIELD(saves, bool); DEFAULT(saves, true);
    FIELD(applies, bool); DEFAULT(applies, true);
    POSITIONAL(s.name, s.options, s.create, s.methods, s.hooks, s.saves, s.applies);
  }
};
using ::shardbus::entity_type;
using ::shardbus::OtlpOptions;
struct UsesOtlpOptions : OtlpOptions {
  using Base = OtlpOptions;
  static void check() {
    STRUCT(Base);
    FIELD(endpoint, std::string);
    FIELD(service_name, std::string); DEFAULT(service_name, "shardbus");
    FIELD(log, shardbus::LogSink);
    POSITIONAL(s.endpoint, s.service_name, s.log);
  }
};
using ::shardbus::OtlpExporter;
struct UsesOtlpExporter : OtlpExporter {
  using Base = OtlpExporter;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(shardbus::OtlpOptions))), Result<shardbus::OtlpExporter>);
    CALL((Base::check(ARG(const std::string &))), shardbus::Status);
    CALL((CONST.sink()), shardbus::SpanSink);
    CALL((CONST.exported()), std::uint64_t);
    CALL((CONST.dropped()), std::uint64_t);
  }
};
using ::shardbus::HttpOptions;
struct UsesHttpOptions : HttpOptions {
  using Base = HttpOptions;
  static void check() {
    STRUCT(Base);
    FIELD(listen, std::string); DEFAULT(listen, "127.0.0.1:9400");
    FIELD(exporter, std::optional<OtlpExporter>);
    FIELD(token, std::string);
    POSITIONAL(s.listen, s.exporter, s.token);
  }
};
using ::shardbus::HttpEndpoint;
struct UsesHttpEndpoint : HttpEndpoint {
  using Base = HttpEndpoint;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(const shardbus::Node &), ARG(shardbus::HttpOptions))), Result<shardbus::HttpEndpoint>);
    CALL((Base::check_token(ARG(const std::string &))), shardbus::Status);
    (void)Base(ARG(shardbus::HttpEndpoint &&));
    CALL((SELF.operator=(ARG(shardbus::HttpEndpoint &&))), shardbus::HttpEndpoint &);
    CALL((CONST.url()), std::string);
    CALL((SELF.set_token(ARG(std::string))), shardbus::Status);
  }
};
struct UsesNode : Node {
  using Base = Node;
  using Base::host;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(shardbus::NodeOptions))), Result<shardbus::Node>);
    (void)Base(ARG(shardbus::Node &&));
    CALL((SELF.operator=(ARG(shardbus::Node &&))), shardbus::Node &);
    CALL((SELF.host(ARG(shardbus::EntityType))), shardbus::Status);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
    CALL((CONST.control()), shardbus::ClusterControl);
    CALL((CONST.control(ARG(std::chrono::milliseconds))), shardbus::ClusterControl);
    CALL((CONST.wait_ready(ARG(std::chrono::milliseconds))), shardbus::Status);
    CALL((CONST.wait_ready(ARG(std::chrono::milliseconds), ARG(std::uint32_t))), shardbus::Status);
    CALL((CONST.flush()), shardbus::Status);
    CALL((CONST.flush(ARG(std::chrono::milliseconds))), shardbus::Status);
    CALL((SELF.reload_access()), shardbus::Status);
    CALL((CONST.listen_address()), std::string);
    CALL((CONST.name()), std::string);
    CALL((SELF.leave(ARG(std::chrono::milliseconds))), shardbus::Status);
    CALL((SELF.stop()), void);
  }
};
using ::shardbus::standard_shard;
using ::shardbus::OfflineCluster;
struct UsesOfflineCluster : OfflineCluster {
  using Base = OfflineCluster;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard_count, std::uint32_t); DEFAULT(shard_count, 256);
    FIELD(placement, shardbus::Placement); DEFAULT(placement, Placement::least_shards);
    FIELD(nodes, std::vector<std::string>);
    POSITIONAL(s.type, s.shard_count, s.placement, s.nodes);
  }
};
using ::shardbus::place_offline;
using ::shardbus::ReadCacheOptions;
struct UsesReadCacheOptions : ReadCacheOptions {
  using Base = ReadCacheOptions;
  static void check() {
    STRUCT(Base);
    FIELD(ttl, std::chrono::milliseconds); DEFAULT(ttl, 1000);
    FIELD(max_entries, std::size_t); DEFAULT(max_entries, 10000);
    FIELD(max_bytes, std::size_t); DEFAULT(max_bytes, 64ULL << 20);
    FIELD(max_waiters, std::size_t); DEFAULT(max_waiters, 65536);
    FIELD(shared_timeout, std::chrono::milliseconds); DEFAULT(shared_timeout, kDefaultAskTimeout);
    POSITIONAL(s.ttl, s.max_entries, s.max_bytes, s.max_waiters, s.shared_timeout);
  }
};
using ::shardbus::ReadCacheStats;
struct UsesReadCacheStats : ReadCacheStats {
  using Base = ReadCacheStats;
  static void check() {
    STRUCT(Base);
    FIELD(hits, std::uint64_t); DEFAULT(hits, 0);
    FIELD(shared, std::uint64_t); DEFAULT(shared, 0);
    FIELD(asks, std::uint64_t); DEFAULT(asks, 0);
    FIELD(entries, std::size_t); DEFAULT(entries, 0);
    FIELD(bytes, std::size_t); DEFAULT(bytes, 0);
    POSITIONAL(s.hits, s.shared, s.asks, s.entries, s.bytes);
  }
};
using ::shardbus::ReadCache;
struct UsesReadCache : ReadCache {
  using Base = ReadCache;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(const shardbus::ReadCacheOptions &));
    CALL((Base::single_flight()), shardbus::ReadCache);
    CALL((CONST.wrap(ARG(const shardbus::EntityRef &), ARG(std::vector<std::string>))), shardbus::EntityRef);
    CALL((CONST.invalidate(ARG(const shardbus::EntityRef &))), void);
    CALL((CONST.clear()), void);
    CALL((CONST.stats()), shardbus::ReadCacheStats);
  }
};
using ::shardbus::kSplitCopiesMax;
using ::shardbus::CopyPlacement;
struct UsesCopyPlacement : CopyPlacement {
  using Base = CopyPlacement;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(node, std::string);
    FIELD(pinned_to, std::string);
    POSITIONAL(s.id, s.shard, s.node, s.pinned_to);
  }
};
using ::shardbus::SpreadOptions;
struct UsesSpreadOptions : SpreadOptions {
  using Base = SpreadOptions;
  static void check() {
    STRUCT(Base);
    FIELD(timeout, std::chrono::milliseconds); DEFAULT(timeout, 30000);
    FIELD(repin, bool); DEFAULT(repin, false);
    FIELD(actor, std::string); DEFAULT(actor, "split-key");
    POSITIONAL(s.timeout, s.repin, s.actor);
  }
};
using ::shardbus::ReplicaOptions;
struct UsesReplicaOptions : ReplicaOptions {
  using Base = ReplicaOptions;
  static void check() {
    STRUCT(Base);
    FIELD(skip_empty, bool); DEFAULT(skip_empty, false);
    FIELD(attempt_timeout, std::chrono::milliseconds); DEFAULT(attempt_timeout, 0);
    POSITIONAL(s.skip_empty, s.attempt_timeout);
  }
};
using ::shardbus::SplitKey;
struct UsesSplitKey : SplitKey {
  using Base = SplitKey;
  using Base::commutative;
  [[gnu::used]] static void uses() {
    CALL((Base::open(ARG(const shardbus::EntityRef &), ARG(std::uint32_t))), Result<shardbus::SplitKey>);
    CALL((Base::open(ARG(const shardbus::EntityRef &), ARG(std::uint32_t), ARG(std::chrono::milliseconds))), Result<shardbus::SplitKey>);
    CALL((Base::with_shard_count(ARG(const shardbus::EntityRef &), ARG(std::uint32_t), ARG(std::uint32_t))), Result<shardbus::SplitKey>);
    CALL((Base::original_id(ARG(std::string_view))), std::string_view);
    CALL((CONST.copies()), std::vector<EntityRef>);
    CALL((CONST.place()), Result<std::vector<CopyPlacement>>);
    CALL((CONST.place(ARG(const shardbus::SpreadOptions &))), Result<std::vector<CopyPlacement>>);
    CALL((CONST.unplace()), Result<std::vector<CopyPlacement>>);
    CALL((CONST.unplace(ARG(const shardbus::SpreadOptions &))), Result<std::vector<CopyPlacement>>);
    CALL((CONST.replicated(ARG(std::vector<std::string>))), shardbus::EntityRef);
    CALL((CONST.replicated(ARG(std::vector<std::string>), ARG(const shardbus::ReplicaOptions &))), shardbus::EntityRef);
  }
};
using ::shardbus::kVersion;
using ::shardbus::kProtocolMajor;
using ::shardbus::kProtocolMinor;
using ::shardbus::ShardInventory;
struct UsesShardInventory : ShardInventory {
  using Base = ShardInventory;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::optional<std::uint32_t>);
    FIELD(entities, std::uint64_t); DEFAULT(entities, 0);
    FIELD(events, std::uint64_t); DEFAULT(events, 0);
    FIELD(operations, std::uint64_t); DEFAULT(operations, 0);
    FIELD(outbox, std::uint64_t); DEFAULT(outbox, 0);
    FIELD(reminders, std::uint64_t); DEFAULT(reminders, 0);
    FIELD(remembered, std::uint64_t); DEFAULT(remembered, 0);
    FIELD(dead_letters, std::uint64_t); DEFAULT(dead_letters, 0);
    FIELD(bytes, std::uint64_t); DEFAULT(bytes, 0);
    FIELD(checksum, std::uint64_t); DEFAULT(checksum, 0);
    POSITIONAL(s.type, s.shard, s.entities, s.events, s.operations, s.outbox, s.reminders, s.remembered, s.dead_letters, s.bytes, s.checksum);
  }
};
using ::shardbus::BackupInfo;
struct UsesBackupInfo : BackupInfo {
  using Base = BackupInfo;
  static void check() {
    STRUCT(Base);
    FIELD(format, std::uint32_t); DEFAULT(format, 0);
    FIELD(cluster, std::string);
    FIELD(time_ms, std::int64_t); DEFAULT(time_ms, 0);
    FIELD(databases, std::vector<std::string>);
    FIELD(bytes, std::uint64_t); DEFAULT(bytes, 0);
    FIELD(damaged, std::uint64_t); DEFAULT(damaged, 0);
    FIELD(shards, std::vector<ShardInventory>);
    POSITIONAL(s.format, s.cluster, s.time_ms, s.databases, s.bytes, s.damaged, s.shards);
  }
};
using ::shardbus::BackupProgress;
static_assert(std::is_same_v<BackupProgress, std::function<bool (std::uint64_t)>>);
using ::shardbus::backup_store;
using ::shardbus::verify_backup;
using ::shardbus::restore_store;
  [[gnu::used]] static void uses() {
    CALL((error_info(ARG(shardbus::Errc))), const shardbus::ErrorInfo &);
    CALL((pack_nothing()), std::string_view);
    CALL((generate_key_pair()), Result<shardbus::KeyPair>);
    CALL((read_certificate(ARG(const std::string &))), Result<shardbus::KeyPair>);
    CALL((write_certificates(ARG(const std::string &), ARG(const shardbus::KeyPair &))), shardbus::Status);
    CALL((check_security(ARG(const shardbus::NodeSecurity &))), shardbus::Status);
    CALL((open_remember_store(ARG(const shardbus::RememberOptions &), ARG(const std::string &))), Result<std::shared_ptr<RememberStore>>);
    CALL((open_remember_store(ARG(const shardbus::RememberOptions &), ARG(const std::string &), ARG(shardbus::LogSink))), Result<std::shared_ptr<RememberStore>>);
    CALL((open_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &))), Result<std::shared_ptr<Store>>);
    CALL((open_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(shardbus::StoreAccess), ARG(shardbus::LogSink))), Result<std::shared_ptr<Store>>);
    CALL((query_store(ARG(shardbus::Store &), ARG(std::string_view), ARG(std::string_view), ARG(Store::Done<std::string>))), void);
    CALL((check_store_url(ARG(std::string_view))), shardbus::Status);
    CALL((redact_store_url(ARG(std::string_view))), std::string);
    CALL((open_database_admin(ARG(const shardbus::StoreOptions &), ARG(const std::string &))), Result<std::unique_ptr<DatabaseAdmin>>);
    CALL((read_directory(ARG(const std::string &), ARG(const std::string &))), Result<store::Directory>);
    CALL((standard_shard(ARG(std::string_view), ARG(std::uint32_t))), std::uint32_t);
    CALL((place_offline(ARG(const shardbus::OfflineCluster &))), Result<std::vector<std::uint32_t>>);
    CALL((place_offline(ARG(const shardbus::OfflineCluster &), ARG(const std::vector<std::uint32_t> &))), Result<std::vector<std::uint32_t>>);
    CALL((backup_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const std::string &))), Result<shardbus::BackupInfo>);
    CALL((backup_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((verify_backup(ARG(const std::string &))), Result<shardbus::BackupInfo>);
    CALL((verify_backup(ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((restore_store(ARG(const std::string &), ARG(const shardbus::StoreOptions &))), Result<shardbus::BackupInfo>);
    CALL((restore_store(ARG(const std::string &), ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
  }
}  // namespace shardbus::frozen_uses

namespace shardbus::store::frozen_uses {
using ::shardbus::store::kFamilyStride;
using ::shardbus::store::root_of;
using ::shardbus::store::Partition;
struct UsesPartition : Partition {
  using Base = Partition;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(layout, std::string);
    FIELD(root, std::uint32_t); DEFAULT(root, 0);
    FIELD(version, std::uint64_t); DEFAULT(version, 0);
    FIELD(map, std::string);
    POSITIONAL(s.type, s.layout, s.root, s.version, s.map);
  }
};
using ::shardbus::store::Owner;
struct UsesOwner : Owner {
  using Base = Owner;
  static void check() {
    STRUCT(Base);
    FIELD(key, std::uint64_t); DEFAULT(key, 0);
    FIELD(name, std::string);
    FIELD(incarnation, std::uint64_t); DEFAULT(incarnation, 0);
    POSITIONAL(s.key, s.name, s.incarnation);
  }
};
using ::shardbus::store::LeaseRequest;
struct UsesLeaseRequest : LeaseRequest {
  using Base = LeaseRequest;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(layout, std::string);
    FIELD(displace, std::uint64_t); DEFAULT(displace, 0);
    FIELD(pinned, bool); DEFAULT(pinned, false);
    FIELD(map_version, std::uint64_t); DEFAULT(map_version, 0);
    POSITIONAL(s.type, s.shard, s.layout, s.displace, s.pinned, s.map_version);
  }
};
using ::shardbus::store::Lease;
struct UsesLease : Lease {
  using Base = Lease;
  static void check() {
    STRUCT(Base);
    FIELD(granted, bool); DEFAULT(granted, false);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    FIELD(holder, shardbus::store::Owner);
    FIELD(layout, std::string);
    FIELD(partition, shardbus::store::Partition);
    POSITIONAL(s.granted, s.epoch, s.holder, s.layout, s.partition);
  }
};
using ::shardbus::store::Fence;
struct UsesFence : Fence {
  using Base = Fence;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    POSITIONAL(s.type, s.shard, s.epoch);
  }
};
using ::shardbus::store::Event;
struct UsesEvent : Event {
  using Base = Event;
  static void check() {
    STRUCT(Base);
    FIELD(revision, std::uint64_t); DEFAULT(revision, 0);
    FIELD(version, std::uint32_t); DEFAULT(version, 0);
    FIELD(data, std::string);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    FIELD(time_ms, std::int64_t); DEFAULT(time_ms, 0);
    POSITIONAL(s.revision, s.version, s.data, s.epoch, s.time_ms);
  }
};
using ::shardbus::store::State;
struct UsesState : State {
  using Base = State;
  static void check() {
    STRUCT(Base);
    FIELD(revision, std::uint64_t); DEFAULT(revision, 0);
    FIELD(version, std::uint32_t); DEFAULT(version, 0);
    FIELD(data, std::shared_ptr<const std::string>);
    POSITIONAL(s.revision, s.version, s.data);
  }
};
using ::shardbus::store::Operation;
struct UsesOperation : Operation {
  using Base = Operation;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(fingerprint, std::uint64_t); DEFAULT(fingerprint, 0);
    FIELD(code, shardbus::Errc); DEFAULT(code, Errc::ok);
    FIELD(reply, std::string);
    POSITIONAL(s.id, s.fingerprint, s.code, s.reply);
  }
};
using ::shardbus::store::OutboxMessage;
struct UsesOutboxMessage : OutboxMessage {
  using Base = OutboxMessage;
  static void check() {
    STRUCT(Base);
    FIELD(sequence, std::uint64_t); DEFAULT(sequence, 0);
    FIELD(type, std::string);
    FIELD(id, std::string);
    FIELD(method, std::string);
    FIELD(headers, std::string);
    FIELD(payload, std::string);
    FIELD(created_ms, std::int64_t); DEFAULT(created_ms, 0);
    POSITIONAL(s.sequence, s.type, s.id, s.method, s.headers, s.payload, s.created_ms);
  }
};
using ::shardbus::store::Reminder;
struct UsesReminder : Reminder {
  using Base = Reminder;
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(due_ms, std::int64_t); DEFAULT(due_ms, 0);
    FIELD(period_ms, std::int64_t); DEFAULT(period_ms, 0);
    FIELD(method, std::string);
    FIELD(payload, std::string);
    POSITIONAL(s.name, s.due_ms, s.period_ms, s.method, s.payload);
  }
};
using ::shardbus::store::DeadLetter;
struct UsesDeadLetter : DeadLetter {
  using Base = DeadLetter;
  static void check() {
    STRUCT(Base);
    FIELD(message, shardbus::store::OutboxMessage);
    FIELD(code, shardbus::Errc); DEFAULT(code, Errc::ok);
    FIELD(text, std::string);
    FIELD(number, std::uint64_t); DEFAULT(number, 0);
    FIELD(sender_type, std::string);
    FIELD(sender_id, std::string);
    FIELD(time_ms, std::int64_t); DEFAULT(time_ms, 0);
    POSITIONAL(s.message, s.code, s.text, s.number, s.sender_type, s.sender_id, s.time_ms);
  }
};
using ::shardbus::store::EntityWrite;
struct UsesEntityWrite : EntityWrite {
  using Base = EntityWrite;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(expected_revision, std::uint64_t); DEFAULT(expected_revision, 0);
    FIELD(revision, std::uint64_t); DEFAULT(revision, 0);
    FIELD(state, std::optional<State>);
    FIELD(remove_events_to, std::uint64_t); DEFAULT(remove_events_to, 0);
    FIELD(events, std::vector<Event>);
    FIELD(operations, std::vector<Operation>);
    FIELD(remove_outbox, std::vector<std::uint64_t>);
    FIELD(outbox, std::vector<OutboxMessage>);
    FIELD(remove_reminders, std::vector<std::string>);
    FIELD(reminders, std::vector<Reminder>);
    FIELD(dead_letters, std::vector<DeadLetter>);
    POSITIONAL(s.id, s.expected_revision, s.revision, s.state, s.remove_events_to, s.events, s.operations, s.remove_outbox, s.outbox, s.remove_reminders, s.reminders, s.dead_letters);
  }
};
using ::shardbus::store::ShardCommit;
struct UsesShardCommit : ShardCommit {
  using Base = ShardCommit;
  static void check() {
    STRUCT(Base);
    FIELD(fence, shardbus::store::Fence);
    FIELD(writes, std::vector<EntityWrite>);
    FIELD(release, bool); DEFAULT(release, false);
    POSITIONAL(s.fence, s.writes, s.release);
  }
};
using ::shardbus::store::Commit;
struct UsesCommit : Commit {
  using Base = Commit;
  static void check() {
    STRUCT(Base);
    FIELD(writer, std::uint64_t); DEFAULT(writer, 0);
    FIELD(number, std::uint64_t); DEFAULT(number, 0);
    FIELD(shards, std::vector<ShardCommit>);
    POSITIONAL(s.writer, s.number, s.shards);
  }
};
using ::shardbus::store::Outcome;
ENUM(Outcome::committed, 0);
ENUM(Outcome::stale, 1);
ENUM(Outcome::conflict, 2);
using ::shardbus::store::EntityKey;
struct UsesEntityKey : EntityKey {
  using Base = EntityKey;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(id, std::string);
    FIELD(shard, std::optional<std::uint32_t>);
    POSITIONAL(s.type, s.id, s.shard);
  }
};
using ::shardbus::store::kLoadedOperationsMax;
using ::shardbus::store::StoredEntity;
struct UsesStoredEntity : StoredEntity {
  using Base = StoredEntity;
  static void check() {
    STRUCT(Base);
    FIELD(fault, shardbus::Status);
    FIELD(revision, std::uint64_t); DEFAULT(revision, 0);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    FIELD(state, shardbus::store::State);
    FIELD(events, std::vector<Event>);
    FIELD(outbox, std::vector<OutboxMessage>);
    FIELD(reminders, std::vector<Reminder>);
    FIELD(operations, std::vector<std::string>);
    POSITIONAL(s.fault, s.revision, s.epoch, s.state, s.events, s.outbox, s.reminders, s.operations);
  }
};
using ::shardbus::store::OperationKey;
struct UsesOperationKey : OperationKey {
  using Base = OperationKey;
  static void check() {
    STRUCT(Base);
    FIELD(entity, shardbus::store::EntityKey);
    FIELD(id, std::string);
    POSITIONAL(s.entity, s.id);
  }
};
using ::shardbus::store::DueQuery;
struct UsesDueQuery : DueQuery {
  using Base = DueQuery;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shards, std::vector<std::uint32_t>);
    FIELD(until_ms, std::int64_t); DEFAULT(until_ms, 0);
    FIELD(after, std::optional<std::string>);
    FIELD(limit, std::uint32_t); DEFAULT(limit, 1000);
    POSITIONAL(s.type, s.shards, s.until_ms, s.after, s.limit);
  }
};
using ::shardbus::store::TypeSummary;
struct UsesTypeSummary : TypeSummary {
  using Base = TypeSummary;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(entities, std::uint64_t); DEFAULT(entities, 0);
    FIELD(events, std::uint64_t); DEFAULT(events, 0);
    FIELD(operations, std::uint64_t); DEFAULT(operations, 0);
    FIELD(outbox, std::uint64_t); DEFAULT(outbox, 0);
    FIELD(reminders, std::uint64_t); DEFAULT(reminders, 0);
    FIELD(dead_letters, std::uint64_t); DEFAULT(dead_letters, 0);
    FIELD(remembered, std::uint64_t); DEFAULT(remembered, 0);
    FIELD(leases, std::uint64_t); DEFAULT(leases, 0);
    FIELD(highest_epoch, std::uint64_t); DEFAULT(highest_epoch, 0);
    POSITIONAL(s.type, s.entities, s.events, s.operations, s.outbox, s.reminders, s.dead_letters, s.remembered, s.leases, s.highest_epoch);
  }
};
using ::shardbus::store::Description;
struct UsesDescription : Description {
  using Base = Description;
  static void check() {
    STRUCT(Base);
    FIELD(kind, std::string);
    FIELD(location, std::string);
    FIELD(identity, std::string);
    FIELD(schema, std::uint32_t); DEFAULT(schema, 0);
    FIELD(shared, bool); DEFAULT(shared, false);
    FIELD(types, std::vector<std::string>);
    FIELD(partitions, std::vector<Partition>);
    POSITIONAL(s.kind, s.location, s.identity, s.schema, s.shared, s.types, s.partitions);
  }
};
using ::shardbus::store::Health;
struct UsesHealth : Health {
  using Base = Health;
  static void check() {
    STRUCT(Base);
    FIELD(available, bool); DEFAULT(available, true);
    FIELD(last_error, std::string);
    FIELD(connections, std::uint32_t); DEFAULT(connections, 0);
    FIELD(queued, std::uint64_t); DEFAULT(queued, 0);
    POSITIONAL(s.available, s.last_error, s.connections, s.queued);
  }
};
using ::shardbus::store::Database;
struct UsesDatabase : Database {
  using Base = Database;
  [[gnu::used]] static void uses() {
    CALL((CONST.removed()), bool);
    CALL((CONST.operator==(ARG(const shardbus::store::Database &))), bool);
  }
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(url, std::string);
    FIELD(identity, std::string);
    POSITIONAL(s.name, s.url, s.identity);
  }
};
using ::shardbus::store::MovePhase;
ENUM(MovePhase::moving, 0);
ENUM(MovePhase::moved, 1);
ENUM(MovePhase::rolling_back, 2);
ENUM(MovePhase::rolled_back, 3);
using ::shardbus::store::Move;
struct UsesMove : Move {
  using Base = Move;
  [[gnu::used]] static void uses() {
    CALL((CONST.finished()), bool);
    CALL((CONST.operator==(ARG(const shardbus::store::Move &))), bool);
  }
  static void check() {
    STRUCT(Base);
    FIELD(phase, shardbus::store::MovePhase); DEFAULT(phase, store::MovePhase::moving);
    FIELD(to, std::uint32_t); DEFAULT(to, 0);
    FIELD(from, std::map<std::uint32_t, std::uint32_t>);
    POSITIONAL(s.phase, s.to, s.from);
  }
};
using ::shardbus::store::Directory;
struct UsesDirectory : Directory {
  using Base = Directory;
  [[gnu::used]] static void uses() {
    CALL((CONST.home(ARG(std::string_view), ARG(std::uint32_t))), std::uint32_t);
    CALL((CONST.home_of(ARG(std::string_view), ARG(std::string_view))), std::uint32_t);
    CALL((CONST.operator==(ARG(const shardbus::store::Directory &))), bool);
  }
  static void check() {
    STRUCT(Base);
    FIELD(version, std::uint64_t); DEFAULT(version, 0);
    FIELD(databases, std::vector<Database>);
    FIELD(types, std::map<std::string, std::vector<std::uint32_t>, std::less<>>);
    FIELD(moves, std::map<std::string, Move, std::less<>>);
    POSITIONAL(s.version, s.databases, s.types, s.moves);
  }
};
using ::shardbus::store::kDeadLetterStride;
using ::shardbus::store::MoveOptions;
struct UsesMoveOptions : MoveOptions {
  using Base = MoveOptions;
  static void check() {
    STRUCT(Base);
    FIELD(dry_run, bool); DEFAULT(dry_run, false);
    FIELD(batch, std::uint32_t); DEFAULT(batch, 2000);
    FIELD(rest, std::chrono::milliseconds); DEFAULT(rest, 0);
    POSITIONAL(s.dry_run, s.batch, s.rest);
  }
};
using ::shardbus::store::MoveProgress;
struct UsesMoveProgress : MoveProgress {
  using Base = MoveProgress;
  [[gnu::used]] static void uses() {
    ENUM(Stage::counting, 0);
    ENUM(Stage::copying, 1);
    ENUM(Stage::verifying, 2);
    ENUM(Stage::cutting_over, 3);
    ENUM(Stage::dropping, 4);
    ENUM(Stage::done, 5);
  }
  static void check() {
    STRUCT(Base);
    FIELD(stage, shardbus::store::MoveProgress::Stage); DEFAULT(stage, store::MoveProgress::Stage::counting);
    FIELD(from, std::string);
    FIELD(to, std::string);
    FIELD(shards, std::uint32_t); DEFAULT(shards, 0);
    FIELD(scanned, std::uint64_t); DEFAULT(scanned, 0);
    FIELD(total, std::uint64_t); DEFAULT(total, 0);
    FIELD(entities, std::uint64_t); DEFAULT(entities, 0);
    FIELD(rows, std::uint64_t); DEFAULT(rows, 0);
    FIELD(written, std::uint64_t); DEFAULT(written, 0);
    FIELD(pause, std::chrono::milliseconds); DEFAULT(pause, 0);
    POSITIONAL(s.stage, s.from, s.to, s.shards, s.scanned, s.total, s.entities, s.rows, s.written, s.pause);
  }
};
using ::shardbus::store::Relocation;
struct UsesRelocation : Relocation {
  using Base = Relocation;
  static void check() {
    STRUCT(Base);
    FIELD(database, std::uint32_t); DEFAULT(database, 0);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    POSITIONAL(s.database, s.epoch);
  }
};
using ::shardbus::store::Table;
ENUM(Table::types, 1);
ENUM(Table::leases, 2);
ENUM(Table::partitions, 3);
ENUM(Table::entities, 4);
ENUM(Table::events, 5);
ENUM(Table::operations, 6);
ENUM(Table::outbox, 7);
ENUM(Table::reminders, 8);
ENUM(Table::remembered, 9);
ENUM(Table::dead_letters, 10);
using ::shardbus::store::kTables;
using ::shardbus::store::has_id;
using ::shardbus::store::kPieceBytes;
using ::shardbus::store::Row;
struct UsesRow : Row {
  using Base = Row;
  [[gnu::used]] static void uses() {
    CALL((CONST.complete()), bool);
  }
  static void check() {
    STRUCT(Base);
    FIELD(table, shardbus::store::Table); DEFAULT(table, store::Table::types);
    FIELD(type, std::string_view);
    FIELD(id, std::string_view);
    FIELD(numbers, std::array<std::int64_t, 5>);
    FIELD(texts, std::array<std::string_view, 5>);
    FIELD(size, std::int64_t); DEFAULT(size, -1);
    FIELD(offset, std::int64_t); DEFAULT(offset, 0);
    FIELD(piece, std::string_view);
    POSITIONAL(s.table, s.type, s.id, s.numbers, s.texts, s.size, s.offset, s.piece);
  }
};
using ::shardbus::store::Selection;
struct UsesSelection : Selection {
  using Base = Selection;
  static void check() {
    STRUCT(Base);
    FIELD(table, shardbus::store::Table); DEFAULT(table, store::Table::types);
    FIELD(type, std::string);
    FIELD(ids, std::optional<std::vector<std::string>>);
    FIELD(values, bool); DEFAULT(values, true);
    POSITIONAL(s.table, s.type, s.ids, s.values);
  }
};
using ::shardbus::store::RowDatabase;
struct UsesRowDatabase : RowDatabase {
  using Base = RowDatabase;
  using Base::Sink;
  [[gnu::used]] static void uses() {
    CALL((CONST.describe()), shardbus::store::Description);
    CALL((SELF.begin_read()), std::int64_t);
    CALL((SELF.begin_read_and_pause_commits()), std::int64_t);
    CALL((SELF.resume_commits()), void);
    CALL((SELF.read(ARG(const shardbus::store::Selection &), ARG(const shardbus::store::RowDatabase::Sink &))), void);
    CALL((SELF.begin_write()), std::int64_t);
    CALL((SELF.write(ARG(const shardbus::store::Row &))), void);
    CALL((SELF.remove(ARG(shardbus::store::Table), ARG(const std::string &), ARG(const std::vector<std::string> &))), void);
    CALL((SELF.set_restoring(ARG(bool))), void);
    CALL((SELF.restoring()), bool);
    CALL((SELF.commit()), void);
  }
};
struct LeastRowDatabase : RowDatabase {
  shardbus::store::Description describe() const override;
  std::int64_t begin_read() override;
  std::int64_t begin_read_and_pause_commits() override;
  void resume_commits() override;
  void read(const shardbus::store::Selection &, const shardbus::store::RowDatabase::Sink &) override;
  std::int64_t begin_write() override;
  void write(const shardbus::store::Row &) override;
  void remove(shardbus::store::Table, const std::string &, const std::vector<std::string> &) override;
  void set_restoring(bool) override;
  bool restoring() override;
  void commit() override;
};
struct MostRowDatabase : LeastRowDatabase {
};
static_assert(!std::is_abstract_v<LeastRowDatabase>);
using ::shardbus::store::open_rows;
using ::shardbus::store::standard_shard_count;
  [[gnu::used]] static void uses() {
    CALL((root_of(ARG(std::uint32_t))), std::uint32_t);
    CALL((has_id(ARG(shardbus::store::Table))), bool);
    CALL((open_rows(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(shardbus::StoreAccess))), Result<std::unique_ptr<RowDatabase>>);
    CALL((standard_shard_count(ARG(std::string_view))), std::uint32_t);
  }
}  // namespace shardbus::store::frozen_uses

namespace frozen_uses {
using ::shardbus_errc;
static_assert(std::is_same_v<shardbus_errc, int>);
ENUM(shardbus_ok, 0);
ENUM(shardbus_errc_timeout, 1);
ENUM(shardbus_errc_unknown_outcome, 2);
ENUM(shardbus_errc_no_such_method, 3);
ENUM(shardbus_errc_no_such_type, 4);
ENUM(shardbus_errc_handler_failed, 5);
ENUM(shardbus_errc_overloaded, 6);
ENUM(shardbus_errc_mailbox_full, 7);
ENUM(shardbus_errc_too_large, 8);
ENUM(shardbus_errc_malformed, 9);
ENUM(shardbus_errc_bad_frame, 10);
ENUM(shardbus_errc_unknown_kind, 11);
ENUM(shardbus_errc_no_session, 12);
ENUM(shardbus_errc_identity_set, 13);
ENUM(shardbus_errc_version_mismatch, 14);
ENUM(shardbus_errc_cluster_mismatch, 15);
ENUM(shardbus_errc_config_mismatch, 16);
ENUM(shardbus_errc_not_authorised, 17);
ENUM(shardbus_errc_duplicate_node, 18);
ENUM(shardbus_errc_stale_incarnation, 19);
ENUM(shardbus_errc_busy, 20);
ENUM(shardbus_errc_not_ready, 21);
ENUM(shardbus_errc_expired, 22);
ENUM(shardbus_errc_stopped, 23);
ENUM(shardbus_errc_would_deadlock, 24);
ENUM(shardbus_errc_decode_failed, 25);
ENUM(shardbus_errc_invalid_argument, 26);
ENUM(shardbus_errc_address_in_use, 27);
ENUM(shardbus_errc_stale_owner, 28);
ENUM(shardbus_errc_too_many_hops, 29);
ENUM(shardbus_errc_no_such_node, 30);
ENUM(shardbus_errc_unreachable, 31);
ENUM(shardbus_errc_exhausted, 32);
ENUM(shardbus_errc_no_reply, 33);
ENUM(shardbus_errc_bad_address, 34);
ENUM(shardbus_errc_internal, 35);
ENUM(shardbus_errc_stale_plan, 36);
ENUM(shardbus_errc_call_cycle, 37);
ENUM(shardbus_errc_operation_conflict, 38);
ENUM(shardbus_errc_reply_evicted, 39);
ENUM(shardbus_errc_store_unavailable, 40);
ENUM(shardbus_errc_store_corrupt, 41);
ENUM(shardbus_errc_recovery_failed, 42);
ENUM(shardbus_errc_revision_conflict, 43);
using ::shardbus_error_name;
using ::shardbus_error_may_have_happened;
using ::shardbus_last_error;
using ::shardbus_bytes;
struct Usesshardbus_bytes : shardbus_bytes {
  using Base = shardbus_bytes;
  static void check() {
    STRUCT(Base);
    FIELD(data, const char *);
    FIELD(size, size_t);
    POSITIONAL(s.data, s.size);
  }
};
using ::shardbus_caller;
using ::shardbus_buffer;
using ::shardbus_message;
struct Usesshardbus_message : shardbus_message {
  using Base = shardbus_message;
  static void check() {
    STRUCT(Base);
    FIELD(size, size_t);
    FIELD(type, const char *);
    FIELD(id, shardbus_bytes);
    FIELD(method, const char *);
    FIELD(payload, shardbus_bytes);
    FIELD(timeout_ms, uint32_t);
    FIELD(retry, uint32_t);
    FIELD(operation, const char *);
    FIELD(traceparent, const char *);
    FIELD(tracestate, const char *);
    POSITIONAL(s.size, s.type, s.id, s.method, s.payload, s.timeout_ms, s.retry, s.operation, s.traceparent, s.tracestate);
  }
};
using ::shardbus_reply_callback;
static_assert(std::is_same_v<shardbus_reply_callback, void (*)(void *, shardbus_errc, shardbus_bytes)>);
using ::shardbus_tell;
using ::shardbus_ask;
using ::shardbus_ask_async;
using ::shardbus_buffer_bytes;
using ::shardbus_buffer_free;
ENUM(shardbus_log_debug, 0);
ENUM(shardbus_log_info, 1);
ENUM(shardbus_log_warn, 2);
ENUM(shardbus_log_error, 3);
using ::shardbus_log_callback;
static_assert(std::is_same_v<shardbus_log_callback, void (*)(void *, int, const char *, const char *)>);
using ::shardbus_client;
using ::shardbus_client_options;
struct Usesshardbus_client_options : shardbus_client_options {
  using Base = shardbus_client_options;
  static void check() {
    STRUCT(Base);
    FIELD(size, size_t);
    FIELD(nodes, const char *);
    FIELD(cluster, const char *);
    FIELD(client_key, const char *);
    FIELD(server_key, const char *);
    FIELD(connect_timeout_ms, uint64_t);
    FIELD(log, shardbus_log_callback);
    FIELD(log_user, void *);
    POSITIONAL(s.size, s.nodes, s.cluster, s.client_key, s.server_key, s.connect_timeout_ms, s.log, s.log_user);
  }
};
using ::shardbus_client_connect;
using ::shardbus_client_caller;
using ::shardbus_client_flush;
using ::shardbus_client_close;
using ::shardbus_node;
using ::shardbus_node_options;
struct Usesshardbus_node_options : shardbus_node_options {
  using Base = shardbus_node_options;
  static void check() {
    STRUCT(Base);
    FIELD(size, size_t);
    FIELD(cluster, const char *);
    FIELD(name, const char *);
    FIELD(listen, const char *);
    FIELD(advertise, const char *);
    FIELD(seeds, const char *);
    FIELD(store, const char *);
    FIELD(node_key, const char *);
    FIELD(access_file, const char *);
    FIELD(require_auth, uint32_t);
    FIELD(bootstrap, uint32_t);
    FIELD(min_members, uint32_t);
    FIELD(workers, uint32_t);
    FIELD(log, shardbus_log_callback);
    FIELD(log_user, void *);
    POSITIONAL(s.size, s.cluster, s.name, s.listen, s.advertise, s.seeds, s.store, s.node_key, s.access_file, s.require_auth, s.bootstrap, s.min_members, s.workers, s.log, s.log_user);
  }
};
using ::shardbus_node_start;
using ::shardbus_node_caller;
using ::shardbus_node_address;
using ::shardbus_node_wait_ready;
using ::shardbus_node_reload_access;
using ::shardbus_node_leave;
using ::shardbus_node_close;
using ::shardbus_context;
using ::shardbus_port;
ENUM(shardbus_persist_none, 0);
ENUM(shardbus_persist_state, 1);
ENUM(shardbus_persist_events, 2);
ENUM(shardbus_stop_moved, 0);
ENUM(shardbus_stop_idle, 1);
ENUM(shardbus_stop_evicted, 2);
ENUM(shardbus_stop_requested, 3);
ENUM(shardbus_stop_failed, 4);
using ::shardbus_entity_type;
struct Usesshardbus_entity_type : shardbus_entity_type {
  using Base = shardbus_entity_type;
  static void check() {
    STRUCT(Base);
    FIELD(size, size_t);
    FIELD(name, const char *);
    FIELD(shard_count, uint32_t);
    FIELD(persistence, uint32_t);
    FIELD(version, uint32_t);
    FIELD(snapshot_every, uint32_t);
    FIELD(idle_timeout_ms, uint32_t);
    FIELD(max_active, uint32_t);
    FIELD(user, void *);
    FIELD(create, shardbus_errc (*)(void *, shardbus_context *, void **));
    FIELD(destroy, void (*)(void *));
    FIELD(handle, shardbus_errc (*)(void *, shardbus_context *, const char *, shardbus_bytes));
    FIELD(save, shardbus_errc (*)(void *, shardbus_context *));
    FIELD(load, shardbus_errc (*)(void *, shardbus_context *, shardbus_bytes));
    FIELD(apply, shardbus_errc (*)(void *, shardbus_context *, shardbus_bytes));
    FIELD(on_activate, shardbus_errc (*)(void *, shardbus_context *));
    FIELD(on_deactivate, shardbus_errc (*)(void *, shardbus_context *, int));
    POSITIONAL(s.size, s.name, s.shard_count, s.persistence, s.version, s.snapshot_every, s.idle_timeout_ms, s.max_active, s.user, s.create, s.destroy, s.handle, s.save, s.load, s.apply, s.on_activate, s.on_deactivate);
  }
};
using ::shardbus_node_host;
using ::shardbus_fail;
using ::shardbus_set_result;
using ::shardbus_entity_id;
using ::shardbus_context_caller;
using ::shardbus_passivate;
using ::shardbus_keep_port;
using ::shardbus_port_answer;
using ::shardbus_timer;
struct Usesshardbus_timer : shardbus_timer {
  using Base = shardbus_timer;
  static void check() {
    STRUCT(Base);
    FIELD(size, size_t);
    FIELD(name, const char *);
    FIELD(delay_ms, uint64_t);
    FIELD(periodic, uint32_t);
    FIELD(stored, uint32_t);
    FIELD(method, const char *);
    FIELD(payload, shardbus_bytes);
    POSITIONAL(s.size, s.name, s.delay_ms, s.periodic, s.stored, s.method, s.payload);
  }
};
using ::shardbus_set_timer;
using ::shardbus_cancel_timer;
using ::shardbus_emit;
using ::shardbus_revision;
using ::shardbus_erase;
  [[gnu::used]] static void uses() {
    CALL((shardbus_error_name(ARG(shardbus_errc))), const char *);
    CALL((shardbus_error_may_have_happened(ARG(shardbus_errc))), int);
    CALL((shardbus_last_error()), const char *);
    CALL((shardbus_tell(ARG(shardbus_caller *), ARG(const shardbus_message *))), shardbus_errc);
    CALL((shardbus_ask(ARG(shardbus_caller *), ARG(const shardbus_message *), ARG(shardbus_buffer **))), shardbus_errc);
    CALL((shardbus_ask_async(ARG(shardbus_caller *), ARG(const shardbus_message *), ARG(shardbus_reply_callback), ARG(void *))), shardbus_errc);
    CALL((shardbus_buffer_bytes(ARG(const shardbus_buffer *))), shardbus_bytes);
    CALL((shardbus_buffer_free(ARG(shardbus_buffer *))), void);
    CALL((shardbus_client_connect(ARG(const shardbus_client_options *), ARG(shardbus_client **))), shardbus_errc);
    CALL((shardbus_client_caller(ARG(shardbus_client *))), shardbus_caller *);
    CALL((shardbus_client_flush(ARG(shardbus_client *), ARG(uint32_t))), shardbus_errc);
    CALL((shardbus_client_close(ARG(shardbus_client *))), shardbus_errc);
    CALL((shardbus_node_start(ARG(const shardbus_node_options *), ARG(shardbus_node **))), shardbus_errc);
    CALL((shardbus_node_caller(ARG(shardbus_node *))), shardbus_caller *);
    CALL((shardbus_node_address(ARG(const shardbus_node *))), const char *);
    CALL((shardbus_node_wait_ready(ARG(shardbus_node *), ARG(uint32_t), ARG(uint32_t))), shardbus_errc);
    CALL((shardbus_node_reload_access(ARG(shardbus_node *))), shardbus_errc);
    CALL((shardbus_node_leave(ARG(shardbus_node *), ARG(uint32_t))), shardbus_errc);
    CALL((shardbus_node_close(ARG(shardbus_node *))), shardbus_errc);
    CALL((shardbus_node_host(ARG(shardbus_node *), ARG(const shardbus_entity_type *))), shardbus_errc);
    CALL((shardbus_fail(ARG(shardbus_context *), ARG(shardbus_errc), ARG(const char *))), shardbus_errc);
    CALL((shardbus_set_result(ARG(shardbus_context *), ARG(shardbus_bytes))), shardbus_errc);
    CALL((shardbus_entity_id(ARG(const shardbus_context *))), shardbus_bytes);
    CALL((shardbus_context_caller(ARG(shardbus_context *))), shardbus_caller *);
    CALL((shardbus_passivate(ARG(shardbus_context *))), shardbus_errc);
    CALL((shardbus_keep_port(ARG(shardbus_context *), ARG(shardbus_port **))), shardbus_errc);
    CALL((shardbus_port_answer(ARG(shardbus_port *), ARG(shardbus_errc), ARG(shardbus_bytes))), shardbus_errc);
    CALL((shardbus_set_timer(ARG(shardbus_context *), ARG(const shardbus_timer *))), shardbus_errc);
    CALL((shardbus_cancel_timer(ARG(shardbus_context *), ARG(const shardbus_timer *))), shardbus_errc);
    CALL((shardbus_emit(ARG(shardbus_context *), ARG(shardbus_bytes))), shardbus_errc);
    CALL((shardbus_revision(ARG(shardbus_context *), ARG(uint64_t *))), shardbus_errc);
    CALL((shardbus_erase(ARG(shardbus_context *))), shardbus_errc);
  }
}  // namespace frozen_uses

namespace frozen {
inline void check_structs() {
  shardbus::frozen_uses::UsesErrorInfo::check();
  shardbus::frozen_uses::UsesOutgoing::check();
  shardbus::frozen_uses::UsesReplyView::check();
  shardbus::frozen_uses::UsesReplyAddress::check();
  shardbus::frozen_uses::UsesClusterEvent::check();
  shardbus::frozen_uses::UsesEventTopics::check();
  shardbus::frozen_uses::UsesClusterEvents::check();
  shardbus::frozen_uses::UsesNodeTraffic::check();
  shardbus::frozen_uses::UsesShardTraffic::check();
  shardbus::frozen_uses::UsesHotKey::check();
  shardbus::frozen_uses::UsesTrafficQuery::check();
  shardbus::frozen_uses::UsesClusterTraffic::check();
  shardbus::frozen_uses::UsesShardAllocation::check();
  shardbus::frozen_uses::UsesActiveEntity::check();
  shardbus::frozen_uses::UsesActiveEntityPage::check();
  shardbus::frozen_uses::UsesShardHandoff::check();
  shardbus::frozen_uses::UsesEntityTypeStats::check();
  shardbus::frozen_uses::UsesClusterNodeStats::check();
  shardbus::frozen_uses::UsesAskRetryPolicy::check();
  shardbus::frozen_uses::UsesDurabilityOptions::check();
  shardbus::frozen_uses::UsesStoreOptions::check();
  shardbus::frozen_uses::UsesRememberOptions::check();
  shardbus::frozen_uses::UsesCustomPartitioner::check();
  shardbus::frozen_uses::UsesAllocationCandidate::check();
  shardbus::frozen_uses::UsesAllocationRequest::check();
  shardbus::frozen_uses::UsesCustomAllocation::check();
  shardbus::frozen_uses::UsesRebalancePolicy::check();
  shardbus::frozen_uses::UsesKeyPair::check();
  shardbus::frozen_uses::UsesAuditRecord::check();
  shardbus::frozen_uses::UsesNodeSecurity::check();
  shardbus::frozen_uses::UsesClientSecurity::check();
  shardbus::frozen_uses::UsesNodeLimits::check();
  shardbus::frozen_uses::UsesTraceSpan::check();
  shardbus::frozen_uses::UsesTracingOptions::check();
  shardbus::frozen_uses::UsesNodeOptions::check();
  shardbus::frozen_uses::UsesClientOptions::check();
  shardbus::frozen_uses::UsesRememberedId::check();
  shardbus::frozen_uses::UsesRememberChange::check();
  shardbus::frozen_uses::UsesLifecycleOptions::check();
  shardbus::frozen_uses::UsesMethodOptions::check();
  shardbus::frozen_uses::UsesTypeOptions::check();
  shardbus::frozen_uses::UsesEntityType::check();
  shardbus::frozen_uses::UsesOtlpOptions::check();
  shardbus::frozen_uses::UsesHttpOptions::check();
  shardbus::frozen_uses::UsesOfflineCluster::check();
  shardbus::frozen_uses::UsesReadCacheOptions::check();
  shardbus::frozen_uses::UsesReadCacheStats::check();
  shardbus::frozen_uses::UsesCopyPlacement::check();
  shardbus::frozen_uses::UsesSpreadOptions::check();
  shardbus::frozen_uses::UsesReplicaOptions::check();
  shardbus::frozen_uses::UsesShardInventory::check();
  shardbus::frozen_uses::UsesBackupInfo::check();
  shardbus::store::frozen_uses::UsesPartition::check();
  shardbus::store::frozen_uses::UsesOwner::check();
  shardbus::store::frozen_uses::UsesLeaseRequest::check();
  shardbus::store::frozen_uses::UsesLease::check();
  shardbus::store::frozen_uses::UsesFence::check();
  shardbus::store::frozen_uses::UsesEvent::check();
  shardbus::store::frozen_uses::UsesState::check();
  shardbus::store::frozen_uses::UsesOperation::check();
  shardbus::store::frozen_uses::UsesOutboxMessage::check();
  shardbus::store::frozen_uses::UsesReminder::check();
  shardbus::store::frozen_uses::UsesDeadLetter::check();
  shardbus::store::frozen_uses::UsesEntityWrite::check();
  shardbus::store::frozen_uses::UsesShardCommit::check();
  shardbus::store::frozen_uses::UsesCommit::check();
  shardbus::store::frozen_uses::UsesEntityKey::check();
  shardbus::store::frozen_uses::UsesStoredEntity::check();
  shardbus::store::frozen_uses::UsesOperationKey::check();
  shardbus::store::frozen_uses::UsesDueQuery::check();
  shardbus::store::frozen_uses::UsesTypeSummary::check();
  shardbus::store::frozen_uses::UsesDescription::check();
  shardbus::store::frozen_uses::UsesHealth::check();
  shardbus::store::frozen_uses::UsesDatabase::check();
  shardbus::store::frozen_uses::UsesMove::check();
  shardbus::store::frozen_uses::UsesDirectory::check();
  shardbus::store::frozen_uses::UsesMoveOptions::check();
  shardbus::store::frozen_uses::UsesMoveProgress::check();
  shardbus::store::frozen_uses::UsesRelocation::check();
  shardbus::store::frozen_uses::UsesRow::check();
  shardbus::store::frozen_uses::UsesSelection::check();
  frozen_uses::Usesshardbus_bytes::check();
  frozen_uses::Usesshardbus_message::check();
  frozen_uses::Usesshardbus_client_options::check();
  frozen_uses::Usesshardbus_node_options::check();
  frozen_uses::Usesshardbus_entity_type::check();
  frozen_uses::Usesshardbus_timer::check();
}
}
