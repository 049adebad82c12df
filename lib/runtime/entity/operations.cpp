#include "runtime/entity/operations.hpp"

#include "core/delivery/refusals.hpp"
#include "runtime/entity/fingerprint.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

namespace {

core::OperationKey operation_key(const EntityShard& shard, const wire::Message& message) {
  const std::string_view id = wire::parse_headers(message.headers).operation.value_or("");
  return {shard.id.value, std::string(message.id), std::string(id)};
}

}  // namespace

std::string conflict_text(std::string_view operation) {
  return "operation \"" + std::string(operation) +
         "\" was used with another method, payload or kind of call; give each operation its own id";
}

Operations::OfType& Operations::of(const EntityShard& shard) {
  OfType& type = types_[shard.kind.info->index];
  type.finished.set_limits(shard.kind.options().operation_window, context_.config.buffered_bytes);
  return type;
}

bool Operations::is_repeat(const EntityShard& shard, const Letter& letter) {
  const core::OperationKey key = operation_key(shard, letter.message());
  const OfType& type = of(shard);
  return type.pending.contains(key) || type.finished.find(key) != nullptr;
}

bool Operations::begin(const EntityShard& shard, Letter& letter) {
  OfType& type = of(shard);
  core::OperationKey key = operation_key(shard, letter.message());
  const Caller caller{letter.reply_address(context_.self()), letter.kept.deadline()};
  const auto* const finished = type.finished.find(key);
  const auto running = type.pending.find(key);
  if (finished != nullptr || running != type.pending.end()) {
    const auto first = finished != nullptr ? finished->fingerprint : running->second->fingerprint;
    if (!has_fingerprint(letter.message(), first)) {
      const std::string text = conflict_text(std::get<2>(key));
      asks_.answer(caller.address, {Errc::operation_conflict, text, {}});
      return false;
    }
    context_.count(Count::operations_repeated);
    if (finished == nullptr) {
      join(*running->second, caller);
    } else if (letter.traits.outbox && finished->code != Errc::ok &&
               error_info(finished->code).retry != Retry::no) {
      // This answer never changes, so the sender's later messages must not wait for another.
      asks_.answer(caller.address,
                   {Errc::handler_failed, "the handler started, but its outcome is unknown", {}});
    } else {
      const std::string reply = finished->reply;  // a callback may evict the entry
      asks_.answer(caller.address, finished->code == Errc::ok
                                       ? ReplyView{Errc::ok, {}, reply}
                                       : ReplyView{finished->code, reply, {}});
    }
    return false;
  }
  const std::uint64_t fingerprint = fingerprint_of(letter.message(), context_.fingerprints);
  if (!caller.address.valid()) {
    type.finished.record(std::move(key), {fingerprint, context_.now, Errc::ok, {}});
    return true;
  }
  auto pending = std::make_shared<Pending>(Pending{key, fingerprint, 0, false, {caller}});
  AskOrigin origin;
  origin.admin = true;  // the caller's own ask is the one that is counted
  origin.callback = [this, &type, pending](const ReplyView& reply) {
    finish(type, *pending, reply);
  };
  const Time from = caller.deadline == kNever ? context_.now : caller.deadline;
  pending->slot = asks_.open_relay(std::move(origin), context_.self(), from + kReplyWait);
  if (pending->slot == 0) {
    asks_.answer(caller.address, {Errc::overloaded, core::kAsksFull, {}});
    return false;
  }
  letter.progress.operation_slot = pending->slot;
  type.pending.emplace(std::move(key), std::move(pending));
  return true;
}

void Operations::join(Pending& pending, const Caller& caller) {
  std::vector<Caller>& callers = pending.callers;
  const auto gone = [this](const Caller& one) { return one.deadline <= context_.now; };
  callers.erase(std::remove_if(callers.begin() + 1, callers.end(), gone), callers.end());
  if (callers.size() < kCallersMax) return callers.push_back(caller);
  asks_.answer(caller.address,
               {Errc::unknown_outcome, "the operation is still running; retry later", {}});
}

void Operations::finish(OfType& type, Pending& pending, const ReplyView& reply) {
  if (!pending.moved) {
    type.pending.erase(pending.key);
    if (reply.ok() || error_info(reply.error).may_have_happened) {
      type.finished.record(std::move(pending.key),
                           {pending.fingerprint, context_.now, reply.error,
                            std::string(reply.ok() ? reply.payload : reply.text)});
    }
  }
  for (const Caller& caller : pending.callers) asks_.answer(caller.address, reply);
}

Operations::Caller Operations::abort(const EntityShard& shard, const wire::Message& message) {
  OfType& type = of(shard);
  const core::OperationKey key = operation_key(shard, message);
  type.finished.forget(key);
  const auto taken = type.pending.extract(key);
  if (taken.empty()) return {};
  Pending& pending = *taken.mapped();
  asks_.close_relay(pending.slot);
  for (std::size_t i = 1; i < pending.callers.size(); ++i) {
    asks_.answer(pending.callers[i].address,
                 {Errc::unknown_outcome, "the first attempt has not run yet; retry", {}});
  }
  return pending.callers.front();
}

void Operations::on_handled(const EntityShard& shard, const Letter& letter) {
  // A rejection from another thread or a worker may still be on its way.
  constexpr Duration kGrace = std::chrono::milliseconds(50);
  const ReplyAddress port = letter.reply_address(context_.self());
  if (!of(shard).pending.contains(operation_key(shard, letter.message()))) return;
  AskOrigin timer;
  timer.admin = true;
  timer.callback = [this, port](const ReplyView& ended) {
    if (ended.error == Errc::timeout && asks_.slots().find(port.slot) != nullptr)
      asks_.answer(port, {Errc::no_reply, {}, {}});
  };
  (void)asks_.open_relay(std::move(timer), context_.self(), context_.now + kGrace);
}

void Operations::on_abandoned(const EntityShard& shard, const Letter& letter,
                              std::string_view why) {
  const Caller caller = abort(shard, letter.message());
  if (caller.address.valid()) asks_.answer(caller.address, {Errc::unknown_outcome, why, {}});
}

std::vector<SavedOperation> Operations::take(const EntityShard& shard) {
  OfType& type = of(shard);
  std::vector<SavedOperation> taken = type.finished.take_shard(shard.id, context_.now);
  auto at = type.pending.lower_bound({shard.id.value, "", ""});
  while (at != type.pending.end() && std::get<0>(at->first) == shard.id.value) {
    at->second->moved = true;
    taken.push_back({std::get<1>(at->first), std::get<2>(at->first), at->second->fingerprint,
                     Duration{}, Errc::reply_evicted, "the shard moved before the reply was sent"});
    at = type.pending.erase(at);
  }
  return taken;
}

void Operations::restore(const EntityShard& shard, std::vector<SavedOperation> operations) {
  OfType& type = of(shard);
  for (SavedOperation& saved : operations) {
    type.finished.record(
        {shard.id.value, std::move(saved.entity), std::move(saved.id)},
        {saved.fingerprint, context_.now - saved.age, saved.code, std::move(saved.reply)});
  }
}

std::size_t Operations::size() const {
  std::size_t total = 0;
  for (const auto& [index, type] : types_) total += type.finished.size();
  return total;
}

}  // namespace shardbus::runtime
