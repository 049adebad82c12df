// How a C++ type becomes an entity: `on<Message>("method")` binds a `handle` overload.
//
// A handler is `handle(const M&)`, optionally followed by `Context&`, and by a `ReplyPort<R>` to
// answer later. A returned value answers the ask; void answers an ask with nil. An entity with
// `save`/`load` (any type that msgpack packs) keeps its state through planned moves.
// Handlers and the optional hooks `on_activate(Context&)` and `on_deactivate(Context&, StopReason)`
// may return a Task. An event-sourced entity declares `using StoredEvent = E;` and `apply(const
// E&)`.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "shardbus/codec.hpp"
#include "shardbus/entity_ref.hpp"
#include "shardbus/methods.hpp"
#include "shardbus/reply_port.hpp"
#include "shardbus/type_options.hpp"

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
};

namespace detail {

template <class T>
concept HasActivationHook = requires(T& entity, Context& context) {
  entity.on_activate(context);
};
template <class T>
concept HasDeactivationHook = requires(T& entity, Context& context) {
  entity.on_deactivate(context, StopReason::idle);
};

template <class T>
concept HasSave = requires(T& entity) {
  entity.save();
};
template <class T>
concept HasStoredEvent = requires {
  typename T::StoredEvent;
};

// Whether a durable entity's code is running on this thread.
SHARDBUS_EXPORT bool in_durable_turn();
// As check_keys, but ignores the keys with `$` that other languages add.
SHARDBUS_EXPORT Status check_stored_keys(std::string_view stored, std::string_view known);

// msgpack skips unknown keys, so the value of a renamed field would be lost with the next write.
template <class V>
Status check_stored(std::string_view stored, const V& decoded) {
  if constexpr (!std::is_scalar_v<V>) {
    if (in_durable_turn()) return check_stored_keys(stored, pack(decoded));
  }
  return {};
}

template <class T>
class TypedEntity final : public Entity {
 public:
  TypedEntity(std::shared_ptr<const std::vector<Dispatch<T>>> methods, const Context& context)
      : methods_(std::move(methods)), entity_(make(context)) {}

  void handle(Delivery& delivery) override {
    for (const Dispatch<T>& method : *methods_) {
      if (method.options.name != delivery.method) continue;
      if (method.call != nullptr) return method.call(entity_, delivery);
      throw std::logic_error("method " + method.options.name + " needs Entity::run_task");
    }
    (void)delivery.port.fail(Errc::no_such_method, delivery.method);
  }
  Task<> run_task(Deliveries deliveries) override {
    for (const Dispatch<T>& method : *methods_) {
      const bool wanted = method.task != nullptr && method.options.name == deliveries[0]->method;
      if (wanted) return method.task(entity_, deliveries);
    }
    return Entity::run_task(deliveries);
  }

  Task<> run_activation_hook(Context& context) override {
    if constexpr (HasActivationHook<T>) {
      if constexpr (kIsTask<decltype(entity_.on_activate(context))>) {
        return entity_.on_activate(context);
      } else {
        entity_.on_activate(context);
      }
    }
    return Entity::run_activation_hook(context);
  }

  Task<> run_deactivation_hook(Context& context, StopReason reason) override {
    if constexpr (HasDeactivationHook<T>) {
      if constexpr (kIsTask<decltype(entity_.on_deactivate(context, reason))>) {
        return entity_.on_deactivate(context, reason);
      } else {
        entity_.on_deactivate(context, reason);
      }
    }
    return Entity::run_deactivation_hook(context, reason);
  }

  bool save(std::string& state) override {
    if constexpr (requires { entity_.save(); }) {
      const std::string_view packed = pack(entity_.save());  // frees the value before the copy
      state = packed;
      return true;
    }
    return false;
  }
  Status load(std::string_view state) override {
    if constexpr (requires { entity_.save(); }) {
      std::optional<msgpack::zone> zone;
      auto value =
          unpack_into<std::decay_t<decltype(entity_.save())>, true>(zone, state, decode_in_place);
      if (!value) return value.error();
      if (Status complete = check_stored(state, *value); !complete) return complete;
      entity_.load(std::move(*value));
      return {};
    } else {
      return Entity::load(state);
    }
  }
  Status apply_stored_event(std::string_view event) override {
    if constexpr (HasStoredEvent<T>) {
      std::optional<msgpack::zone> zone;
      const auto value = unpack_into<typename T::StoredEvent, true>(zone, event, decode_in_place);
      if (!value) return value.error();
      if (Status complete = check_stored(event, *value); !complete) return complete;
      entity_.apply(*value);
      return {};
    } else {
      return Entity::apply_stored_event(event);
    }
  }

 private:
  static T make(const Context& context) {
    if constexpr (std::is_constructible_v<T, const Context&>) {
      return T(context);
    } else {
      return T();
    }
  }
  std::shared_ptr<const std::vector<Dispatch<T>>> methods_;
  T entity_;
};

}  // namespace detail

// Describes entity type `name` run by T with the given methods. T is default constructible, or
// constructible from `const Context&`.
template <class T, class... M>
EntityType entity_type(std::string name, TypeOptions options, Method<M>... methods) {
  auto table = std::make_shared<const std::vector<detail::Dispatch<T>>>(
      std::vector<detail::Dispatch<T>>{detail::bind_method<T>(methods)...});
  EntityType type{std::move(name), std::move(options),
                  [table](const Context& context) -> std::unique_ptr<Entity> {
                    return std::make_unique<detail::TypedEntity<T>>(table, context);
                  }};
  for (const detail::Dispatch<T>& method : *table) {
    const MethodOptions& how = method.options;
    if (how.waits || how.access != MethodAccess::exclusive) type.methods.push_back(how);
  }
  type.hooks = detail::HasActivationHook<T> || detail::HasDeactivationHook<T>;
  type.saves = detail::HasSave<T>;
  type.applies = detail::HasStoredEvent<T>;
  return type;
}

}  // namespace shardbus
