// Saves and loads the state of a C++ type: through `save` and `load`, or its member `state`. A
// detail of entity.hpp.
#pragma once

#include "shardbus/type_options.hpp"
#include "shardbus/typed/hooks.hpp"
#include "shardbus/values/stored.hpp"

namespace shardbus::detail {

template <class T>
concept HasSave = requires(T& entity) {
  entity.save();
};

template <class T>
concept NamesSaveOrLoad = std::is_member_function_pointer_v<decltype(&T::save)> ||
    std::is_member_function_pointer_v<decltype(&T::load)>;

template <class T>
concept DeclaresState = !HasSave<T> && std::is_member_object_pointer_v<decltype(&T::state)> &&
                        can_pack<decltype(T::state)>();

// A class may have a member `state` that is only a part of its state. A snapshot of that part would
// lose the rest, so the member is saved only if the options ask for it or there is no doubt.
template <DeclaresState T>
bool saves_declared_state(const TypeOptions& options) {
  using State = decltype(T::state);
  if (options.persistence == Persistence::state || options.strict_state) return true;
  const bool durable = options.persistence != Persistence::none;
  return (sizeof(T) == sizeof(State) || (!durable && MacroRecord<State>)) &&
         check_complete(shape_of<State>(), durable ? Completeness::proven : Completeness::owned)
             .ok();
}

template <HasSave T>
auto value_to_load() {
  using Saved = std::decay_t<decltype(std::declval<T&>().save())>;
  if constexpr (requires { parameter_of(&T::load); }) {
    return Received<Saved, std::remove_pointer_t<decltype(parameter_of(&T::load))>>{};
  } else {
    return Saved{};
  }
}

template <HasSave T>
void load_state(T& entity, StoredData& data) {
  auto value = value_to_load<T>();
  data.read(value);
  call_checked([&]() -> decltype(auto) { return entity.load(std::move(value)); });
}

template <DeclaresState T>
void load_state(T& entity, StoredData& data) {
  using State = decltype(T::state);
  // A hand-written decoder may add to what the constructor has put there.
  if constexpr (!MacroRecord<State> && !Refilled<State> && std::is_move_assignable_v<State>)
    entity.state = State();
  data.read(entity.state);
}

}  // namespace shardbus::detail
