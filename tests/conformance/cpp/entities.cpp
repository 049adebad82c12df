#include "entities.hpp"

#include <sodium.h>

#include <array>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "lines.hpp"

namespace conformance {
namespace {

using shardbus::Context;
using shardbus::milliseconds;
using shardbus::on;
using Bin = std::vector<char>;

// A payload that is one value. Each method needs a type of its own to select its overload.
template <class T>
struct Single {
  T value{};
  void msgpack_unpack(const msgpack::object& object) { object.convert(value); }
};

struct Call {
  std::string type, id, method;
  msgpack::object payload;
  MSGPACK_DEFINE_MAP(type, id, method, payload)
};

struct Schedule {
  std::string name;
  std::int64_t ms = 0;
  bool periodic = false;
  std::int64_t amount = 0;
  MSGPACK_DEFINE_MAP(name, ms, periodic, amount)
};

struct Echo : Single<msgpack::object> {};
struct Id {};
struct Add : Single<std::int64_t> {};
struct Get {};
struct Fail : Single<std::int64_t> {};
struct Refuse {};
struct Sleep : Single<std::int64_t> {};
struct Fill : Single<std::size_t> {};
struct Digest {};
struct Inflate : Single<std::size_t> {};
struct Trace {};
struct Relay : Call {};
struct Send : Call {};
struct Timer : Schedule {};
struct CancelTimer : Single<std::string> {};
struct Passivate {};
struct Reminder : Schedule {};
struct CancelReminder : Single<std::string> {};
struct Revision {};
struct Erase {};

struct Relayed {
  shardbus::Result<msgpack::object> reply;

  template <class Packer>
  void msgpack_pack(Packer& packer) const {
    packer.pack_map(1).pack(std::string_view(reply ? "value" : "error"));
    if (reply) {
      packer.pack(*reply);
    } else {
      packer.pack(reply.error().name());
    }
  }
};

struct State {
  std::int64_t total = 0;
  Bin blob;
  MSGPACK_DEFINE_MAP(total, blob)
};

struct Change {
  std::int64_t add = 0;
  std::size_t fill = 0;
  MSGPACK_DEFINE_MAP(add, fill)
};

void announce(std::string_view event, const Context& context, Json fields = Json::object()) {
  fields.update({{"event", event}, {"type", context.type()}, {"id_hex", to_hex(context.id())}});
  write_line(fields);
}

class Subject {
 public:
  using StoredEvent = Change;

  [[nodiscard]] const State& save() const { return state_; }
  void load(State state) { state_ = std::move(state); }
  void apply(const Change& event) {
    state_.total += event.add;
    if (event.fill == 0) return;
    state_.blob.resize(event.fill);
    char* const bytes = state_.blob.data();
    for (std::size_t i = 0; i < event.fill; ++i) bytes[i] = static_cast<char>(i % 251);
  }

  void on_activate(Context& context) { announce("activated", context); }
  void on_deactivate(Context& context, shardbus::StopReason reason) {
    static constexpr std::array kReasons{"moved", "idle", "evicted", "requested", "failed"};
    announce("deactivated", context, {{"reason", kReasons.at(static_cast<std::size_t>(reason))}});
  }

  msgpack::object handle(const Echo& echo) { return echo.value; }
  Bin handle(const Id&, Context& context) { return {context.id().begin(), context.id().end()}; }
  std::int64_t handle(const Add& add, Context& context) {
    change({.add = add.value}, context);
    return state_.total;
  }
  std::int64_t handle(const Get&) { return state_.total; }
  void handle(const Fail& fail, Context& context) {
    change({.add = fail.value}, context);
    throw std::runtime_error("failed on purpose");
  }
  shardbus::Result<void> handle(const Refuse&) {
    return shardbus::Status(shardbus::Errc::invalid_argument, "refused on purpose");
  }
  shardbus::Task<std::int64_t> handle(const Sleep& sleep, Context& context) {
    announce("sleeping", context);
    co_await context.sleep(milliseconds(sleep.value));
    co_return sleep.value;
  }
  void handle(const Fill& fill, Context& context) { change({.fill = fill.value}, context); }
  std::string handle(const Digest&) {
    std::string hash(crypto_hash_sha256_BYTES, '\0');
    crypto_hash_sha256(reinterpret_cast<unsigned char*>(hash.data()),
                       reinterpret_cast<const unsigned char*>(state_.blob.data()),
                       state_.blob.size());
    return to_hex(hash);
  }
  Bin handle(const Inflate& inflate) { return Bin(inflate.value); }
  std::vector<std::string> handle(const Trace&, Context& context) {
    return {context.traceparent(), context.tracestate()};
  }
  shardbus::Task<Relayed> handle(const Relay& call, Context& context) {
    const shardbus::EntityRef callee = context.entity(call.type, call.id);
    auto reply =
        co_await callee.ask_async<msgpack::object>(call.method, call.payload, milliseconds(30'000));
    co_return Relayed{std::move(reply)};
  }
  void handle(const Send& call, Context& context) {
    context.entity(call.type, call.id).tell(call.method, call.payload).check();
  }
  void handle(const Timer& timer, Context& context) {
    if (timer.periodic) {
      context.set_periodic_timer(timer.name, milliseconds(timer.ms), "add", timer.amount);
    } else {
      context.set_timer(timer.name, milliseconds(timer.ms), "add", timer.amount);
    }
  }
  void handle(const CancelTimer& name, Context& context) { context.cancel_timer(name.value); }
  void handle(const Passivate&, Context& context) { context.passivate(); }
  void handle(const Reminder& timer, Context& context) {
    if (timer.periodic) {
      context.set_periodic_reminder(timer.name, milliseconds(timer.ms), "add", timer.amount);
    } else {
      context.set_reminder(timer.name, milliseconds(timer.ms), "add", timer.amount);
    }
  }
  void handle(const CancelReminder& name, Context& context) { context.cancel_reminder(name.value); }
  std::uint64_t handle(const Revision&, Context& context) { return context.revision(); }
  void handle(const Erase&, Context& context) { context.erase(); }

 private:
  void change(const Change& event, const Context& context) {
    if (context.type() == "journal") {
      context.emit(event);
    } else {
      apply(event);
    }
  }

  State state_;
};

template <class... M>
shardbus::EntityType subject_type(std::string name, const shardbus::TypeOptions& options,
                                  const shardbus::Method<M>&... more) {
  return shardbus::entity_type<Subject>(
      std::move(name), options, on<Echo>("echo"), on<Id>("id"), on<Add>("add"),
      on<Get>("get").read_only(), on<Fail>("fail"), on<Refuse>("refuse"), on<Sleep>("sleep"),
      on<Fill>("fill"), on<Digest>("digest").read_only(), on<Inflate>("inflate"),
      on<Trace>("trace"), on<Relay>("relay"), on<Send>("send"), on<Timer>("timer"),
      on<CancelTimer>("cancel_timer"), on<Passivate>("passivate"), more...);
}

shardbus::EntityType durable_type(std::string name, const shardbus::TypeOptions& options) {
  return subject_type(std::move(name), options, on<Reminder>("reminder"),
                      on<CancelReminder>("cancel_reminder"), on<Revision>("revision").read_only(),
                      on<Erase>("erase"));
}

}  // namespace

std::vector<shardbus::EntityType> test_types() {
  using shardbus::Persistence;
  return {subject_type("probe", {.shard_count = 16}),
          durable_type("ledger", {.shard_count = 16, .persistence = Persistence::state}),
          durable_type("journal", {.shard_count = 16,
                                   .persistence = Persistence::events,
                                   .durability = {.snapshot_every = 5}})};
}

}  // namespace conformance
