#include "model.hpp"

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <random>
#include <set>

#include "shardbus/define.hpp"
#include "shardbus/map.hpp"

namespace conformance::model {

using shardbus::Context;
using shardbus::Errc;
using shardbus::Task;

class Gates {
 public:
  static Gates& all() {
    static Gates gates;
    return gates;
  }
  void wait(const std::string& name, const std::function<void()>& then) {
    std::unique_lock lock(mutex_);
    if (!open_.contains(name)) return waiting_[name].push_back(then);
    lock.unlock();
    then();
  }
  void open(const std::string& name) {
    std::unique_lock lock(mutex_);
    open_.insert(name);
    const auto waiting = std::exchange(waiting_[name], {});
    lock.unlock();
    for (const auto& then : waiting) then();
  }

 private:
  std::mutex mutex_;
  std::set<std::string> open_;
  std::map<std::string, std::vector<std::function<void()>>> waiting_;
};

// Answers when the gate opens. Its type is named after its node, so that it never moves.
struct GateKeeper {
  static void handle(const std::string& name, shardbus::ReplyPort<bool> port) {
    Gates::all().wait(name, [kept = std::make_shared<decltype(port)>(std::move(port))] {
      (void)kept->answer(true);
    });
  }
};

struct Step {
  std::string action, name, type, id;
  std::int64_t amount = 0;
  std::vector<Step> steps;
  MSGPACK_DEFINE_MAP(MSGPACK_NVP("do", action), name, type, id, amount, steps)
};
using Script = std::vector<Step>;
// The type of a message chooses its handler.
using CancellableScript = std::deque<Step>;
using ReadScript = std::list<Step>;

struct FirstKeywords {
  Script steps;
  MSGPACK_DEFINE_MAP(steps)
};

struct SecondKeywords {
  Script steps;
  std::optional<std::int64_t> bonus;
  MSGPACK_DEFINE_MAP(steps, bonus)
};

struct Spec {
  bool random = false, new_event = false;
  std::string persistence;
  std::optional<Script> on_activate, on_deactivate;
  MSGPACK_DEFINE_MAP(random, new_event, persistence, on_activate, on_deactivate)
};

struct Changed {
  std::string key;
  std::int64_t amount = 0;
  MSGPACK_DEFINE_MAP(key, amount)
};

struct Marked {
  std::int64_t mark = 0;
  MSGPACK_DEFINE_MAP(mark)
};

using PlainItems = std::map<std::string, std::int64_t>;

template <class Items>
struct FirstState {
  std::int64_t total = 0;
  Items items;
  std::string token;
  MSGPACK_DEFINE_MAP(total, items, token)
};

template <class Items>
struct SecondState {
  std::int64_t extra = 0, total = 0;
  Items items;
  std::string token, salt;
  MSGPACK_DEFINE_MAP(extra, total, items, token, salt)
};

struct Answer {
  std::int64_t total = 0;
  PlainItems items;
  std::string token;
  std::uint64_t revision = 0;
  std::optional<std::int64_t> extra{};
  MSGPACK_DEFINE_MAP(total, items, token, revision, extra)
};
using Reply = Task<shardbus::Result<Answer>>;

Task<> wait_for(std::string gate, Context& context, std::stop_token stop) {
  std::optional<std::stop_callback<std::function<void()>>> on_stop;
  const auto start = [&](const shardbus::Completion<bool>& done) {
    write_line({{"event", "waiting"}, {"name", gate}});
    on_stop.emplace(stop, [done] { done(false); });
    Gates::all().wait(gate, [done] { done(true); });
  };
  const bool opened = co_await context.callback<bool>(start);
  if (opened) co_return;
  write_line({{"event", "signalled"}, {"name", gate}});
  throw shardbus::ResultError(shardbus::Status(Errc::cancelled));
}

void use_context(const Step& step, const Context& context) {
  const shardbus::milliseconds delay(step.amount);
  if (step.action == "emit") return context.emit(Changed{step.name, step.amount});
  if (step.action == "tell")
    return context.entity(step.type, step.id).tell("run", step.steps).check();
  if (step.action == "reminder") return context.set_reminder(step.name, delay, "run", step.steps);
  if (step.action == "timer") return context.set_timer(step.name, delay, "run", step.steps);
  if (step.action == "cancel_reminder") return context.cancel_reminder(step.name);
  if (step.action == "erase") return context.erase();
  if (step.action == "passivate") return context.passivate();
  if (step.action == "reject") throw shardbus::Rejected(step.name);
  throw std::runtime_error("failed at the step " + step.action);
}

// What both releases share.
template <class State>
class Interpreter {
 public:
  using StoredEvent = Changed;

  explicit Interpreter(Spec spec) : spec_(std::move(spec)) {
    if (spec_.random) state.token = "t" + std::to_string(std::random_device()());
    if constexpr (requires { state.salt; }) state.salt = state.token;
  }
  [[nodiscard]] PlainItems view() const {
    return {{"total", state.total}, {"count", state.items.size()}};
  }
  Reply on_activate(Context& context) { return run(spec_.on_activate.value_or(Script()), context); }
  Reply on_deactivate(Context& context) {
    return run(spec_.on_deactivate.value_or(Script()), context);
  }
  Reply handle(const Script& steps, Context& context) { return run(steps, context); }
  Reply handle(const CancellableScript& script, Context& context) {
    return run({script.begin(), script.end()}, context, context.stop_token());
  }
  Reply handle(const ReadScript& script, Context& context) const { return read(script, context); }

  State state;

 protected:
  void change(const Changed& event) {
    state.total = (state.total * 31 + event.amount) % 1'000'003;
    state.items.insert_or_assign(event.key, event.amount);
    if (event.amount == 0) state.items.erase(event.key);
  }
  [[nodiscard]] const Spec& spec() const { return spec_; }

  Reply run(Script steps, Context& context, std::stop_token stop = {}) {
    for (const Step& step : steps) {
      if (step.action == "refuse") co_return shardbus::Status(Errc::invalid_argument);
      if (step.action == "wait") {
        co_await wait_for(step.name, context, stop);
      } else {
        perform(step, context);
      }
    }
    co_return answer(context);
  }

 private:
  Reply read(ReadScript steps, Context& context) const {
    for (const Step& step : steps) {
      if (step.action == "refuse") co_return shardbus::Status(Errc::invalid_argument);
      if (step.action == "wait") {
        co_await wait_for(step.name, context, {});
      } else {
        use_context(step, context);
      }
    }
    co_return answer(context);
  }

  [[nodiscard]] Answer answer(const Context& context) const {
    Answer made{
        state.total, {state.items.begin(), state.items.end()}, state.token, context.revision()};
    if constexpr (requires { state.extra; }) made.extra = state.extra;
    return made;
  }

  void perform(const Step& step, const Context& context) {
    if (step.action == "change") return change({step.name, step.amount});
    if (step.action == "task") return start_task(step, context);
    if (step.action != "unless") return use_context(step, context);
    if (state.items.contains(step.name)) return;
    for (const Step& inner : step.steps) perform(inner, context);
  }

  // What outlives a C++ handler is the callback of an ask. It has no context, only addresses.
  void start_task(const Step& task, const Context& context) {
    const shardbus::EntityRef gate = context.entity(std::string(context.node()), task.name);
    auto then = [self = std::weak_ptr(self_), task, gate](const shardbus::Result<bool>& opened) {
      for (const Step& step : opened ? task.steps : Script()) {
        const auto alive = self.lock();
        if (step.action == "change" && alive) (*alive)->change({step.name, step.amount});
        if (step.action == "tell")
          (void)shardbus::EntityRef(gate.messenger(), step.type, step.id).tell("run", step.steps);
      }
      write_line({{"event", "task_ended"}, {"name", task.name}});
    };
    gate.ask<bool>("wait", task.name, std::chrono::minutes(10), std::move(then));
  }

  Spec spec_;
  std::shared_ptr<Interpreter*> self_ = std::make_shared<Interpreter*>(this);
};

template <class Keywords, class... Added>
constexpr auto definition(Added... added) {
  using shardbus::method;
  return shardbus::define("model", method<Script, Answer>("run"),
                          method<CancellableScript, Answer>("cancellable").cancellable(),
                          method<ReadScript, Answer>("read").coalesced(),
                          method<Keywords, Answer>("perform"), added...);
}

template <class Items>
struct First : Interpreter<FirstState<Items>> {
  using Interpreter<FirstState<Items>>::Interpreter;
  static constexpr auto kDefinition = definition<FirstKeywords>();

  template <class... Shared>
  static shardbus::EntityType declare(const shardbus::TypeOptions& options, Shared... shared) {
    return shardbus::entity_type<First>("model", options, std::move(shared)...,
                                        shardbus::on<FirstKeywords>("perform"));
  }

  void apply(const Changed& event) { this->change(event); }
  using Interpreter<FirstState<Items>>::handle;
  Reply handle(const FirstKeywords& given, Context& context) {
    return this->run(given.steps, context);
  }
};

template <class Items>
struct Second : Interpreter<SecondState<Items>> {
  using Interpreter<SecondState<Items>>::Interpreter;
  static constexpr auto kDefinition =
      definition<SecondKeywords>(shardbus::method<SecondKeywords, Answer>("added"));

  template <class... Shared>
  static shardbus::EntityType declare(const shardbus::TypeOptions& options, Shared... shared) {
    using shardbus::on;
    return shardbus::entity_type<Second>("model", options, std::move(shared)...,
                                         on<SecondKeywords>("perform"),
                                         on<SecondKeywords>("added"));
  }

  void apply(const Changed& event) {
    this->change(event);
    if (this->state.extra != 0 || event.key == "added") apply(Marked{event.amount});
  }
  void apply(const Marked& event) {
    this->state.extra = (this->state.extra * 7 + event.mark) % 1'000'003 + 1;
  }
  using Interpreter<SecondState<Items>>::handle;
  Reply handle(const SecondKeywords& given, Context& context) {
    if (given.bonus) add(*given.bonus, context);
    return this->run(given.steps, context);
  }

 private:
  void add(std::int64_t amount, const Context& context) {
    if (this->spec().persistence == "state") return apply(Marked{amount});
    if (this->spec().new_event) return context.emit(Marked{amount});
    context.emit(Changed{"added", amount});
  }
};

template <class Release>
shardbus::EntityType type_of(const Json& given) {
  using shardbus::on;
  shardbus::TypeOptions options;
  options.shard_count = 2;
  options.persistence = given.at("persistence") == "events" ? shardbus::Persistence::events
                                                            : shardbus::Persistence::state;
  options.strict_state = true;
  options.view = given.at("view");
  options.durability.snapshot_every = given.at("snapshot_every");
  options.lifecycle.max_concurrency = given.at("max_concurrency");
  std::string packed;
  Json::to_msgpack(given, packed);
  const Spec spec = shardbus::unpack<Spec>(packed).value();
  const auto factory = shardbus::construct_with(spec);
  const auto read = given.at("coalesce") ? on<ReadScript>("read").coalesced()
                                         : on<ReadScript>("read").read_only();
  shardbus::EntityType type =
      given.at("define")
          ? shardbus::defined_type<Release>(options, factory)
          : Release::declare(options, factory, on<Script>("run"),
                             on<CancellableScript>("cancellable").cancellable(), read);
  type.name = given.at("type");
  type.hooks = spec.on_activate || spec.on_deactivate;
  return type;
}

template <class Items>
shardbus::EntityType release_of(const Json& given) {
  return given.at("release") == 2 ? type_of<Second<Items>>(given) : type_of<First<Items>>(given);
}

}  // namespace conformance::model

namespace conformance {

std::vector<shardbus::EntityType> model_types(const Json& command) {
  std::vector types{shardbus::entity_type<model::GateKeeper>(
      command.at("node_name"), {.shard_count = 1}, shardbus::on<std::string>("wait"))};
  for (const Json& spec : command.at("model")) {
    types.push_back(spec.at("map")
                        ? model::release_of<shardbus::Map<std::string, std::int64_t>>(spec)
                        : model::release_of<model::PlainItems>(spec));
  }
  return types;
}

void open_gate(const std::string& name) {
  model::Gates::all().open(name);
}

}  // namespace conformance
