// A program written against the C++ API of shardbus 0.1.0. Frozen: see ../README.md.
#include <shardbus/client.hpp>
#include <shardbus/codec.hpp>
#include <shardbus/entity.hpp>
#include <shardbus/entity_ref.hpp>
#include <shardbus/export.hpp>
#include <shardbus/function.hpp>
#include <shardbus/message.hpp>
#include <shardbus/node.hpp>
#include <shardbus/options.hpp>
#include <shardbus/reply_port.hpp>
#include <shardbus/shardbus.hpp>
#include <shardbus/status.hpp>
#include <shardbus/version.hpp>

// <iostream> is left out on purpose: shardbus.hpp exports it.
#include <array>
#include <atomic>
#include <chrono>
#include <coroutine>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// No using-directive for shardbus, so that names added to it cannot collide with those below.
namespace sb = shardbus;

namespace {

using namespace std::chrono_literals;
using sb::Errc;
using sb::Retry;
using Strings = std::vector<std::string>;

constexpr sb::milliseconds kPatience = 30s;
constexpr const char* kAnyPort = "tcp://127.0.0.1:0";

void expect(bool holds, int line = __builtin_LINE()) {
  if (holds) return;
  std::cerr << __FILE__ << ":" << line << ": this held in shardbus 0.1.0 and no longer does\n";
  std::_Exit(1);
}

template <class T>
Errc code_of(const sb::Result<T>& result) {
  return result ? Errc::ok : result.error().code();
}

template <class Error, class Call>
bool throws(Call call) {
  try {
    call();
  } catch (const Error&) {
    return true;
  }
  return false;
}

template <class... Enum>
constexpr bool numbered_from_zero(Enum... values) {
  int next = 0;
  return ((static_cast<int>(values) == next++) && ...);
}

static_assert(numbered_from_zero(Errc::ok));
static_assert(numbered_from_zero(Retry::no, Retry::same_call, Retry::after_refresh));
static_assert(numbered_from_zero(sb::LogLevel::debug, sb::LogLevel::info, sb::LogLevel::warn,
                                 sb::LogLevel::error));
static_assert(numbered_from_zero(sb::ThreadPlacement::follow, sb::ThreadPlacement::none));
static_assert(numbered_from_zero(sb::Consistency::available, sb::Consistency::strict));
static_assert(numbered_from_zero(sb::Placement::least_shards, sb::Placement::rendezvous,
                                 sb::Placement::weighted, sb::Placement::ring));
static_assert(numbered_from_zero(sb::DowningPolicy::keep_majority, sb::DowningPolicy::static_quorum,
                                 sb::DowningPolicy::keep_oldest, sb::DowningPolicy::down_all,
                                 sb::DowningPolicy::lease_majority));
static_assert(sb::kProtocolMajor == 1 && sb::kProtocolMinor >= 0);
static_assert(!std::string_view(sb::kVersion).empty());
static_assert(sb::kDefaultAskTimeout == 5s);
static_assert(std::is_same_v<sb::Result<int>::value_type, int>);
static_assert(std::is_same_v<sb::Result<void>::error_type, sb::Status>);
static_assert(std::is_base_of_v<std::runtime_error, sb::ResultError>);
static_assert(std::is_nothrow_move_constructible_v<sb::Node>);
static_assert(std::is_nothrow_move_assignable_v<sb::Node>);
static_assert(std::is_nothrow_move_constructible_v<sb::Client>);
static_assert(std::is_nothrow_move_assignable_v<sb::Client>);
static_assert(std::is_copy_assignable_v<sb::EntityRef>);

// In the order of their numbers, from 1.
const sb::ErrorInfo kErrors[] = {
    {Errc::timeout, "timeout", Retry::same_call, true, ""},
    {Errc::unknown_outcome, "unknown_outcome", Retry::same_call, true, ""},
    {Errc::no_such_method, "no_such_method", Retry::no, false, ""},
    {Errc::no_such_type, "no_such_type", Retry::after_refresh, false, ""},
    {Errc::handler_failed, "handler_failed", Retry::no, true, ""},
    {Errc::overloaded, "overloaded", Retry::same_call, false, ""},
    {Errc::mailbox_full, "mailbox_full", Retry::same_call, false, ""},
    {Errc::too_large, "too_large", Retry::no, false, ""},
    {Errc::malformed, "malformed", Retry::no, false, ""},
    {Errc::bad_frame, "bad_frame", Retry::no, false, ""},
    {Errc::unknown_kind, "unknown_kind", Retry::no, false, ""},
    {Errc::no_session, "no_session", Retry::after_refresh, false, ""},
    {Errc::identity_set, "identity_set", Retry::no, false, ""},
    {Errc::version_mismatch, "version_mismatch", Retry::no, false, ""},
    {Errc::cluster_mismatch, "cluster_mismatch", Retry::no, false, ""},
    {Errc::config_mismatch, "config_mismatch", Retry::no, false, ""},
    {Errc::not_authorised, "not_authorised", Retry::no, false, ""},
    {Errc::duplicate_node, "duplicate_node", Retry::no, false, ""},
    {Errc::stale_incarnation, "stale_incarnation", Retry::no, false, ""},
    {Errc::busy, "busy", Retry::same_call, false, ""},
    {Errc::not_ready, "not_ready", Retry::same_call, false, ""},
    {Errc::expired, "expired", Retry::same_call, false, ""},
    {Errc::stopped, "stopped", Retry::no, false, ""},
    {Errc::would_deadlock, "would_deadlock", Retry::no, false, ""},
    {Errc::decode_failed, "decode_failed", Retry::no, true, ""},
    {Errc::invalid_argument, "invalid_argument", Retry::no, false, ""},
    {Errc::address_in_use, "address_in_use", Retry::no, false, ""},
    {Errc::stale_owner, "stale_owner", Retry::after_refresh, false, ""},
    {Errc::too_many_hops, "too_many_hops", Retry::same_call, false, ""},
    {Errc::no_such_node, "no_such_node", Retry::after_refresh, false, ""},
    {Errc::unreachable, "unreachable", Retry::same_call, false, ""},
    {Errc::exhausted, "exhausted", Retry::no, false, ""},
    {Errc::no_reply, "no_reply", Retry::no, true, ""},
    {Errc::bad_address, "bad_address", Retry::no, false, ""},
    {Errc::internal, "internal", Retry::no, true, ""},
    {Errc::stale_plan, "stale_plan", Retry::after_refresh, false, ""},
};

void check_errors() {
  std::map<int, std::string> registry;
#define SHARDBUS_ERROR(number, name, retry, may_have_happened, sentence) registry[number] = #name;
#include <shardbus/errors.def>
#undef SHARDBUS_ERROR
  int number = 0;
  for (const sb::ErrorInfo& released : kErrors) {
    const sb::ErrorInfo& info = sb::error_info(released.code);
    expect(static_cast<int>(released.code) == ++number && registry[number] == released.name);
    expect(info.code == released.code && info.name == released.name && !info.sentence.empty());
    expect(info.retry == released.retry && info.may_have_happened == released.may_have_happened);
  }
  const sb::ErrorInfo& unknown = sb::error_info(static_cast<Errc>(60000));
  expect(unknown.name == "unknown_error" && unknown.may_have_happened);
}

void check_results() {
  const sb::Status fine;
  const sb::Status busy(Errc::busy, "detail");
  fine.check();
  expect(fine.ok() && static_cast<bool>(fine) && !busy && busy.code() == Errc::busy);
  expect(busy.text() == "detail" && busy.name() == "busy" && !busy.message().empty());
  expect(busy == sb::Status(Errc::busy) && busy != fine);
  expect(throws<sb::ResultError>([&] { busy.check(); }) && sb::ResultError(busy).status() == busy);

  sb::Result<std::string> text = std::string("a");
  text->append("b");
  *text += "c";
  text.value() += "d";
  const auto& constant = text;
  expect(constant.has_value() && *constant == "abcd" && constant->size() == 4);
  expect(constant.value() == constant.value_or("other"));
  const sb::Result<int> failed = busy;
  expect(!failed && failed.error() == busy && failed.value_or(7) == 7);
  expect(throws<sb::ResultError>([&] { (void)failed.value(); }));
  expect(throws<std::logic_error>([&] { (void)sb::Result<int>(fine); }));
  expect(sb::Result<void>().has_value() && code_of(sb::Result<void>(busy)) == Errc::busy);
  expect(throws<sb::ResultError>([&] { sb::Result<void>(busy).value(); }));
}

void check_unique_function() {
  sb::UniqueFunction<int(int)> function;
  expect(!function);
  function = [owned = std::make_unique<int>(2)](int value) { return value * *owned; };
  auto moved = std::move(function);
  expect(moved && moved(4) == 8);
  moved = [large = std::array<int, 64>{5}](int value) { return value + large[0]; };
  expect(moved(1) == 6);
}

void discard_log(sb::LogLevel, std::string_view, std::string_view) {}

// The options in the following checks are only compared; nothing is started with them.
void check_node_defaults() {
  const sb::NodeOptions options;
  expect(options.cluster == "shardbus");
  expect(options.name.empty());
  expect(options.listen == "tcp://127.0.0.1:7400");
  expect(options.peer_listen.empty());
  expect(options.gossip_listen.empty());
  expect(options.advertise.empty());
  expect(options.seeds.empty());
  expect(!options.bootstrap);
  expect(options.min_members == 1);
  expect(options.workers == 0);
  expect(options.gossip_interval == 200ms);
  expect(options.failure_timeout == 1500ms);
  expect(options.stable_after == 1s);
  expect(options.downing == sb::DowningPolicy::keep_majority);
  expect(options.quorum_size == 0);
  expect(options.down_if_alone);
  expect(options.death_proof);
  expect(options.handoff_timeout == 5s);
  expect(options.ping_interval == 2s);
  expect(options.client_credit == 4096);
  expect(options.peer_credit == 16384);
  expect(options.buffered_messages == 65536);
  expect(options.sessions == 16384);
  expect(options.pending_asks == 1048576);
  expect(options.placement == sb::ThreadPlacement::follow);
  expect(!options.unix_sockets);
  expect(options.zone.empty());
  expect(options.roles.empty());
  expect(options.capacity == 1);
  expect(!options.proxy);
  expect(!options.log);
}

void check_node_values(const sb::NodeOptions& options) {
  expect(options.cluster == "c");
  expect(options.name == "n");
  expect(options.listen == "l");
  expect(options.peer_listen == "p");
  expect(options.gossip_listen == "g");
  expect(options.advertise == "a");
  expect(options.seeds == Strings{"s"});
  expect(options.bootstrap);
  expect(options.min_members == 2);
  expect(options.workers == 3);
  expect(options.gossip_interval == 4ms);
  expect(options.failure_timeout == 5ms);
  expect(options.stable_after == 6ms);
  expect(options.downing == sb::DowningPolicy::down_all);
  expect(options.quorum_size == 7);
  expect(!options.down_if_alone);
  expect(options.death_proof);
  expect(options.handoff_timeout == 8ms);
  expect(options.ping_interval == 9ms);
  expect(options.client_credit == 10);
  expect(options.peer_credit == 11);
  expect(options.buffered_messages == 12);
  expect(options.sessions == 13);
  expect(options.pending_asks == 14);
  expect(options.placement == sb::ThreadPlacement::none);
  expect(options.unix_sockets);
  expect(options.zone == "z");
  expect(options.roles == Strings{"r"});
  expect(options.capacity == 15);
  expect(options.proxy);
  expect(options.log != nullptr);
}

void check_node_initialisers() {
  check_node_values({"c",
                     "n",
                     "l",
                     "p",
                     "g",
                     "a",
                     {"s"},
                     true,
                     2,
                     3,
                     4ms,
                     5ms,
                     6ms,
                     sb::DowningPolicy::down_all,
                     7,
                     false,
                     true,
                     8ms,
                     9ms,
                     10,
                     11,
                     12,
                     13,
                     14,
                     sb::ThreadPlacement::none,
                     true,
                     "z",
                     {"r"},
                     15,
                     true,
                     discard_log});
  check_node_values({.cluster = "c",
                     .name = "n",
                     .listen = "l",
                     .peer_listen = "p",
                     .gossip_listen = "g",
                     .advertise = "a",
                     .seeds = {"s"},
                     .bootstrap = true,
                     .min_members = 2,
                     .workers = 3,
                     .gossip_interval = 4ms,
                     .failure_timeout = 5ms,
                     .stable_after = 6ms,
                     .downing = sb::DowningPolicy::down_all,
                     .quorum_size = 7,
                     .down_if_alone = false,
                     .death_proof = true,
                     .handoff_timeout = 8ms,
                     .ping_interval = 9ms,
                     .client_credit = 10,
                     .peer_credit = 11,
                     .buffered_messages = 12,
                     .sessions = 13,
                     .pending_asks = 14,
                     .placement = sb::ThreadPlacement::none,
                     .unix_sockets = true,
                     .zone = "z",
                     .roles = {"r"},
                     .capacity = 15,
                     .proxy = true,
                     .log = discard_log});
}

void check_client_defaults() {
  const sb::ClientOptions options;
  expect(options.cluster.empty());
  expect(options.nodes == Strings{"tcp://127.0.0.1:7400"});
  expect(options.smart);
  expect(options.connect_timeout == 5s);
  expect(options.pending_asks == 1048576);
  expect(!options.log);
}

void check_client_values(const sb::ClientOptions& options) {
  expect(options.cluster == "c");
  expect(options.nodes == Strings{"n"});
  expect(!options.smart);
  expect(options.connect_timeout == 1ms);
  expect(options.pending_asks == 2);
  expect(options.log != nullptr);
}

void check_client_initialisers() {
  check_client_values({"c", {"n"}, false, 1ms, 2, discard_log});
  check_client_values({.cluster = "c",
                       .nodes = {"n"},
                       .smart = false,
                       .connect_timeout = 1ms,
                       .pending_asks = 2,
                       .log = discard_log});
}

void check_type_defaults() {
  const sb::TypeOptions options;
  expect(options.shard_count == 256);
  expect(options.mailbox_messages == 1000);
  expect(options.consistency == sb::Consistency::available);
  expect(options.placement == sb::Placement::least_shards);
  expect(options.role.empty());
  expect(!options.spread_zones);
}

void check_type_values(const sb::TypeOptions& options) {
  expect(options.shard_count == 1);
  expect(options.mailbox_messages == 2);
  expect(options.consistency == sb::Consistency::strict);
  expect(options.placement == sb::Placement::ring);
  expect(options.role == "r");
  expect(options.spread_zones);
}

void check_type_initialisers() {
  check_type_values({1, 2, sb::Consistency::strict, sb::Placement::ring, "r", true});
  check_type_values({.shard_count = 1,
                     .mailbox_messages = 2,
                     .consistency = sb::Consistency::strict,
                     .placement = sb::Placement::ring,
                     .role = "r",
                     .spread_zones = true});
}

struct Add {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Get {};
struct Reset {
  MSGPACK_DEFINE_MAP()
};
struct Who {};
struct Throw {};
struct Hold {};
struct Release {};
struct Drop {};
struct Refuse {};
struct Forward {};
struct Forwarded {
  sb::ReplyPort<std::string> port;
  MSGPACK_DEFINE_MAP(port)
};

void check_codec() {
  const std::string_view packed = sb::pack(Add{3});
  expect(packed == std::string("\x81\xa6") + "amount\x03");
  expect(sb::unpack<Add>(packed).value().amount == 3);
  expect(sb::pack(Get{}) == "\x80" && sb::pack(Reset{}) == "\x80" && sb::pack_nothing() == "\xc0");
  expect(sb::unpack<Add>("").value().amount == 0 && sb::unpack<Get>(sb::pack_nothing()));
  expect(sb::unpack<Add>("\x80").value().amount == 0);
  const std::map<std::string, int> extended{{"amount", 4}, {"extra", 1}};
  expect(sb::unpack<Add>(sb::pack(extended)).value().amount == 4);
  expect(sb::unpack<double>(sb::pack(2.0)).value() == 2.0);
  expect(sb::unpack<double>("\x02").value() == 2.0);
  expect(sb::unpack<int>(sb::pack(2)).value() == 2);
  expect(code_of(sb::unpack<int>("\xa1x")) == Errc::decode_failed);
}

// Uses every form of handler.
class Counter {
 public:
  int handle(const Add& add) { return total_ += add.amount; }
  const int& handle(const Get&) const { return total_; }
  void handle(const Reset&) { total_ = 0; }
  Strings handle(const Who&, sb::Context& context) {
    return {std::string(context.type()), std::string(context.id()), std::string(context.node())};
  }
  int handle(const Throw&) { throw std::runtime_error("on purpose"); }
  void handle(const Hold&, sb::ReplyPort<int> port) { held_ = std::move(port); }
  bool handle(const Release&) { return held_.valid() && held_.answer(total_).ok(); }
  void handle(const Drop&, const sb::ReplyPort<int>&) {}
  void handle(const Refuse&, const sb::AnyReplyPort& port) {
    port.fail(Errc::not_authorised, "no");
  }
  void handle(const Forward&, sb::Context& context, sb::ReplyPort<std::string> port) {
    context.entity("named", "second").tell("forwarded", Forwarded{std::move(port)});
  }
  int save() const { return total_; }
  void load(int total) { total_ = total; }

 private:
  int total_ = 0;
  sb::ReplyPort<int> held_;
};

class Named {
 public:
  explicit Named(const sb::Context& context) : id_(context.id()) {}
  void handle(const Forwarded& message) { message.port.answer(id_); }

 private:
  std::string id_;
};

// Overrides only what is pure virtual.
class Echo : public sb::Entity {
 public:
  void handle(sb::Delivery& delivery) override {
    if (delivery.port.valid()) delivery.port.answer({Errc::ok, {}, delivery.payload});
  }
};

// Overrides everything, with state that is not msgpack.
class Journal final : public sb::Entity {
 public:
  void handle(sb::Delivery& delivery) override {
    if (delivery.method != "append") {
      delivery.port.fail(Errc::no_such_method, delivery.context->type());
      return;
    }
    text_ += delivery.payload;
    delivery.port.answer({.error = Errc::ok, .text = {}, .payload = text_});
  }
  bool save(std::string& state) override {
    state = text_;
    return true;
  }
  sb::Status load(std::string_view state) override {
    text_ = state;
    return {};
  }

 private:
  std::string text_;
};

// A user's test double: it echoes asks and records everything else.
class Recorder final : public sb::Messenger {
 public:
  sb::Status tell(const sb::Outgoing& message) override {
    told = {std::string(message.type), std::string(message.id), std::string(message.method),
            std::string(message.payload)};
    return {};
  }
  void ask(const sb::Outgoing& message, sb::milliseconds timeout, sb::ReplyCallback done) override {
    last_timeout = timeout;
    done(sb::ReplyView{Errc::ok, {}, message.payload});
  }
  sb::Result<std::string> ask_and_wait(const sb::Outgoing& message,
                                       sb::milliseconds timeout) override {
    last_timeout = timeout;
    return std::string(message.payload);
  }
  sb::Status answer(const sb::ReplyAddress& to, const sb::ReplyView& reply) override {
    answers[to.slot] = reply.ok() ? reply.payload : sb::error_info(reply.error).name;
    return {};
  }

  Strings told;
  sb::milliseconds last_timeout{};
  std::map<std::uint64_t, std::string> answers;
};

void check_own_messenger() {
  const auto recorder = std::make_shared<Recorder>();
  const sb::EntityRef ref(recorder, "type", "id");
  expect(ref.type() == "type" && ref.id() == "id" && ref.messenger() == recorder);
  expect(ref.tell("set", 1).ok() && recorder->told == Strings{"type", "id", "set", "\x01"});
  expect(ref.tell("poke").ok() && recorder->told[3] == sb::pack_nothing());
  expect(ref.ask<int>("echo", 2).value() == 2 && recorder->last_timeout == 5s);
  expect(ref.ask<int, int>("echo", 3, 1s).value() == 3 && recorder->last_timeout == 1s);
  int reply = 0;
  ref.ask<int>("echo", 4, 2s, [&](sb::Result<int> result) { reply = result.value(); });
  expect(reply == 4 && recorder->last_timeout == 2s);
}

void check_entities_without_a_node() {
  const auto recorder = std::make_shared<Recorder>();
  const std::weak_ptr<sb::Messenger> via = recorder;
  sb::Context context(recorder, "counter", "first", "node");
  context.serve("second", 42);
  expect(context.id() == "second" && context.sender() == "42" && context.messenger() == recorder);

  const sb::Method<Add> add = sb::on<Add>("add");
  expect(add.name == sb::Method<Add>{"add"}.name);
  const sb::EntityType type = sb::entity_type<Counter>("counter", {8}, add);
  expect(type.name == "counter" && type.options.shard_count == 8);
  const std::unique_ptr<sb::Entity> entity = type.create(context);
  expect(entity->load("\x05").ok());
  const std::string payload(sb::pack(Add{2}));
  sb::Delivery delivery{"add", payload, {via, recorder.get(), {1, 1}}, &context};
  entity->handle(delivery);
  std::string state;
  expect(recorder->answers[1] == "\x07" && entity->save(state) && state == "\x07");
  expect(delivery.port.answer({}).code() == Errc::invalid_argument);
  expect(!Echo().save(state) && Echo().load(state).ok());

  const sb::ReplyAddress address{.node = 1, .slot = 2};
  expect(address.valid() && address == sb::ReplyAddress{1, 2} && !sb::ReplyAddress{}.valid());
  const sb::ReplyPort<int> kept = sb::DeliveryPort(via, recorder.get(), address).keep();
  expect(sb::AnyReplyPort(kept.state()).valid() && !sb::AnyReplyPort().valid());
  expect(kept.answer(9).ok() && recorder->answers[2] == "\x09");
  expect(sb::AnyReplyPort(via, {1, 3}).valid());
  expect(recorder->answers[3] == "no_reply");
  expect(sb::pack(sb::ReplyPort<int>(sb::AnyReplyPort(via, {1, 4}))) == "\x92\x01\x04");
}

void host_types(sb::Node& node) {
  node.host<Counter>("counter", {.shard_count = 4}, sb::on<Add>("add"), sb::on<Get>("get"),
                     sb::on<Reset>("reset"), sb::on<Who>("who"), sb::on<Throw>("throw"),
                     sb::on<Hold>("hold"), sb::on<Release>("release"), sb::on<Drop>("drop"),
                     sb::on<Refuse>("refuse"), sb::on<Forward>("forward"))
      .check();
  // Ignoring a Status must not cause a warning.
  node.host<Named>("named", sb::on<Forwarded>("forwarded"));
  node.host({"echo", {2}, [](const sb::Context&) { return std::make_unique<Echo>(); }}).check();
  const auto create = [](const sb::Context&) { return std::make_unique<Journal>(); };
  node.host({.name = "journal", .options = {.shard_count = 2}, .create = create}).check();
}

struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { expect(false); }
  };
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine must own its arguments
Detached add_then_get(sb::EntityRef counter, std::promise<int> total) {
  const sb::Result<int> added = co_await counter.ask_async<int>("add", Add{1});
  const sb::Result<int> read = co_await counter.ask_async<int>("get", Get{}, kPatience);
  expect(added.has_value());
  total.set_value(read.value());
}

int wait_for(std::future<int>& future) {
  expect(future.wait_for(kPatience) == std::future_status::ready);
  return future.get();
}

// Leaves the counter at 6.
void check_calls(const sb::EntityRef& counter) {
  expect(counter.ask<void>("reset", Reset{}, kPatience).has_value());
  counter.tell("add", Add{2});
  expect(counter.ask<int>("add", Add{3}).value() == 5);
  expect(counter.ask<Strings>("who", Who{}).value() == Strings{"counter", counter.id(), "a"});
  expect(counter.ask<std::string>("forward", Forward{}).value() == "second");

  std::promise<int> held;
  std::future<int> later = held.get_future();
  counter.ask<int>("hold", Hold{}, kPatience,
                   [promise = std::move(held)](const sb::Result<int>& result) mutable {
                     promise.set_value(result.value_or(-1));
                   });
  expect(counter.ask<bool>("release", Release{}).value() && wait_for(later) == 5);

  std::promise<int> awaited;
  std::future<int> total = awaited.get_future();
  add_then_get(counter, std::move(awaited));
  expect(wait_for(total) == 6);
}

void check_failures(const sb::EntityRef& counter) {
  expect(code_of(counter.ask<int>("missing", Get{})) == Errc::no_such_method);
  expect(code_of(counter.ask<int>("throw", Throw{})) == Errc::handler_failed);
  expect(code_of(counter.ask<int>("drop", Drop{})) == Errc::no_reply);
  expect(code_of(counter.ask<int>("refuse", Refuse{})) == Errc::not_authorised);
  expect(code_of(counter.ask<int>("add", "text")) == Errc::decode_failed);
  expect(code_of(counter.ask<std::string>("get", Get{})) == Errc::decode_failed);
  // On a busy machine the deadline may pass before the message is sent.
  const Errc late = code_of(counter.ask<int>("hold", Hold{}, 50ms));
  expect(late == Errc::timeout || late == Errc::expired);
  expect(counter.ask<bool>("release", Release{}).has_value());
}

void check_client(const sb::Node& node, bool smart) {
  sb::Client client =
      sb::Client::connect({.nodes = {node.listen_address()}, .smart = smart}).value();
  const sb::EntityRef counter = client.entity("counter", "remote");
  check_calls(counter);
  check_failures(counter);
  const sb::Outgoing raw{.type = "echo", .id = "", .method = "any", .payload = "\xc1 raw"};
  expect(client.messenger()->tell(raw).ok());
  expect(client.messenger()->ask_and_wait(raw, kPatience).value() == raw.payload);
  client.stop();
  client.stop();
  expect(counter.tell("reset").code() == Errc::stopped);
}

void check_refusals(sb::Node& node) {
  const std::string address = node.listen_address();
  const sb::NodeOptions taken{
      .listen = address, .peer_listen = kAnyPort, .gossip_listen = kAnyPort};
  expect(code_of(sb::Node::start(taken)) == Errc::address_in_use);
  expect(code_of(sb::Node::start({.cluster = "", .listen = kAnyPort})) == Errc::invalid_argument);
  expect(code_of(sb::Client::connect({"other", {address}})) == Errc::cluster_mismatch);
  expect(node.host<Named>("named", sb::on<Forwarded>("forwarded")).code() ==
         Errc::invalid_argument);
  expect(node.wait_ready(10ms, 2).code() == Errc::timeout);
}

void check_cluster() {
  std::atomic<int> events = 0;
  const sb::LogSink log = [&](sb::LogLevel, std::string_view, std::string_view) { ++events; };
  sb::Node first =
      sb::Node::start({.cluster = "compat", .name = "a", .listen = kAnyPort, .log = log}).value();
  host_types(first);
  expect(first.wait_ready(kPatience).ok() && first.name() == "a");
  const sb::EntityRef counter = first.entity("counter", "local");
  check_calls(counter);
  check_failures(counter);
  check_client(first, true);
  check_client(first, false);
  check_refusals(first);
  const sb::Outgoing append{"journal", "j", "append", "xy"};
  expect(first.messenger()->ask_and_wait(append, kPatience).value() == "xy");

  sb::NodeOptions options{"compat", "b", kAnyPort};
  options.seeds.push_back(first.listen_address());
  options.workers = 2;
  sb::Node second = sb::Node::start(options).value();
  host_types(second);
  expect(second.wait_ready(kPatience, 2).ok() && first.wait_ready(kPatience, 2).ok());
  expect(first.leave(kPatience).ok() && events > 0);
  expect(code_of(counter.ask<int>("get", Get{})) == Errc::stopped);
  expect(second.entity("counter", "local").ask<int>("get", Get{}, kPatience).value() == 6);
  expect(second.messenger()->ask_and_wait(append, kPatience).value() == "xyxy");
  second.stop();
  second.stop();
}

}  // namespace

int main() {
  check_errors();
  check_results();
  check_unique_function();
  check_node_defaults();
  check_node_initialisers();
  check_client_defaults();
  check_client_initialisers();
  check_type_defaults();
  check_type_initialisers();
  check_codec();
  check_own_messenger();
  check_entities_without_a_node();
  check_cluster();
  std::cout << "shardbus " << sb::kVersion << " supports the C++ API of 0.1.0\n";
}
