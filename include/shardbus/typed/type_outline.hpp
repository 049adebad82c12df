// Finds the types of an entity class's state, events, view, messages and replies. A detail of
// entity.hpp.
#pragma once

#include "shardbus/typed/event_kinds.hpp"
#include "shardbus/typed/state.hpp"
#include "shardbus/typed/view.hpp"
#include "shardbus/values/outline.hpp"

namespace shardbus::detail {

// What the caller gets from a handler that returns an R.
template <class R>
struct Answered : std::type_identity<R> {};
template <>
struct Answered<Status> : std::type_identity<void> {};
template <class R>
struct Answered<Result<R>> : Answered<std::remove_cv_t<R>> {};
template <class R>
struct Answered<Task<R>> : Answered<std::remove_cv_t<R>> {};

struct UnknownReply {};

// Likewise for one message of a batch.
template <class R>
struct AnsweredInBatch
    : std::type_identity<std::conditional_t<std::is_void_v<R>, void, UnknownReply>> {};
template <class R>
struct AnsweredInBatch<std::vector<R>> : Answered<R> {};
template <class R>
struct AnsweredInBatch<Task<R>> : AnsweredInBatch<std::remove_cv_t<R>> {};

template <class T, class B>
using ReturnedReply =
    typename std::conditional_t<B::kBatch, AnsweredInBatch<std::remove_cvref_t<HandleResult<T, B>>>,
                                Answered<std::remove_cvref_t<HandleResult<T, B>>>>::type;

// NOLINTBEGIN(bugprone-branch-clone): the later conditions need the earlier ones to fail
template <class T, class B>
constexpr OutlineOf outline_of_reply() {
  if constexpr (DefinedBinding<B>) {
    return outline_of_whole<typename B::Reply>();
  } else if constexpr (TakesPort<T, typename B::Argument>) {
    return nullptr;  // C++ cannot ask an overloaded function for the type of a parameter
  } else if constexpr (std::is_same_v<ReturnedReply<T, B>, UnknownReply>) {
    return nullptr;
  } else {
    return outline_of_whole<ReturnedReply<T, B>>();
  }
}
// NOLINTEND(bugprone-branch-clone)

// `B`: the bindings of its methods.
template <class T, class... B>
TypeOutline outline_of_type() {
  TypeOutline outline;
  outline.methods = {
      MethodOutline{outline_of_whole<typename B::Message>(), outline_of_reply<T, B>()}...};
  if constexpr (HasSave<T>) {
    outline.state = outline_of_whole<decltype(value_to_load<T>())>();
  } else if constexpr (DeclaresState<T>) {
    outline.state = outline_of_whole<decltype(T::state)>();
    outline.state_is_member = true;
  }
  if constexpr (HasStoredEvent<T>) {
    outline.event = outline_of_whole<typename T::StoredEvent>();
    outline.further_events = &outlines_of_overloads<T>();
  }
  if constexpr (HasView<T>) {
    outline.view =
        outline_of_whole<std::remove_cvref_t<decltype(std::declval<const T&>().view())>>();
  }
  return outline;
}

}  // namespace shardbus::detail
