// The kinds of event that a C++ type applies. A detail of entity.hpp.
#pragma once

#include <vector>

#include "shardbus/typed/hooks.hpp"
#include "shardbus/values/outline.hpp"
#include "shardbus/values/stored.hpp"

namespace shardbus::detail {

template <class T>
concept HasStoredEvent = requires {
  typename T::StoredEvent;
};

struct EventKind {
  std::string_view type;    // in C++
  std::string_view name;    // under `$type`
  ShapeOf shape = nullptr;  // null, like `apply`, if such events cannot be stored
  void (*apply)(void* entity, StoredData& event) = nullptr;
  bool is_enum = false;
};

// Guarantees that an event reaches the `apply` of the type that was emitted, or is refused.
// Errors: `label` and `apply` throw ResultError. Threads: it is filled before `main` begins.
class SHARDBUS_EXPORT EventKinds {
 public:
  // `declared` is the StoredEvent. It takes the events that have no `$type`, unless it is a
  // variant.
  explicit EventKinds(EventKind declared);
  bool add(EventKind overload);

  // Adds `$type` to a packed event, if there are several kinds.
  void label(EmittedType type, std::string& event, bool strict) const;
  void apply(void* entity, StoredData& event) const;
  // Errors: invalid_argument, if a kind has members that are not stored.
  [[nodiscard]] Status check_members() const;

 private:
  [[nodiscard]] const EventKind* overload_named(std::string_view name) const;

  EventKind declared_;
  std::vector<EventKind> overloads_;
};

template <class T, class E>
void apply_value(T& entity, const E& event, bool strict) {
  if constexpr (ModelVariant<E> && !requires { entity.apply(event); }) {
    std::visit([&](const auto& held) { apply_value(entity, held, strict); }, event);
  } else {
    // Journals hold events for which `apply` returned an error, and they must replay.
    call_checked([&]() -> decltype(auto) { return entity.apply(event); }, !strict);
  }
}

template <class T, class E>
EventKind event_kind() {
  return {cpp_name<E>(), stored_name<E>(), &shape_of<E>,
          [](void* entity, StoredData& data) {
            E event{};
            data.read(event);
            apply_value(*static_cast<T*>(entity), event, data.is_strict());
          },
          std::is_enum_v<E>};
}

template <class T>
EventKinds& event_kinds_of() {
  // Never destroyed, for the same reason as a Shape.
  static auto* const kKinds = new EventKinds([] {
    using E = std::remove_cv_t<typename T::StoredEvent>;
    if constexpr (requires { parameter_of(&T::apply); }) {
      return event_kind<T, Received<E, std::remove_pointer_t<decltype(parameter_of(&T::apply))>>>();
    } else {
      return event_kind<T, E>();
    }
  }());
  return *kKinds;
}

// Apart from the EventKinds, because older programs depend on the layout of an EventKind.
template <class T>
std::vector<EventOutline>& outlines_of_overloads() {
  static auto* const kOutlines = new std::vector<EventOutline>();
  return *kOutlines;
}

// NOLINTBEGIN(bugprone-branch-clone): the second condition needs the first to hold
template <class T, class E>
bool add_overload() {
  using Declared = std::remove_cv_t<typename T::StoredEvent>;
  // An overload for something that the StoredEvent can hold is a helper of the one for that.
  if constexpr (!requires(T & entity, const E& event) { sizeof(E), entity.apply(event); }) {
    return false;
  } else if constexpr (OneOf<Declared, E, msgpack::object> ||
                       (std::is_class_v<E> && !Named<E> && std::is_convertible_v<Declared, E>) ||
                       (std::is_class_v<Declared> && std::is_convertible_v<E, Declared> &&
                        !std::is_base_of_v<Declared, E>)) {
    return false;
  } else if constexpr ((Named<E> || std::is_enum_v<E>)&&!stored_name<E>().empty() &&
                       can_pack<E>()) {
    outlines_of_overloads<T>().push_back({stored_name<E>(), outline_of_whole<E>()});
    return event_kinds_of<T>().add(event_kind<T, E>());
  } else {
    return event_kinds_of<T>().add({cpp_name<E>(), {}});
  }
}
// NOLINTEND(bugprone-branch-clone)

// C++ cannot list the overloads of `apply`, and a recovery needs them before any `emit` has run.
// But to resolve a call with an OverloadProbe, the compiler tries its conversion for the parameter
// of each one. That instantiates this variable, whose initialiser notes the overload.
template <class T, class E>
inline const bool kOverloadAdded = add_overload<T, E>();

template <class T, class E>
auto note_overload() {
  return &kOverloadAdded<T, E>;
}

template <class T>
struct OverloadProbe {
  template <class E, class = decltype(note_overload<T, std::remove_cv_t<E>>())>
  operator E() const;
};

template <class T>
const EventKinds& probed_event_kinds() {
  // An `apply` that is a template takes anything, and might not compile for the probe.
  if constexpr (!requires { &T::template apply<typename T::StoredEvent>; }) {
    (void) requires(T & entity, OverloadProbe<T> probe) {
      entity.apply(probe);
    };
  }
  return event_kinds_of<T>();
}

}  // namespace shardbus::detail
