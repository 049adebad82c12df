// Runs generated programs on any version of the C++ library; see ../experiment.py.
// C++ hosts entities in a node of its own, so the versions share a store instead of a broker.
// No conversion is allowed, so a result only says whether it equals the value that was given.
#pragma once

#include <functional>
#include <iostream>
#include <shardbus/decimal.hpp>
#include <shardbus/shardbus.hpp>
#include <unordered_map>
#include <unordered_set>

template <class T>
struct Named {
  static constexpr std::string_view kTypeName = "Named";
  T inner{};
  bool operator==(const Named&) const = default;
  MSGPACK_DEFINE_MAP(inner)
};

template <class T>
struct Positional {
  T inner{};
  bool operator==(const Positional&) const = default;
  MSGPACK_DEFINE(inner)
};

// Stores the value if `writes` is set, and replies with the last one that was stored.
template <class T>
struct Request {
  T value{};
  bool writes = false;
  MSGPACK_DEFINE_MAP(value, writes)
};

template <class T>
struct Declared {
  std::vector<T> state;

  T handle(const Request<T>& request) {
    if (request.writes) state.push_back(request.value);
    return state.at(state.size() - 1);
  }
};

template <class T>
class Saving {
 public:
  using StoredEvent = Named<T>;

  T handle(const Request<T>& request, shardbus::Context& context) {
    if (request.writes) context.emit(StoredEvent{request.value});
    return items_.at(items_.size() - 1);
  }
  void apply(const StoredEvent& event) { items_.push_back(event.inner); }
  [[nodiscard]] std::vector<T> save() const { return items_; }
  void load(std::vector<T> saved) { items_ = std::move(saved); }

 private:
  std::vector<T> items_;
};

class Driver {
 public:
  explicit Driver(const char* store)
      : node_(shardbus::Node::start({.name = "a",
                                     .listen = "127.0.0.1:0",
                                     .sessions = 256,
                                     .store = {store, 2, kPatience, kPatience}})
                  .value()) {}

  template <class T>
  void add(std::string_view style, std::initializer_list<T> values) {
    using enum shardbus::Persistence;
    const int number = programs_++;
    const bool durable = style != "message", emits = style == "event" || style == "snapshot";
    shardbus::TypeOptions options{.shard_count = 1};
    if (durable) options.persistence = emits ? events : state;
    if (style == "snapshot") options.durability.snapshot_every = 1;
    const std::string type = "p" + std::to_string(number);
    const auto method = shardbus::on<Request<T>>("do");
    const shardbus::Status hosted = emits || style == "save_and_load"
                                        ? node_.host<Saving<T>>(type, options, method)
                                        : node_.host<Declared<T>>(type, options, method);
    for (int index = 0; const T& value : values) {
      cases_.push_back(
          {number, index++, durable,
           [=](const shardbus::EntityRef& entity, bool writes) -> shardbus::Result<bool> {
             if (!hosted) return hosted;
             const auto reply = entity.ask<T>("do", Request<T>{value, writes}, kPatience);
             if (!reply) return reply.error();
             return *reply == value;
           }});
    }
  }

  void run(const std::vector<std::string>& writers) {
    node_.wait_ready(kPatience).check();
    for (const Case& one : cases_) {
      for (const std::string& writer : writers) run_case(one, writer, writer == writers[0]);
    }
    node_.leave(kPatience).check();
  }

 private:
  static constexpr shardbus::milliseconds kPatience{60'000};

  struct Case {
    int program, index;
    bool durable;
    std::function<shardbus::Result<bool>(const shardbus::EntityRef&, bool writes)> ask;
  };

  void run_case(const Case& one, const std::string& writer, bool is_own) {
    const auto entity =
        node_.entity("p" + std::to_string(one.program), writer + "-" + std::to_string(one.index));
    const auto step = [&](const char* name, const shardbus::Result<bool>& equal) {
      if (!equal && equal.error().code() == shardbus::Errc::timeout) equal.error().check();
      std::cout << '[' << one.program << ',' << one.index << ",\"" << writer << "\",\"" << name;
      if (equal) std::cout << R"(",["equal",")" << std::boolalpha << *equal;
      if (!equal)
        std::cout << R"(",["refused",")" << shardbus::error_info(equal.error().code()).name;
      std::cout << "\"]]\n";
      return static_cast<bool>(equal);
    };
    step("given", true);
    if (is_own && !step("written", one.ask(entity, true))) return;
    if (!one.durable) return;
    if (is_own) (void)entity.passivate(kPatience).value();
    if (step("recovered", one.ask(entity, false))) step("rewritten", one.ask(entity, true));
  }

  shardbus::Node node_;
  int programs_ = 0;
  std::vector<Case> cases_;
};
