// A queued message as Calls sees it.
#pragma once

#include "runtime/entity/turns.hpp"

namespace shardbus::runtime {

inline Calls::Request request_of(Work& work, const Letter& letter) {
  const EntityKind& kind = work.shard->kind;
  const bool durable = kind.durable != nullptr && letter.traits.kind == LetterTraits::Kind::message;
  CallHistory* history = nullptr;
  if (letter.traits.has_operation)
    history = durable ? &kind.durable->history(work) : kind.history.get();
  return {work.shard->key(), letter.message(),     letter.caller(),           history,
          durable,           letter.traits.outbox, &kind.options().redelivery};
}

inline bool is_repeat(Work& work, const Letter& letter) {
  return letter.traits.has_operation && Calls::is_settled(request_of(work, letter));
}

}  // namespace shardbus::runtime
