// Uses every public name of the C++ and C headers. Written by freeze.py.
#include <shardbus/awaitables.hpp>
#include <shardbus/borrowing.hpp>
#include <shardbus/c/shardbus.h>
#include <shardbus/client.hpp>
#include <shardbus/codec.hpp>
#include <shardbus/context.hpp>
#include <shardbus/control.hpp>
#include <shardbus/databases.hpp>
#include <shardbus/decimal.hpp>
#include <shardbus/durability.hpp>
#include <shardbus/entity.hpp>
#include <shardbus/entity_ref.hpp>
#include <shardbus/events.hpp>
#include <shardbus/export.hpp>
#include <shardbus/function.hpp>
#include <shardbus/gateway.hpp>
#include <shardbus/http.hpp>
#include <shardbus/lifecycle.hpp>
#include <shardbus/map.hpp>
#include <shardbus/message.hpp>
#include <shardbus/methods.hpp>
#include <shardbus/node.hpp>
#include <shardbus/offline_placement.hpp>
#include <shardbus/options.hpp>
#include <shardbus/packer.hpp>
#include <shardbus/placement.hpp>
#include <shardbus/query.hpp>
#include <shardbus/read_cache.hpp>
#include <shardbus/rejected.hpp>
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
#include <shardbus/store_repair.hpp>
#include <shardbus/store_rows.hpp>
#include <shardbus/task.hpp>
#include <shardbus/testing.hpp>
#include <shardbus/tracing.hpp>
#include <shardbus/traffic.hpp>
#include <shardbus/type_options.hpp>
#include <shardbus/typed/event_kinds.hpp>
#include <shardbus/typed/hooks.hpp>
#include <shardbus/typed/state.hpp>
#include <shardbus/typed/view.hpp>
#include <shardbus/undelivered_message.hpp>
#include <shardbus/upgrade.hpp>
#include <shardbus/uuid.hpp>
#include <shardbus/values/adaptors.hpp>
#include <shardbus/values/patch_format.hpp>
#include <shardbus/values/patcher.hpp>
#include <shardbus/values/shape.hpp>
#include <shardbus/values/stored.hpp>
#include <shardbus/values/storing.hpp>
#include <shardbus/values/traits.hpp>
#include <shardbus/values/variant.hpp>
#include <shardbus/version.hpp>
#include <shardbus/watch.hpp>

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
ENUM(Errc::rejected, 44);
ENUM(Errc::cancelled, 45);
struct UsesStatus : Status {
  using Base = Status;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(shardbus::Errc), ARG(std::string));
    (void)Base(ARG(shardbus::Errc));
    (void)Base(ARG(shardbus::Errc), ARG(std::string), ARG(std::string_view));
    CALL((CONST.ok()), bool);
    CALL((CONST.check()), void);
    CALL((CONST.operator bool()), bool);
    CALL((CONST.code()), shardbus::Errc);
    CALL((CONST.text()), const std::string &);
    CALL((CONST.details()), std::string_view);
    CALL((CONST.name()), std::string_view);
    CALL((CONST.message()), std::string);
    CALL((Base::of_ask(ARG(shardbus::Errc), ARG(std::string))), shardbus::Status);
    CALL((Base::of_ask(ARG(shardbus::Errc), ARG(std::string), ARG(std::string_view))), shardbus::Status);
    CALL((CONST.is_of_ask()), bool);
    static_assert(std::equality_comparable<Base>);
  }
};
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
    FIELD(stop, const std::stop_token *);
    POSITIONAL(s.type, s.id, s.method, s.payload, s.headers, s.from_entity, s.stop);
  }
};
struct UsesReplyView : ReplyView {
  using Base = ReplyView;
  [[gnu::used]] static void uses() {
    CALL((CONST.ok()), bool);
    CALL((CONST.status()), shardbus::Status);
    CALL((Base::of(ARG(const shardbus::Status &))), shardbus::ReplyView);
  }
  static void check() {
    STRUCT(Base);
    FIELD(error, shardbus::Errc); DEFAULT(error, Errc::ok);
    FIELD(text, std::string_view);
    FIELD(payload, std::string_view);
    POSITIONAL(s.error, s.text, s.payload);
  }
};
static_assert(std::is_same_v<ReplyCallback, UniqueFunction<void (const shardbus::ReplyView &)>>);
struct LeastMessenger : Messenger {
  shardbus::Status tell(const shardbus::Outgoing &) override;
  void ask(const shardbus::Outgoing &, std::chrono::milliseconds, shardbus::ReplyCallback) override;
  Result<std::string> ask_and_wait(const shardbus::Outgoing &, std::chrono::milliseconds) override;
  shardbus::Status answer(const shardbus::ReplyAddress &, const shardbus::ReplyView &) override;
};
struct MostMessenger : LeastMessenger {
};
static_assert(!std::is_abstract_v<LeastMessenger>);
struct UsesEventTopics : EventTopics {
  using Base = EventTopics;
  static void check() {
    STRUCT(Base);
    FIELD(cluster, bool); DEFAULT(cluster, true);
    FIELD(entities, bool); DEFAULT(entities, false);
    FIELD(remember, bool); DEFAULT(remember, false);
    POSITIONAL(s.cluster, s.entities, s.remember);
  }
};
using ::shardbus::Map;
using ::shardbus::Rejected;
struct UsesRejected : Rejected {
  using Base = Rejected;
  using Base::details;
  [[gnu::used]] static void uses() {
    static_assert(std::is_convertible_v<Base*, shardbus::ResultError*>);
    (void)Base(ARG(shardbus::Status));
    CALL((CONST.reason()), const std::string &);
  }
};
using ::shardbus::RawWatch;
struct UsesRawWatch : RawWatch {
  using Base = RawWatch;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(std::shared_ptr<Messenger>), ARG(const shardbus::Outgoing &));
    (void)Base(ARG(shardbus::RawWatch &&));
    CALL((SELF.operator=(ARG(shardbus::RawWatch &&))), shardbus::RawWatch &);
    CALL((SELF.next(ARG(shardbus::ReplyCallback))), void);
    CALL((SELF.next()), Result<std::string>);
    CALL((SELF.next(ARG(std::chrono::milliseconds))), Result<std::string>);
    CALL((SELF.close()), void);
  }
};
using ::shardbus::Watch;
struct UsesWatchint : Watch<int> {
  using Base = Watch<int>;
  using Base::next;
  using Base::close;
  using Base::begin;
  using Base::end;
};
struct UsesEntityRef : EntityRef {
  using Base = EntityRef;
  using Base::tell;
  using Base::tell_wait;
  using Base::ask;
  using Base::ask_async;
  using Base::watch;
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
    CALL((CONST.with_cancellation(ARG(std::stop_token))), shardbus::EntityRef);
    CALL((CONST.shard_id()), Result<std::uint32_t>);
    CALL((CONST.shard_id(ARG(std::chrono::milliseconds))), Result<std::uint32_t>);
    CALL((CONST.activate()), Result<bool>);
    CALL((CONST.activate(ARG(std::chrono::milliseconds))), Result<bool>);
    CALL((CONST.passivate()), Result<bool>);
    CALL((CONST.passivate(ARG(std::chrono::milliseconds))), Result<bool>);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
  }
};
static_assert(std::is_same_v<UpgradeHook, std::function<std::string (StoredKind, std::uint32_t, std::string_view)>>);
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
    FIELD(breaker_failures, std::uint32_t); DEFAULT(breaker_failures, 1);
    FIELD(breaker_backoff, std::chrono::milliseconds); DEFAULT(breaker_backoff, 25);
    FIELD(breaker_backoff_max, std::chrono::milliseconds); DEFAULT(breaker_backoff_max, 800);
    POSITIONAL(s.url, s.connections, s.timeout, s.lease_time, s.operation_retention, s.custom, s.breaker_failures, s.breaker_backoff, s.breaker_backoff_max);
  }
};
static_assert(std::is_same_v<AuditSink, std::function<void (const AuditRecord &)>>);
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
    FIELD(is_commit, bool); DEFAULT(is_commit, false);
    POSITIONAL(s.trace_id, s.span_id, s.parent_id, s.tracestate, s.start, s.duration, s.wait, s.cluster, s.node, s.type, s.shard, s.id, s.method, s.is_ask, s.error, s.is_commit);
  }
};
static_assert(std::is_same_v<SpanSink, std::function<void (TraceSpan)>>);
static_assert(std::is_same_v<LogSink, std::function<void (LogLevel, std::string_view, std::string_view)>>);
using ::shardbus::AutopilotMode;
ENUM(AutopilotMode::off, 0);
ENUM(AutopilotMode::advise, 1);
ENUM(AutopilotMode::act, 2);
using ::shardbus::AutopilotOptions;
struct UsesAutopilotOptions : AutopilotOptions {
  using Base = AutopilotOptions;
  static void check() {
    STRUCT(Base);
    FIELD(mode, shardbus::AutopilotMode); DEFAULT(mode, AutopilotMode::off);
    FIELD(threshold_percent, std::uint32_t); DEFAULT(threshold_percent, 25);
    FIELD(changes_per_minute, std::uint32_t); DEFAULT(changes_per_minute, 30);
    FIELD(merge_after, std::chrono::milliseconds); DEFAULT(merge_after, 60000);
    POSITIONAL(s.mode, s.threshold_percent, s.changes_per_minute, s.merge_after);
  }
};
using ::shardbus::TestingOptions;
struct UsesTestingOptions : TestingOptions {
  using Base = TestingOptions;
  static void check() {
    STRUCT(Base);
    FIELD(enabled, bool); DEFAULT(enabled, false);
    FIELD(recover, bool); DEFAULT(recover, true);
    POSITIONAL(s.enabled, s.recover);
  }
};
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
    FIELD(run_on_caller, bool); DEFAULT(run_on_caller, true);
    FIELD(autopilot, shardbus::AutopilotOptions);
    FIELD(testing, shardbus::TestingOptions);
    POSITIONAL(s.cluster, s.name, s.listen, s.peer_listen, s.gossip_listen, s.advertise, s.seeds, s.bootstrap, s.min_members, s.workers, s.gossip_interval, s.failure_timeout, s.stable_after, s.downing, s.quorum_size, s.down_if_alone, s.death_proof, s.handoff_timeout, s.ping_interval, s.client_credit, s.peer_credit, s.buffered_messages, s.sessions, s.pending_asks, s.placement, s.unix_sockets, s.zone, s.roles, s.capacity, s.proxy, s.log, s.blocking_threads, s.partitioners, s.allocation_strategies, s.store, s.remember, s.max_state_bytes, s.tracing, s.security, s.limits, s.run_on_caller, s.autopilot, s.testing);
  }
};
using ::shardbus::ViewCondition;
struct UsesViewCondition : ViewCondition {
  using Base = ViewCondition;
  [[gnu::used]] static void uses() {
    (void)Base();
  }
  static void check() {
    STRUCT(Base);
    FIELD(field, std::string);
    FIELD(op, std::string);
    FIELD(value, std::string);
    POSITIONAL(s.field, s.op, s.value);
  }
};
using ::shardbus::ViewQuery;
struct UsesViewQuery : ViewQuery {
  using Base = ViewQuery;
  static void check() {
    STRUCT(Base);
    FIELD(where, std::vector<ViewCondition>);
    FIELD(order_by, std::string);
    FIELD(descending, bool); DEFAULT(descending, false);
    FIELD(page_size, std::uint32_t); DEFAULT(page_size, 1000);
    FIELD(after, std::string);
    FIELD(timeout, std::chrono::milliseconds); DEFAULT(timeout, kDefaultAskTimeout);
    POSITIONAL(s.where, s.order_by, s.descending, s.page_size, s.after, s.timeout);
  }
};
using ::shardbus::ViewRow;
struct UsesViewRow : ViewRow {
  using Base = ViewRow;
  using Base::as;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(view, std::string);
    POSITIONAL(s.id, s.view);
  }
};
using ::shardbus::ViewPage;
struct UsesViewPage : ViewPage {
  using Base = ViewPage;
  static void check() {
    STRUCT(Base);
    FIELD(rows, std::vector<ViewRow>);
    FIELD(next, std::string);
    POSITIONAL(s.rows, s.next);
  }
};
using ::shardbus::ViewRows;
struct UsesViewRows : ViewRows {
  using Base = ViewRows;
  [[gnu::used]] static void uses() {
    (void)Base(ARG(std::shared_ptr<Messenger>), ARG(std::string), ARG(shardbus::ViewQuery));
    CALL((SELF.next_page()), Result<shardbus::ViewPage>);
    CALL((SELF.next()), std::optional<Result<ViewRow>>);
    CALL((SELF.begin()), shardbus::ViewRows::Iterator);
    CALL((CONST.end()), std::default_sentinel_t);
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
    CALL((CONST.query(ARG(std::string))), shardbus::ViewRows);
    CALL((CONST.query(ARG(std::string), ARG(shardbus::ViewQuery))), shardbus::ViewRows);
    CALL((CONST.control()), shardbus::ClusterControl);
    CALL((CONST.control(ARG(std::chrono::milliseconds))), shardbus::ClusterControl);
    CALL((CONST.flush()), shardbus::Status);
    CALL((CONST.flush(ARG(std::chrono::milliseconds))), shardbus::Status);
    CALL((SELF.stop()), void);
    CALL((SELF.stop_within(ARG(std::chrono::milliseconds))), void);
  }
};
using ::shardbus::EmittedType;
struct UsesEmittedType : EmittedType {
  using Base = EmittedType;
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string_view);
    FIELD(is_own, bool); DEFAULT(is_own, false);
    FIELD(packed_as, std::string_view);
    POSITIONAL(s.name, s.is_own, s.packed_as);
  }
};
using ::shardbus::CallingEntity;
struct UsesCallingEntity : CallingEntity {
  using Base = CallingEntity;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(id, std::string);
    POSITIONAL(s.type, s.id);
  }
};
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
    CALL((CONST.now()), std::chrono::system_clock::time_point);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
    (void)CONST.sleep(ARG(std::chrono::nanoseconds));
    CALL((CONST.traceparent()), std::string);
    CALL((CONST.tracestate()), std::string);
    CALL((CONST.caller()), std::optional<CallingEntity>);
    CALL((CONST.message_id()), std::string);
    CALL((CONST.stop_token()), std::stop_token);
    CALL((CONST.passivate()), void);
    CALL((CONST.cancel_timer(ARG(std::string_view))), void);
    CALL((CONST.emit_bytes(ARG(std::string))), void);
    CALL((CONST.revision()), std::uint64_t);
    CALL((CONST.erase()), void);
    CALL((CONST.cancel_reminder(ARG(std::string_view))), void);
  }
};
struct LeastRememberStore : RememberStore {
  Result<std::vector<RememberedId>> load(const std::string &, std::uint32_t, std::uint32_t) override;
  shardbus::Status write(const std::vector<RememberChange> &) override;
};
struct MostRememberStore : LeastRememberStore {
};
static_assert(!std::is_abstract_v<LeastRememberStore>);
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
    CALL((CONST.timeline()), store::Timeline);
    CALL((SELF.require_timeline(ARG(const store::Timeline &))), void);
    CALL((SELF.scan(ARG(store::Scan), ARG(Done<store::ScanPage>))), void);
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
  store::Timeline timeline() const override;
  void require_timeline(const store::Timeline &) override;
  void scan(store::Scan, Done<store::ScanPage>) override;
};
static_assert(!std::is_abstract_v<LeastStore>);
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
    CALL((SELF.configure(ARG(const std::string &), ARG(const store::DatabaseChange &))), void);
    CALL((SELF.confine(ARG(const std::string &), ARG(const store::Tags &))), void);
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
  void configure(const std::string &, const store::DatabaseChange &) override;
  void confine(const std::string &, const store::Tags &) override;
};
static_assert(!std::is_abstract_v<LeastDatabaseAdmin>);
using ::shardbus::Decimal;
struct UsesDecimal : Decimal {
  using Base = Decimal;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(std::int64_t), ARG(std::uint8_t));
    CALL((Base::parse(ARG(std::string_view))), Result<shardbus::Decimal>);
    CALL((CONST.text()), const std::string &);
    CALL((CONST.units(ARG(std::uint8_t))), Result<std::int64_t>);
    static_assert(std::equality_comparable<Base>);
  }
};
using ::shardbus::Redelivery;
struct UsesRedelivery : Redelivery {
  using Base = Redelivery;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(max_attempts, std::uint32_t); DEFAULT(max_attempts, 5);
    FIELD(backoff, std::chrono::milliseconds); DEFAULT(backoff, 100);
    FIELD(max_backoff, std::chrono::milliseconds); DEFAULT(max_backoff, 60000);
    FIELD(method, std::string);
    POSITIONAL(s.max_attempts, s.backoff, s.max_backoff, s.method);
  }
};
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
    FIELD(max_concurrency, std::uint32_t); DEFAULT(max_concurrency, 0);
    FIELD(redelivery, std::vector<Redelivery>);
    FIELD(on_dead_letter, std::string);
    POSITIONAL(s.idle_timeout, s.max_active, s.eviction, s.on_failure, s.restart_backoff, s.restart_backoff_max, s.slow_handler, s.operation_window, s.singletons, s.max_concurrency, s.redelivery, s.on_dead_letter);
  }
};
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
    FIELD(coalesce, bool); DEFAULT(coalesce, false);
    FIELD(cancellable, bool); DEFAULT(cancellable, false);
    POSITIONAL(s.name, s.access, s.batch, s.waits, s.coalesce, s.cancellable);
  }
};
struct UsesAnyReplyPort : AnyReplyPort {
  using Base = AnyReplyPort;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(std::weak_ptr<Messenger>), ARG(shardbus::ReplyAddress));
    CALL((CONST.valid()), bool);
    CALL((CONST.fail(ARG(shardbus::Errc), ARG(std::string_view))), shardbus::Status);
    CALL((CONST.reject(ARG(const shardbus::Rejected &))), shardbus::Status);
  }
};
static_assert(std::is_same_v<Deliveries, std::span<Delivery *const>>);
struct UsesMethodint : Method<int> {
  using Base = Method<int>;
  using Base::name;
  using Base::access;
  using Base::batch;
  using Base::coalesces;
  using Base::cancels;
  using Base::read_only;
  using Base::reentrant;
  using Base::coalesced;
  using Base::cancellable;
  using Base::strict;
};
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
    FIELD(strict_state, bool); DEFAULT(strict_state, false);
    FIELD(roles, std::vector<std::string>);
    FIELD(view, bool); DEFAULT(view, false);
    POSITIONAL(s.shard_count, s.mailbox_messages, s.consistency, s.placement, s.role, s.spread_zones, s.lifecycle, s.allocation_strategy, s.rebalance, s.persistence, s.durability, s.upgrade, s.remember, s.strict_state, s.roles, s.view);
  }
};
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
    CALL((SELF.label_emitted_event(ARG(shardbus::EmittedType), ARG(std::string &))), void);
    (void)SELF.save_as_patch(ARG(std::string &));
    CALL((SELF.packed_view()), std::string);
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
  void label_emitted_event(shardbus::EmittedType, std::string &) override;
  detail::SavedAs save_as_patch(std::string &) override;
  std::string packed_view() override;
};
static_assert(!std::is_abstract_v<LeastEntity>);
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
    FIELD(refusal, shardbus::Status);
    FIELD(warnings, std::vector<std::string>);
    POSITIONAL(s.name, s.options, s.create, s.methods, s.hooks, s.saves, s.applies, s.refusal, s.warnings);
  }
};
struct UsesOtlpOptions : OtlpOptions {
  using Base = OtlpOptions;
  static void check() {
    STRUCT(Base);
    FIELD(endpoint, std::string);
    FIELD(service_name, std::string); DEFAULT(service_name, "shardbus");
    FIELD(log, shardbus::LogSink);
    FIELD(headers, std::map<std::string, std::string>);
    FIELD(timeout, std::chrono::milliseconds); DEFAULT(timeout, 0);
    FIELD(gzip, bool); DEFAULT(gzip, false);
    FIELD(ca_file, std::string);
    FIELD(client_certificate, std::string);
    FIELD(client_key, std::string);
    POSITIONAL(s.endpoint, s.service_name, s.log, s.headers, s.timeout, s.gzip, s.ca_file, s.client_certificate, s.client_key);
  }
};
using ::shardbus::TlsFiles;
struct UsesTlsFiles : TlsFiles {
  using Base = TlsFiles;
  static void check() {
    STRUCT(Base);
    FIELD(certificate, std::string);
    FIELD(key, std::string);
    POSITIONAL(s.certificate, s.key);
  }
};
using ::shardbus::check_tls;
using ::shardbus::GatewayStats;
struct UsesGatewayStats : GatewayStats {
  using Base = GatewayStats;
  static void check() {
    STRUCT(Base);
    FIELD(connections, std::uint64_t); DEFAULT(connections, 0);
    FIELD(connection_limit, std::uint64_t); DEFAULT(connection_limit, 0);
    FIELD(streams, std::uint64_t); DEFAULT(streams, 0);
    FIELD(buffered_bytes, std::uint64_t); DEFAULT(buffered_bytes, 0);
    FIELD(responses, std::map<int, std::uint64_t>);
    POSITIONAL(s.connections, s.connection_limit, s.streams, s.buffered_bytes, s.responses);
  }
};
struct UsesHttpOptions : HttpOptions {
  using Base = HttpOptions;
  static void check() {
    STRUCT(Base);
    FIELD(listen, std::string); DEFAULT(listen, "127.0.0.1:9400");
    FIELD(exporter, std::optional<OtlpExporter>);
    FIELD(token, std::string);
    FIELD(tls, shardbus::TlsFiles);
    FIELD(gateway, std::function<GatewayStats ()>);
    POSITIONAL(s.listen, s.exporter, s.token, s.tls, s.gateway);
  }
};
struct UsesHttpEndpoint : HttpEndpoint {
  using Base = HttpEndpoint;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(const shardbus::Node &), ARG(shardbus::HttpOptions))), Result<shardbus::HttpEndpoint>);
    CALL((Base::check_token(ARG(const std::string &))), shardbus::Status);
    (void)Base(ARG(shardbus::HttpEndpoint &&));
    CALL((SELF.operator=(ARG(shardbus::HttpEndpoint &&))), shardbus::HttpEndpoint &);
    CALL((CONST.url()), std::string);
    CALL((SELF.set_token(ARG(std::string))), shardbus::Status);
    CALL((SELF.set_admin_token(ARG(std::string))), shardbus::Status);
    CALL((SELF.reload_tls()), shardbus::Status);
  }
};
using ::shardbus::GatewayOptions;
struct UsesGatewayOptions : GatewayOptions {
  using Base = GatewayOptions;
  static void check() {
    STRUCT(Base);
    FIELD(listen, std::string); DEFAULT(listen, "127.0.0.1:8080");
    FIELD(access_file, std::string);
    FIELD(origins, std::vector<std::string>);
    FIELD(files, std::string);
    FIELD(tls, shardbus::TlsFiles);
    FIELD(max_connections, std::uint32_t); DEFAULT(max_connections, 8192);
    FIELD(max_body_bytes, std::uint32_t); DEFAULT(max_body_bytes, 1ULL << 20);
    FIELD(max_buffered_bytes, std::uint64_t); DEFAULT(max_buffered_bytes, 64ULL << 20);
    FIELD(call_timeout, std::chrono::milliseconds); DEFAULT(call_timeout, kDefaultAskTimeout);
    FIELD(request_timeout, std::chrono::milliseconds); DEFAULT(request_timeout, 10000);
    FIELD(idle_timeout, std::chrono::milliseconds); DEFAULT(idle_timeout, 60000);
    FIELD(client_rate, std::uint32_t); DEFAULT(client_rate, 0);
    FIELD(max_memory_bytes, std::uint64_t); DEFAULT(max_memory_bytes, 0);
    FIELD(log, shardbus::LogSink);
    POSITIONAL(s.listen, s.access_file, s.origins, s.files, s.tls, s.max_connections, s.max_body_bytes, s.max_buffered_bytes, s.call_timeout, s.request_timeout, s.idle_timeout, s.client_rate, s.max_memory_bytes, s.log);
  }
};
using ::shardbus::Gateway;
struct UsesGateway : Gateway {
  using Base = Gateway;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(const shardbus::Node &), ARG(shardbus::GatewayOptions))), Result<shardbus::Gateway>);
    CALL((Base::check(ARG(const shardbus::GatewayOptions &))), shardbus::Status);
    (void)Base(ARG(shardbus::Gateway &&));
    CALL((SELF.operator=(ARG(shardbus::Gateway &&))), shardbus::Gateway &);
    CALL((CONST.url()), std::string);
    CALL((SELF.reload_access()), shardbus::Status);
    CALL((SELF.reload_tls()), shardbus::Status);
    CALL((CONST.stats()), shardbus::GatewayStats);
  }
};
struct UsesMapintint : Map<int, int> {
  using Base = Map<int, int>;
  using Base::key_type;
  using Base::mapped_type;
  using Base::value_type;
  using Base::const_iterator;
  using Base::iterator;
  using Base::operator=;
  using Base::begin;
  using Base::end;
  using Base::size;
  using Base::empty;
  using Base::contains;
  using Base::at;
  using Base::find;
  using Base::operator[];
  using Base::insert_or_assign;
  using Base::update;
  using Base::erase;
  using Base::clear;
  using Base::swap;
};
struct UsesNode : Node {
  using Base = Node;
  using Base::host;
  using Base::ensure_hosted;
  [[gnu::used]] static void uses() {
    CALL((Base::start(ARG(shardbus::NodeOptions))), Result<shardbus::Node>);
    (void)Base(ARG(shardbus::Node &&));
    CALL((SELF.operator=(ARG(shardbus::Node &&))), shardbus::Node &);
    CALL((SELF.host(ARG(shardbus::EntityType))), shardbus::Status);
    CALL((SELF.ensure_hosted(ARG(shardbus::EntityType))), shardbus::Status);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((CONST.messenger()), const std::shared_ptr<Messenger> &);
    CALL((CONST.query(ARG(std::string))), shardbus::ViewRows);
    CALL((CONST.query(ARG(std::string), ARG(shardbus::ViewQuery))), shardbus::ViewRows);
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
    CALL((SELF.leave_async(ARG(std::chrono::milliseconds), ARG(UniqueFunction<void (shardbus::Status)>))), void);
    CALL((SELF.stop()), void);
  }
};
using ::shardbus::check_testing;
using ::shardbus::check_seed_file;
struct UsesReadCacheOptions : ReadCacheOptions {
  using Base = ReadCacheOptions;
  static void check() {
    STRUCT(Base);
    FIELD(ttl, std::chrono::milliseconds); DEFAULT(ttl, 1000);
    FIELD(max_entries, std::size_t); DEFAULT(max_entries, 10000);
    FIELD(max_bytes, std::size_t); DEFAULT(max_bytes, 64ULL << 20);
    FIELD(max_waiters, std::size_t); DEFAULT(max_waiters, 65536);
    FIELD(shared_timeout, std::chrono::milliseconds); DEFAULT(shared_timeout, kDefaultAskTimeout);
    FIELD(watch, bool); DEFAULT(watch, false);
    POSITIONAL(s.ttl, s.max_entries, s.max_bytes, s.max_waiters, s.shared_timeout, s.watch);
  }
};
using ::shardbus::UndeliveredMessage;
struct UsesUndeliveredMessage : UndeliveredMessage {
  using Base = UndeliveredMessage;
  using Base::msgpack_pack;
  using Base::msgpack_object;
  [[gnu::used]] static void uses() {
    CALL((SELF.msgpack_unpack(ARG(const msgpack::object &))), void);
  }
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(id, std::string);
    FIELD(method, std::string);
    FIELD(payload, std::optional<std::string>);
    FIELD(error, std::string);
    FIELD(text, std::string);
    POSITIONAL(s.type, s.id, s.method, s.payload, s.error, s.text);
  }
};
static_assert(std::is_same_v<BackupProgress, std::function<bool (std::uint64_t)>>);
using ::shardbus::stream_backup;
using ::shardbus::LostDatabase;
struct UsesLostDatabase : LostDatabase {
  using Base = LostDatabase;
  static void check() {
    STRUCT(Base);
    FIELD(name, std::string);
    FIELD(url, std::string);
    FIELD(survivors, std::vector<std::string>);
    POSITIONAL(s.name, s.url, s.survivors);
  }
};
using ::shardbus::restore_database;
using ::shardbus::accept_store_history;
using ::shardbus::clear_store_leases;
using ::shardbus::TestClusterOptions;
struct UsesTestClusterOptions : TestClusterOptions {
  using Base = TestClusterOptions;
  static void check() {
    STRUCT(Base);
    FIELD(recover, bool); DEFAULT(recover, true);
    FIELD(timeout, std::chrono::milliseconds); DEFAULT(timeout, 10000);
    FIELD(node, shardbus::NodeOptions);
    POSITIONAL(s.recover, s.timeout, s.node);
  }
};
using ::shardbus::TestCluster;
struct UsesTestCluster : TestCluster {
  using Base = TestCluster;
  using Base::host;
  [[gnu::used]] static void uses() {
    (void)Base();
    (void)Base(ARG(shardbus::TestClusterOptions));
    CALL((SELF.host(ARG(shardbus::EntityType))), void);
    CALL((CONST.entity(ARG(std::string), ARG(std::string))), shardbus::EntityRef);
    CALL((SELF.node()), shardbus::Node &);
    CALL((SELF.advance(ARG(std::chrono::milliseconds))), void);
    CALL((SELF.settle()), void);
    CALL((SELF.crash()), void);
    CALL((CONST.now()), std::chrono::system_clock::time_point);
    CALL((CONST.dead_letters()), std::vector<UndeliveredMessage>);
  }
};
using ::shardbus::ClusterFixture;
struct UsesClusterFixturestdmonostate : ClusterFixture<std::monostate> {
  using Base = ClusterFixture<std::monostate>;
  using Base::cluster;
};
using ::shardbus::unpack_stored;
using ::shardbus::Uuid;
struct UsesUuid : Uuid {
  using Base = Uuid;
  [[gnu::used]] static void uses() {
    CALL((Base::parse(ARG(std::string_view))), Result<shardbus::Uuid>);
    CALL((CONST.text()), std::string);
    static_assert(std::equality_comparable<Base>);
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(bytes, std::array<std::uint8_t, 16>);
    POSITIONAL(s.bytes);
  }
};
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
    CALL((check_tls(ARG(const shardbus::TlsFiles &))), shardbus::Status);
    CALL((check_testing(ARG(const shardbus::NodeOptions &))), shardbus::Status);
    CALL((check_seed_file(ARG(const std::string &))), Result<std::string>);
    CALL((standard_shard(ARG(std::string_view), ARG(std::uint32_t))), std::uint32_t);
    CALL((place_offline(ARG(const shardbus::OfflineCluster &))), Result<std::vector<std::uint32_t>>);
    CALL((place_offline(ARG(const shardbus::OfflineCluster &), ARG(const std::vector<std::uint32_t> &))), Result<std::vector<std::uint32_t>>);
    CALL((backup_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const std::string &))), Result<shardbus::BackupInfo>);
    CALL((backup_store(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((stream_backup(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(int))), Result<shardbus::BackupInfo>);
    CALL((stream_backup(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(int), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((verify_backup(ARG(const std::string &))), Result<shardbus::BackupInfo>);
    CALL((verify_backup(ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((restore_store(ARG(const std::string &), ARG(const shardbus::StoreOptions &))), Result<shardbus::BackupInfo>);
    CALL((restore_store(ARG(const std::string &), ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((restore_database(ARG(const std::string &), ARG(const shardbus::StoreOptions &), ARG(const shardbus::LostDatabase &))), Result<shardbus::BackupInfo>);
    CALL((restore_database(ARG(const std::string &), ARG(const shardbus::StoreOptions &), ARG(const shardbus::LostDatabase &), ARG(const std::string &), ARG(const shardbus::BackupProgress &))), Result<shardbus::BackupInfo>);
    CALL((accept_store_history(ARG(const shardbus::StoreOptions &))), Result<std::chrono::milliseconds>);
    CALL((clear_store_leases(ARG(const shardbus::StoreOptions &), ARG(const std::string &))), Result<std::uint64_t>);
  }
}  // namespace shardbus::frozen_uses

namespace shardbus::store::frozen_uses {
using ::shardbus::store::Timeline;
struct UsesTimeline : Timeline {
  using Base = Timeline;
  [[gnu::used]] static void uses() {
    static_assert(std::equality_comparable<Base>);
  }
  static void check() {
    STRUCT(Base);
    FIELD(database, std::uint64_t); DEFAULT(database, 0);
    FIELD(number, std::uint64_t); DEFAULT(number, 0);
    FIELD(writer, std::uint64_t); DEFAULT(writer, 0);
    FIELD(commit, std::uint64_t); DEFAULT(commit, 0);
    POSITIONAL(s.database, s.number, s.writer, s.commit);
  }
};
struct UsesLease : Lease {
  using Base = Lease;
  static void check() {
    STRUCT(Base);
    FIELD(granted, bool); DEFAULT(granted, false);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    FIELD(holder, shardbus::store::Owner);
    FIELD(layout, std::string);
    FIELD(partition, shardbus::store::Partition);
    FIELD(timeline, std::uint64_t); DEFAULT(timeline, 0);
    POSITIONAL(s.granted, s.epoch, s.holder, s.layout, s.partition, s.timeline);
  }
};
struct UsesFence : Fence {
  using Base = Fence;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(shard, std::uint32_t); DEFAULT(shard, 0);
    FIELD(epoch, std::uint64_t); DEFAULT(epoch, 0);
    FIELD(owner, std::uint64_t); DEFAULT(owner, 0);
    FIELD(timeline, std::uint64_t); DEFAULT(timeline, 0);
    POSITIONAL(s.type, s.shard, s.epoch, s.owner, s.timeline);
  }
};
struct UsesOperation : Operation {
  using Base = Operation;
  static void check() {
    STRUCT(Base);
    FIELD(id, std::string);
    FIELD(fingerprint, std::uint64_t); DEFAULT(fingerprint, 0);
    FIELD(code, shardbus::Errc); DEFAULT(code, Errc::ok);
    FIELD(reply, std::string);
    FIELD(keep_ms, std::int64_t); DEFAULT(keep_ms, 0);
    POSITIONAL(s.id, s.fingerprint, s.code, s.reply, s.keep_ms);
  }
};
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
    FIELD(view, std::optional<std::string>);
    POSITIONAL(s.id, s.expected_revision, s.revision, s.state, s.remove_events_to, s.events, s.operations, s.remove_outbox, s.outbox, s.remove_reminders, s.reminders, s.dead_letters, s.view);
  }
};
struct UsesCommit : Commit {
  using Base = Commit;
  static void check() {
    STRUCT(Base);
    FIELD(writer, std::uint64_t); DEFAULT(writer, 0);
    FIELD(number, std::uint64_t); DEFAULT(number, 0);
    FIELD(shards, std::vector<ShardCommit>);
    FIELD(fenced_revisions, bool); DEFAULT(fenced_revisions, false);
    POSITIONAL(s.writer, s.number, s.shards, s.fenced_revisions);
  }
};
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
    FIELD(view, std::string);
    POSITIONAL(s.fault, s.revision, s.epoch, s.state, s.events, s.outbox, s.reminders, s.operations, s.view);
  }
};
using ::shardbus::store::Scan;
struct UsesScan : Scan {
  using Base = Scan;
  static void check() {
    STRUCT(Base);
    FIELD(type, std::string);
    FIELD(views, bool); DEFAULT(views, true);
    FIELD(from, std::string);
    FIELD(limit, std::uint32_t); DEFAULT(limit, 1000);
    POSITIONAL(s.type, s.views, s.from, s.limit);
  }
};
using ::shardbus::store::ScanPage;
struct UsesScanPage : ScanPage {
  using Base = ScanPage;
  static void check() {
    STRUCT(Base);
    FIELD(entries, std::vector<Entry>);
    FIELD(next, std::string);
    POSITIONAL(s.entries, s.next);
  }
};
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
    FIELD(several_writers, bool); DEFAULT(several_writers, false);
    FIELD(views, bool); DEFAULT(views, false);
    POSITIONAL(s.kind, s.location, s.identity, s.schema, s.shared, s.types, s.partitions, s.several_writers, s.views);
  }
};
using ::shardbus::store::PoolLoad;
struct UsesPoolLoad : PoolLoad {
  using Base = PoolLoad;
  static void check() {
    STRUCT(Base);
    FIELD(database, std::uint32_t); DEFAULT(database, 0);
    FIELD(size, std::uint32_t); DEFAULT(size, 0);
    FIELD(busy_seconds, double); DEFAULT(busy_seconds, 0);
    POSITIONAL(s.database, s.size, s.busy_seconds);
  }
};
struct UsesHealth : Health {
  using Base = Health;
  static void check() {
    STRUCT(Base);
    FIELD(available, bool); DEFAULT(available, true);
    FIELD(last_error, std::string);
    FIELD(connections, std::uint32_t); DEFAULT(connections, 0);
    FIELD(queued, std::uint64_t); DEFAULT(queued, 0);
    FIELD(rolled_back, std::uint64_t); DEFAULT(rolled_back, 0);
    FIELD(pools, std::vector<PoolLoad>);
    POSITIONAL(s.available, s.last_error, s.connections, s.queued, s.rolled_back, s.pools);
  }
};
using ::shardbus::store::Tags;
static_assert(std::is_same_v<Tags, std::map<std::string, std::string>>);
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
    FIELD(tags, shardbus::store::Tags);
    FIELD(connections, std::uint32_t); DEFAULT(connections, 0);
    POSITIONAL(s.name, s.url, s.identity, s.tags, s.connections);
  }
};
using ::shardbus::store::DatabaseChange;
struct UsesDatabaseChange : DatabaseChange {
  using Base = DatabaseChange;
  static void check() {
    STRUCT(Base);
    FIELD(tag, shardbus::store::Tags);
    FIELD(untag, std::vector<std::string>);
    FIELD(connections, std::optional<std::uint32_t>);
    POSITIONAL(s.tag, s.untag, s.connections);
  }
};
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
    FIELD(cause, std::string);
    FIELD(time_ms, std::int64_t); DEFAULT(time_ms, 0);
    POSITIONAL(s.phase, s.to, s.from, s.cause, s.time_ms);
  }
};
struct UsesDirectory : Directory {
  using Base = Directory;
  [[gnu::used]] static void uses() {
    CALL((CONST.allows(ARG(std::string_view), ARG(std::uint32_t))), bool);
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
    FIELD(confined, std::map<std::string, Tags, std::less<>>);
    POSITIONAL(s.version, s.databases, s.types, s.moves, s.confined);
  }
};
struct UsesMoveOptions : MoveOptions {
  using Base = MoveOptions;
  static void check() {
    STRUCT(Base);
    FIELD(dry_run, bool); DEFAULT(dry_run, false);
    FIELD(batch, std::uint32_t); DEFAULT(batch, 2000);
    FIELD(rest, std::chrono::milliseconds); DEFAULT(rest, 0);
    FIELD(version, std::optional<std::uint64_t>);
    FIELD(cause, std::string);
    POSITIONAL(s.dry_run, s.batch, s.rest, s.version, s.cause);
  }
};
ENUM(Table::views, 11);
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
  [[gnu::used]] static void uses() {
    CALL((root_of(ARG(std::uint32_t))), std::uint32_t);
    CALL((has_id(ARG(shardbus::store::Table))), bool);
    CALL((open_rows(ARG(const shardbus::StoreOptions &), ARG(const std::string &), ARG(shardbus::StoreAccess))), Result<std::unique_ptr<RowDatabase>>);
    CALL((standard_shard_count(ARG(std::string_view))), std::uint32_t);
  }
}  // namespace shardbus::store::frozen_uses

namespace frozen_uses {
static_assert(std::is_same_v<shardbus_errc, int>);
ENUM(shardbus_errc_rejected, 44);
ENUM(shardbus_errc_cancelled, 45);
static_assert(std::is_same_v<shardbus_reply_callback, void (*)(void *, shardbus_errc, shardbus_bytes)>);
static_assert(std::is_same_v<shardbus_log_callback, void (*)(void *, int, const char *, const char *)>);
using ::shardbus_node_ensure_hosted;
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
    CALL((shardbus_node_ensure_hosted(ARG(shardbus_node *), ARG(const shardbus_entity_type *))), shardbus_errc);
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
  shardbus::frozen_uses::UsesOutgoing::check();
  shardbus::frozen_uses::UsesReplyView::check();
  shardbus::frozen_uses::UsesEventTopics::check();
  shardbus::frozen_uses::UsesStoreOptions::check();
  shardbus::frozen_uses::UsesTraceSpan::check();
  shardbus::frozen_uses::UsesAutopilotOptions::check();
  shardbus::frozen_uses::UsesTestingOptions::check();
  shardbus::frozen_uses::UsesNodeOptions::check();
  shardbus::frozen_uses::UsesViewCondition::check();
  shardbus::frozen_uses::UsesViewQuery::check();
  shardbus::frozen_uses::UsesViewRow::check();
  shardbus::frozen_uses::UsesViewPage::check();
  shardbus::frozen_uses::UsesEmittedType::check();
  shardbus::frozen_uses::UsesCallingEntity::check();
  shardbus::frozen_uses::UsesRedelivery::check();
  shardbus::frozen_uses::UsesLifecycleOptions::check();
  shardbus::frozen_uses::UsesMethodOptions::check();
  shardbus::frozen_uses::UsesTypeOptions::check();
  shardbus::frozen_uses::UsesEntityType::check();
  shardbus::frozen_uses::UsesOtlpOptions::check();
  shardbus::frozen_uses::UsesTlsFiles::check();
  shardbus::frozen_uses::UsesGatewayStats::check();
  shardbus::frozen_uses::UsesHttpOptions::check();
  shardbus::frozen_uses::UsesGatewayOptions::check();
  shardbus::frozen_uses::UsesReadCacheOptions::check();
  shardbus::frozen_uses::UsesUndeliveredMessage::check();
  shardbus::frozen_uses::UsesLostDatabase::check();
  shardbus::frozen_uses::UsesTestClusterOptions::check();
  shardbus::frozen_uses::UsesUuid::check();
  shardbus::store::frozen_uses::UsesTimeline::check();
  shardbus::store::frozen_uses::UsesLease::check();
  shardbus::store::frozen_uses::UsesFence::check();
  shardbus::store::frozen_uses::UsesOperation::check();
  shardbus::store::frozen_uses::UsesEntityWrite::check();
  shardbus::store::frozen_uses::UsesCommit::check();
  shardbus::store::frozen_uses::UsesStoredEntity::check();
  shardbus::store::frozen_uses::UsesScan::check();
  shardbus::store::frozen_uses::UsesScanPage::check();
  shardbus::store::frozen_uses::UsesDescription::check();
  shardbus::store::frozen_uses::UsesPoolLoad::check();
  shardbus::store::frozen_uses::UsesHealth::check();
  shardbus::store::frozen_uses::UsesDatabase::check();
  shardbus::store::frozen_uses::UsesDatabaseChange::check();
  shardbus::store::frozen_uses::UsesMove::check();
  shardbus::store::frozen_uses::UsesDirectory::check();
  shardbus::store::frozen_uses::UsesMoveOptions::check();
}
}
