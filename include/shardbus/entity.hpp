// How a C++ type becomes an entity: `on<Message>("method")` binds a `handle` overload.
//
// A handler is `handle(const M&)`, optionally followed by `Context&`, and by a `ReplyPort<R>` to
// answer later. A returned value answers the ask; void answers an ask with nil. An entity with
// a member `state`, or with `save` and `load`, keeps its state through planned moves.
// Handlers and the optional hooks `on_activate(Context&)` and `on_deactivate(Context&, StopReason)`
// may return a Task; a hook may leave out parameters. An event-sourced entity declares
// `using StoredEvent = E;` and an `apply(const E&)` for each kind of event.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "shardbus/codec.hpp"
#include "shardbus/description.hpp"
#include "shardbus/entity_ref.hpp"
#include "shardbus/factory.hpp"
#include "shardbus/methods.hpp"
#include "shardbus/reply_port.hpp"
#include "shardbus/type_options.hpp"
#include "shardbus/typed/event_kinds.hpp"
#include "shardbus/typed/hooks.hpp"
#include "shardbus/typed/state.hpp"
#include "shardbus/typed/type_outline.hpp"
#include "shardbus/typed/view.hpp"
#include "shardbus/values/patcher.hpp"

namespace shardbus {

// A running entity, type erased. Own implementations serve entities that are not plain C++ types.
//
// Threads: one call at a time. Errors: what `handle` throws becomes `handler_failed`; see
// OnFailure.
class SHARDBUS_EXPORT Entity {
 public:
  virtual ~Entity() = default;
  // Handles one message; answers through `delivery.port`.
  virtual void handle(Delivery& delivery) = 0;
  // State for a planned move or the store, or false if there is none. If `save` or the next host's
  // `load` fails, the move is refused and this object goes on serving. It is therefore destroyed
  // only after its successor has been constructed and loaded.
  virtual bool save(std::string& state);
  virtual Status load(std::string_view state);

  // Handles a method that EntityType::methods marks with `waits` or `batch`. The deliveries stay
  // valid until the task ends. The default calls `handle` for each.
  virtual Task<> run_task(Deliveries deliveries);
  // Called only with EntityType::hooks: after `load`, and before `save`. The defaults do nothing.
  virtual Task<> run_activation_hook(Context& context);
  virtual Task<> run_deactivation_hook(Context& context, StopReason reason);
  // Changes the state by one emitted or stored event, and does nothing else. The default fails.
  virtual Status apply_stored_event(std::string_view event);
  // Sees what Context::emit has packed, before it is applied and stored. It may change the bytes,
  // or throw to refuse the event. The default does nothing.
  virtual void label_emitted_event(EmittedType type, std::string& event);
  // Tried before `save` in a commit, for a state with Maps. `out` is empty.
  virtual detail::SavedAs save_as_patch(std::string& /*out*/) {
    return detail::SavedAs::unsupported;
  }
  // With TypeOptions::view: the entity's view as a packed map, or a packed nil if it has none.
  virtual std::string packed_view() { return std::string(pack_nothing()); }
};

struct EntityType {
  std::string name;  // 1..64 bytes; "$..." is reserved
  TypeOptions options;
  // Makes an entity on its first message. What it throws is `handler_failed` for that message.
  std::function<std::unique_ptr<Entity>(const Context&)> create;
  std::vector<MethodOptions> methods{};
  bool hooks = false;
  // False if the entities are known to lack `save` or `apply`; persistence that needs it is
  // refused.
  bool saves = true;
  bool applies = true;
  Status refusal{};                     // an error here is what Node::host returns
  std::vector<std::string> warnings{};  // likely mistakes in the class, which Node::host logs
};

namespace detail {

// What all entities of a type share.
template <class T>
struct TypedBehaviour {
  std::vector<Dispatch<T>> methods;
  bool saves = false;
  bool strict = false;
};

template <class T>
class TypedEntity : public Entity {
 public:
  template <class Factory>
  TypedEntity(std::shared_ptr<const TypedBehaviour<T>> type, const Factory& factory,
              const Context& context)
      : type_(std::move(type)), entity_(make_object<T>(factory, context)) {}

  void handle(Delivery& delivery) override {
    for (const Dispatch<T>& method : type_->methods) {
      if (method.options.name != delivery.method) continue;
      if (method.call != nullptr) return method.call(entity_, delivery);
      throw std::logic_error("method " + method.options.name + " needs Entity::run_task");
    }
    (void)delivery.port.fail(Errc::no_such_method, delivery.method);
  }
  Task<> run_task(Deliveries deliveries) override {
    for (const Dispatch<T>& method : type_->methods) {
      const bool wanted = method.task != nullptr && method.options.name == deliveries[0]->method;
      if (wanted) return method.task(entity_, deliveries);
    }
    return Entity::run_task(deliveries);
  }

  Task<> run_activation_hook(Context& context) override {
    if constexpr (HasActivationHook<T>) {
      return run_hook(
          [this, &context]() -> decltype(auto) { return call_activation_hook(entity_, context); });
    }
    return Entity::run_activation_hook(context);
  }
  Task<> run_deactivation_hook(Context& context, StopReason reason) override {
    if constexpr (HasDeactivationHook<T>) {
      return run_hook([this, &context, reason]() mutable -> decltype(auto) {
        return call_deactivation_hook(entity_, context, reason);
      });
    }
    return Entity::run_deactivation_hook(context, reason);
  }

  bool save(std::string& state) override {
    if constexpr (HasSave<T>) {
      const std::string_view packed = pack_stored(entity_.save());  // frees the value first
      state = packed;
    } else if constexpr (DeclaresState<T>) {
      if (type_->saves) state = pack_stored(entity_.state);
    }
    return type_->saves;
  }
  SavedAs save_as_patch(std::string& out) override {
    if constexpr (DeclaresState<T>) {
      if (!type_->saves) out = pack_stored(entity_.state);
    }
    return out.empty() ? SavedAs::unsupported : SavedAs::part;
  }
  Status load(std::string_view state) override {
    if constexpr (HasSave<T> || DeclaresState<T>) {
      if (type_->saves) {
        return read(state, DeclaresState<T>, [&](StoredData& data) { load_state(entity_, data); });
      }
    }
    return Entity::load(state);
  }
  Status apply_stored_event(std::string_view event) override {
    if constexpr (HasStoredEvent<T>) {
      return read(event, false,
                  [&](StoredData& data) { probed_event_kinds<T>().apply(&entity_, data); });
    }
    return Entity::apply_stored_event(event);
  }
  void label_emitted_event(EmittedType type, std::string& event) override {
    if constexpr (HasStoredEvent<T>) probed_event_kinds<T>().label(type, event, type_->strict);
  }
  std::string packed_view() override {
    if constexpr (HasView<T>) return std::string(pack(object().view()));
    return Entity::packed_view();
  }

 protected:
  [[nodiscard]] const T& object() const { return entity_; }

 private:
  template <class Use>
  Status read(std::string_view bytes, bool strict, Use use) {
    try {
      StoredData data(bytes, current_fit(strict || type_->strict));
      use(data);
      return {};
    } catch (const ResultError& error) {
      return error.status();
    }
  }
  std::shared_ptr<const TypedBehaviour<T>> type_;
  T entity_;
};

// Apart, so that only the entities with a Map pay for a Patcher.
template <class T>
class PatchedEntity final : public TypedEntity<T> {
 public:
  using TypedEntity<T>::TypedEntity;
  SavedAs save_as_patch(std::string& out) override {
    return patcher_.save(this->object().state, out);
  }

 private:
  Patcher patcher_;
};

// Notes in `type` what T can store, and what it would lose.
template <class T>
void describe_storage(EntityType& type) {
  const bool strict = type.options.strict_state;
  type.saves = HasSave<T>;
  type.applies = HasStoredEvent<T>;
  if constexpr (HasSave<T>) {
    if (strict)
      type.refusal = check_complete(shape_of<decltype(value_to_load<T>())>(), Completeness::listed);
  } else if constexpr (DeclaresState<T>) {
    type.saves = saves_declared_state<T>(type.options);
    if (type.saves) {
      type.refusal = check_complete(shape_of<decltype(T::state)>(), Completeness::owned);
      if (!strict && type.options.persistence == Persistence::none &&
          sizeof(T) > sizeof(T::state)) {
        type.warnings.emplace_back(
            "a move keeps only the member `state`; if that is intended, set "
            "TypeOptions::strict_state");
      }
    } else {
      type.warnings.emplace_back(
          "the member `state` is left out of moves and snapshots, because it may not be the whole "
          "state; if it is, set TypeOptions::strict_state");
    }
  }
  if constexpr (!HasSave<T> && NamesSaveOrLoad<T>)
    type.warnings.emplace_back("`save` and `load` are never called; add a public `save()`");
  if constexpr (HasStoredEvent<T>) {
    if (strict && type.refusal.ok()) type.refusal = probed_event_kinds<T>().check_members();
  }
}

template <class T>
void note_repeated_names(const std::vector<Dispatch<T>>& methods,
                         std::vector<std::string>& warnings) {
  std::set<std::string_view> names;
  for (const Dispatch<T>& method : methods) {
    if (names.insert(method.options.name).second) continue;
    warnings.push_back("the method " + method.options.name +
                       " is bound twice, and only one handler runs; give each its own name");
  }
}

// It is in define.hpp, which any class with a definition has included.
template <class T, class Factory>
EntityType type_from_definition(TypeOptions options, Factory factory);

}  // namespace detail

// Describes entity type `name`, run by the T that `factory` makes, with the given methods.
template <class T, FactoryOf<T> Factory, class... M>
EntityType entity_type(std::string name, TypeOptions options, Factory factory,
                       Method<M>... methods) {
  EntityType type{std::move(name), std::move(options), {}};
  detail::describe_storage<T>(type);
  if (type.options.view && !detail::HasView<T>) {
    type.refusal = {Errc::invalid_argument,
                    "TypeOptions::view is set; add a public `view() const` that returns a struct "
                    "with MSGPACK_DEFINE_MAP, or an optional one"};
  }
  auto shared = std::make_shared<const detail::TypedBehaviour<T>>(detail::TypedBehaviour<T>{
      {detail::bind_method<T>(methods)...}, type.saves, type.options.strict_state});
  type.create = [shared, make = std::make_shared<const Factory>(std::move(factory))](
                    const Context& context) -> std::unique_ptr<Entity> {
    if constexpr (detail::DeclaresState<T>) {
      static const bool kPatched = detail::has_map_field(detail::shape_of<decltype(T::state)>());
      if (kPatched && shared->saves)
        return std::make_unique<detail::PatchedEntity<T>>(shared, *make, context);
    }
    return std::make_unique<detail::TypedEntity<T>>(shared, *make, context);
  };
  type.create = detail::DescribedFactory{std::move(type.create),
                                         {methods.name...},
                                         {},
                                         detail::outline_of_type<T, detail::BindingOf<M>...>()};
  for (const detail::Dispatch<T>& method : shared->methods) {
    const MethodOptions& how = method.options;
    if (how.waits || how.cancellable || how.access != MethodAccess::exclusive)
      type.methods.push_back(how);
  }
  type.hooks = detail::HasActivationHook<T> || detail::HasDeactivationHook<T>;
  detail::note_unused_hooks<T>(type.warnings);
  detail::note_repeated_names(shared->methods, type.warnings);
  ((detail::DropsItsResult<T, detail::BindingOf<M>>
        ? type.warnings.push_back(
              "what the handler of " + methods.name +
              " returns is not its reply; answer its ReplyPort, or remove that parameter")
        : void()),
   ...);
  return type;
}

// The same for a T that is default constructible, or constructible from `const Context&`.
template <class T, class... M>
EntityType entity_type(std::string name, TypeOptions options, Method<M>... methods) {
  return entity_type<T>(std::move(name), std::move(options), construct_with(),
                        std::move(methods)...);
}

}  // namespace shardbus
