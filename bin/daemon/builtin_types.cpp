#include "daemon/builtin_types.hpp"

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace shardbusd {
namespace {

using shardbus::Delivery;
using shardbus::Errc;
using shardbus::Status;

// A reply to a tell goes nowhere, which is what its sender asked for.
void answer(Delivery& delivery, std::string_view payload) {
  if (delivery.port.valid()) (void)delivery.port.answer({Errc::ok, {}, payload});
}

// Answers every method with the payload, byte for byte.
class Echo final : public shardbus::Entity {
 public:
  void handle(Delivery& delivery) override { answer(delivery, delivery.payload); }
};

std::string_view type_name(const msgpack::object& value) {
  switch (value.type) {
    case msgpack::type::NIL:
      return "nil";
    case msgpack::type::BOOLEAN:
      return "a boolean";
    case msgpack::type::POSITIVE_INTEGER:
    case msgpack::type::NEGATIVE_INTEGER:
      return "an integer";
    case msgpack::type::FLOAT32:
    case msgpack::type::FLOAT64:
      return "a float";
    case msgpack::type::STR:
      return "a string";
    case msgpack::type::BIN:
      return "binary";
    case msgpack::type::ARRAY:
      return "an array";
    case msgpack::type::MAP:
      return "a map";
    default:
      return "an extension";
  }
}

const msgpack::object* find_key(const msgpack::object& map, std::string_view key) {
  for (std::uint32_t i = 0; i < map.via.map.size; ++i) {
    const msgpack::object_kv& entry = map.via.map.ptr[i];
    if (entry.key.type == msgpack::type::STR &&
        std::string_view(entry.key.via.str.ptr, entry.key.via.str.size) == key)
      return &entry.val;
  }
  return nullptr;
}

// By hand, as MSGPACK_DEFINE_MAP takes a map without the key for one with a zero, and names neither
// the key nor the type when the value does not fit.
struct Add {
  std::uint64_t amount = 0;

  void msgpack_unpack(const msgpack::object& payload) {
    if (payload.type != msgpack::type::MAP) wrong("the payload is ", type_name(payload));
    const msgpack::object* value = find_key(payload, "amount");
    if (value == nullptr) wrong("the key \"amount\" is missing", "");
    if (value->type == msgpack::type::NEGATIVE_INTEGER) wrong("\"amount\" is negative", "");
    if (value->type != msgpack::type::POSITIVE_INTEGER) wrong("\"amount\" is ", type_name(*value));
    amount = value->via.u64;
  }

 private:
  // Becomes the text of decode_failed.
  [[noreturn]] static void wrong(std::string_view what, std::string_view type) {
    throw std::invalid_argument(std::string(what) + std::string(type) +
                                "; add takes {\"amount\": n} with an integer n from 0 to 2^64-1");
  }
};
struct Get {};
struct Reset {};

// Wraps around at 2^64, as unsigned numbers do.
class Counter {
 public:
  std::uint64_t handle(const Add& add) { return total_ += add.amount; }
  std::uint64_t handle(const Get&) { return total_; }
  void handle(const Reset&) { total_ = 0; }
  [[nodiscard]] std::uint64_t save() const { return total_; }
  void load(std::uint64_t total) { total_ = total; }

 private:
  std::uint64_t total_ = 0;
};

// Holds one value; the entity's id is its key. The value stays as bytes, so any msgpack comes back
// as it was written.
class KeyValue final : public shardbus::Entity {
 public:
  void handle(Delivery& delivery) override {
    if (delivery.method == "set") {
      store(delivery.payload.empty() ? shardbus::pack_nothing() : delivery.payload);
      is_set_ = true;
      answer(delivery, shardbus::pack_nothing());
    } else if (delivery.method == "get") {
      answer(delivery, is_set_ ? std::string_view(value_) : shardbus::pack_nothing());
    } else if (delivery.method == "delete") {
      const bool was_set = std::exchange(is_set_, false);
      store("");
      answer(delivery, shardbus::pack(was_set));
    } else {
      (void)delivery.port.fail(Errc::no_such_method, delivery.method);
    }
  }
  bool save(std::string& state) override {
    if (is_set_) state = value_;
    return is_set_;
  }
  Status load(std::string_view state) override {
    store(state);
    is_set_ = true;
    return {};
  }
  [[nodiscard]] bool is_set() const { return is_set_; }

 private:
  // Frees the memory of a much larger value, or max_memory_bytes could stay exceeded for ever.
  void store(std::string_view value) {
    value_ = value;
    if (value_.capacity() > 2 * value_.size() + 64) value_.shrink_to_fit();
  }

  std::string value_;
  bool is_set_ = false;
};

// Stored as {"add": n} or {"reset": 0}.
struct CounterEvent {
  bool reset = false;
  std::uint64_t amount = 0;

  void msgpack_pack(msgpack::packer<msgpack::sbuffer>& packer) const {
    packer.pack_map(1).pack(std::string_view(reset ? "reset" : "add")).pack(amount);
  }
  void msgpack_unpack(const msgpack::object& event) {
    if (event.type != msgpack::type::MAP) throw msgpack::type_error();
    const msgpack::object* added = find_key(event, "add");
    reset = added == nullptr;
    if (reset && find_key(event, "reset") == nullptr) throw msgpack::type_error();
    if (!reset) added->convert(amount);
  }
};

// It emits under either persistence, so that a deployment can switch between them.
class DurableCounter {
 public:
  using StoredEvent = CounterEvent;

  std::uint64_t handle(const Add& add, shardbus::Context& context) {
    context.emit(CounterEvent{.amount = add.amount});
    return total_;
  }
  std::uint64_t handle(const Get&) { return total_; }
  void handle(const Reset&, shardbus::Context& context) {
    context.emit(CounterEvent{.reset = true});
  }
  void apply(const CounterEvent& event) { total_ = event.reset ? 0 : total_ + event.amount; }
  [[nodiscard]] std::uint64_t save() const { return total_; }
  void load(std::uint64_t total) { total_ = total; }

 private:
  std::uint64_t total_ = 0;
};

// Its one event is {"set": value}. A delete erases the entity with its history.
class DurableKeyValue final : public shardbus::Entity {
 public:
  void handle(Delivery& delivery) override {
    if (delivery.method == "set") {
      std::string event(kSet);
      event += delivery.payload.empty() ? shardbus::pack_nothing() : delivery.payload;
      delivery.context->emit_bytes(std::move(event));
      return answer(delivery, shardbus::pack_nothing());
    }
    if (delivery.method == "delete" && value_.is_set()) delivery.context->erase();
    value_.handle(delivery);
  }
  bool save(std::string& state) override { return value_.save(state); }
  Status load(std::string_view state) override { return value_.load(state); }
  Status apply_stored_event(std::string_view event) override {
    if (!event.starts_with(kSet)) return {Errc::decode_failed, "the event is not {\"set\": value}"};
    return value_.load(event.substr(kSet.size()));
  }

 private:
  static constexpr std::string_view kSet = "\x81\xa3set";
  KeyValue value_;
};

template <class T>
shardbus::EntityType raw_type(std::string name) {
  return {std::move(name), {}, [](const shardbus::Context&) -> std::unique_ptr<shardbus::Entity> {
            return std::make_unique<T>();
          }};
}

}  // namespace

shardbus::EntityType echo_type() {
  return raw_type<Echo>("echo");
}

shardbus::EntityType counter_type() {
  return shardbus::entity_type<Counter>("counter", {}, shardbus::on<Add>("add"),
                                        shardbus::on<Get>("get").read_only(),
                                        shardbus::on<Reset>("reset"));
}

shardbus::EntityType kv_type() {
  shardbus::EntityType type = raw_type<KeyValue>("kv");
  type.methods.push_back({"get", shardbus::MethodAccess::read_only});
  return type;
}

shardbus::EntityType durable_counter_type() {
  return shardbus::entity_type<DurableCounter>("counter", {}, shardbus::on<Add>("add"),
                                               shardbus::on<Get>("get").read_only(),
                                               shardbus::on<Reset>("reset"));
}

shardbus::EntityType durable_kv_type() {
  shardbus::EntityType type = raw_type<DurableKeyValue>("kv");
  type.methods.push_back({"get", shardbus::MethodAccess::read_only});
  return type;
}

Status host_builtin_types(shardbus::Node& node, const shardbus::TypeOptions& options) {
  const bool durable = options.persistence != shardbus::Persistence::none;
  for (shardbus::EntityType& type :
       std::vector{echo_type(), durable ? durable_counter_type() : counter_type(),
                   durable ? durable_kv_type() : kv_type()}) {
    type.options = options;
    if (type.name == "echo") {
      type.options.persistence = shardbus::Persistence::none;
      type.options.remember = false;
    }
    if (type.options.persistence == shardbus::Persistence::none) type.options.durability = {};
    if (Status hosted = node.host(std::move(type)); !hosted) return hosted;
  }
  return {};
}

}  // namespace shardbusd
