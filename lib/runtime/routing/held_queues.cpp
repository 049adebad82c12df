#include "runtime/routing/held_queues.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/raised.hpp"
#include "runtime/entity/entity_table.hpp"
#include "shardbus/store.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {

Errc HeldQueues::hold(HeldMessages& queue, const wire::Message& message, std::uint64_t slot,
                      Time deadline, Errc ends_in) {
  const DataConfig& config = context_.config;
  Duration wait = config.held_wait;
  if (message.type == wire::kEnqueue) ends_in = Errc::expired;  // it is hosted on demand
  if (ends_in == Errc::no_such_type) {
    if (!context_.joining) wait = config.unknown_type_wait;
    // So that whoever asks hears why before its own deadline, which says nothing.
    if (deadline != kNever) wait = std::min(wait, (deadline - context_.now) * 3 / 4);
  }
  HeldMessage held{{}, slot, deadline, std::min(deadline, context_.now + wait), ends_in};
  wire::encode(held.envelope, message);
  return hold_bytes(queue, std::move(held));
}

Errc HeldQueues::hold_bytes(HeldMessages& queue, HeldMessage held) {
  if (!take_room(held)) return Errc::overloaded;
  queue.push_back(std::move(held));
  return Errc::ok;
}

Errc HeldQueues::wait_for_type(const wire::Message& message, std::uint64_t slot, Time deadline,
                               std::uint64_t client) {
  HeldMessages& queue = unknown_[std::string(message.type)];
  const Errc outcome = hold(queue, message, slot, deadline, Errc::no_such_type);
  if (outcome == Errc::ok) queue.back().client = client;
  return outcome;
}

bool HeldQueues::take_room(const HeldMessage& held) {
  const DataConfig& config = context_.config;
  const bool full = held_total_ >= config.buffered_messages ||
                    held_bytes_ + held.envelope.size() > config.buffered_bytes;
  if (full && (!context_.accepted || amount().reaches(context_.tell_limit()))) return false;
  ++held_total_;
  held_bytes_ += held.envelope.size();
  return true;
}

void HeldQueues::took_out(const HeldMessage& held) {
  --held_total_;
  held_bytes_ -= held.envelope.size();
}

// Holds again what a link that is no more did not send, ahead of what has come since.
void HeldQueues::put_back(const std::vector<std::string>& unsent) {
  std::map<Shard*, HeldMessages> ahead;
  std::vector<HeldMessage> refused;
  const Time until = context_.now + context_.config.held_wait;
  context_.rare.hit_if(!unsent.empty(), Mark::unsent_put_back);
  if (!unsent.empty()) ++put_backs_;
  for (const std::string& envelope : unsent) {
    const wire::Message message = wire::own_envelope(envelope).message;
    Type* type = shards_.find_type(message.type);
    if (type == nullptr) continue;  // for the node itself
    HeldMessage held{envelope, 0, kNever, until, Errc::expired};
    if (message.kind == wire::Kind::ask) {
      Asks::Ask* ask = asks_.slots().find(message.correlation.slot);
      if (ask == nullptr) continue;  // ended meanwhile
      ask->target = kNoNode;
      held = {envelope, message.correlation.slot, ask->deadline, std::min(until, ask->deadline),
              Errc::expired};
    }
    const ShardId id = type->info->shard_of(message.id);
    Shard& shard = type->shards[id.value];
    const Raised accepted(context_.accepted, held.slot == 0);
    if (!take_room(held)) {
      held.ends_in = Errc::overloaded;
      refused.push_back(std::move(held));
    } else {
      ahead[&shard].push_back(std::move(held));
      refilled_.emplace(type->index, id.value);
    }
  }
  for (auto& [shard, messages] : ahead) {
    std::move(shard->held.begin(), shard->held.end(), std::back_inserter(messages));
    shard->held = std::move(messages);
  }
  end(refused);
}

// What waited for its type waits for its owner from now on.
void HeldQueues::adopt(Type& type, HeldMessages queue) {
  std::vector<HeldMessage> refused;
  for (HeldMessage& held : queue) {
    const wire::Envelope envelope = wire::own_envelope(held.envelope);
    if (envelope.kind == wire::Kind::fence) {  // of a shard by its number; it is sent again
      took_out(held);
      continue;
    }
    const wire::Message& message = envelope.message;
    const std::optional<ShardId> id = type.info->find_shard(message.id);
    if (!id) {
      took_out(held);
      held.ends_in = Errc::invalid_argument;
      refused.push_back(std::move(held));
      continue;
    }
    Shard& shard = type.shards[id->value];
    shards_.note_client(shard, held.client);
    held.until = std::min(held.deadline, context_.now + context_.config.held_wait);
    if (type.name != wire::kEnqueue) held.ends_in = shards_.ends_in(type, shard);
    shard.held.push_back(std::move(held));
  }
  end(refused);
}

// What is told of an end may come back with a new message at once: first everything is taken out.
void HeldQueues::expire_held() {
  std::vector<HeldMessage> over;
  const auto take = [&](HeldMessages& queue, const std::string& type, bool keeps_tells) {
    if (queue.empty()) return;
    const Duration longer = was_durable(type) ? context_.config.durable_tell_wait : Duration{};
    const bool has_host = shards_.has_host(type);
    std::erase_if(queue, [&](HeldMessage& held) {
      if (keeps_tells && held.slot == 0) held.until = context_.now + context_.config.held_wait;
      const bool ended = held.slot != 0 && asks_.slots().find(held.slot) == nullptr;
      const bool awaits_placement = has_host && held.ends_in == Errc::no_such_type;
      const Duration grace = (held.slot == 0 ? longer : Duration{}) +
                             (awaits_placement ? context_.config.held_wait : Duration{});
      if (!ended && held.until > context_.now - grace) return false;
      if (awaits_placement) held.ends_in = Errc::expired;
      took_out(held);
      over.push_back(std::move(held));
      return true;
    });
  };
  for (auto& [name, queue] : unknown_) take(queue, name, false);
  std::erase_if(unknown_, [](const auto& entry) { return entry.second.empty(); });
  for (Type& type : shards_.types()) {
    for (Shard& shard : type.shards) {
      // A fence waits behind all earlier messages, however long those take.
      take(shard.held, type.name, shard.route.fence_id() != 0);
    }
  }
  end(over);
}

std::size_t HeldQueues::tells(bool with_unknown_types) const {
  return static_cast<std::size_t>(std::ranges::count_if(messages(), [&](const wire::Message& one) {
    return one.kind == wire::Kind::tell &&
           (with_unknown_types || !unknown_.contains(one.type) ||
            context_.durable_types.contains(one.type) || shards_.has_host(one.type));
  }));
}

std::size_t HeldQueues::refuse_unroutable() {
  if (held_total_ == 0) return 0;
  give_up_durable_tells([](std::string_view) { return true; });
  const std::size_t before = tells();
  std::vector<HeldMessage> over;
  const auto take = [&](HeldMessages& queue, std::string_view type) {
    for (HeldMessage& held : std::exchange(queue, {})) {
      took_out(held);
      if (held.ends_in != Errc::no_such_type || shards_.has_host(type))
        held.ends_in = Errc::stopped;
      over.push_back(std::move(held));
    }
  };
  for (auto& [type, queue] : unknown_) take(queue, type);
  for (Type& type : shards_.types()) {
    for (Shard& shard : type.shards) {
      if (shard.route.fence_id() == 0) take(shard.held, type.name);
    }
  }
  const std::size_t refused = before - tells();
  end(over);
  return refused;
}

std::vector<wire::Message> HeldQueues::messages() const {
  std::vector<wire::Message> all;
  if (held_total_ == 0) return all;
  const auto add = [&](const HeldMessages& queue) {
    for (const HeldMessage& held : queue) {
      const wire::Envelope envelope = wire::own_envelope(held.envelope);
      if (envelope.kind != wire::Kind::fence) all.push_back(envelope.message);
    }
  };
  for (const auto& [name, queue] : unknown_) add(queue);
  for (const Type& type : shards_.types()) {
    for (const Shard& shard : type.shards) add(shard.held);
  }
  return all;
}

void HeldQueues::give_up_durable_tells(const std::function<bool(std::string_view)>& of_type) {
  if (held_total_ == 0 || !keeper_) return;
  for (auto& [name, queue] : unknown_) {
    if (of_type(name) && was_durable(name)) pass_to_keeper(queue);
  }
  for (Type& type : shards_.types()) {
    if (!of_type(type.name) || !was_durable(type.name)) continue;
    for (Shard& shard : type.shards) {
      if (shard.route.fence_id() == 0) pass_to_keeper(shard.held);
    }
  }
}

void HeldQueues::pass_to_keeper(HeldMessages& queue) {
  std::erase_if(queue, [this](const HeldMessage& held) {
    const wire::Envelope envelope = wire::own_envelope(held.envelope);
    if (envelope.kind != wire::Kind::tell || !keeper_(envelope.message)) return false;
    took_out(held);
    return true;
  });
}

// Nobody waits for these: what becomes of them is counted and written down.
void HeldQueues::drop_held_tells(Errc code) {
  std::vector<HeldMessage> over;
  const auto take = [&](HeldMessages& queue) {
    for (HeldMessage& held : std::exchange(queue, {})) {
      took_out(held);
      held.ends_in = code;
      if (held.slot == 0) over.push_back(std::move(held));
    }
  };
  for (auto& [type, queue] : unknown_) take(queue);
  for (Type& type : shards_.types()) {
    for (Shard& shard : type.shards) take(shard.held);
  }
  end(over);
}

void HeldQueues::drop_tells_for_unknown_types() {
  for (auto& [type, queue] : unknown_) {
    for (HeldMessage& held : queue) {
      if (held.slot == 0) held.until = Time::min();
    }
  }
  expire_held();
}

bool HeldQueues::was_durable(const std::string& type) {
  DurableTypes& known = context_.durable_types;
  // An added database lists its types only once it has been reached.
  const std::shared_ptr<Store>& store = context_.config.store.custom;
  if (store != nullptr && !known.contains(type) && shards_.find_type(type) == nullptr)
    known.presume(store->describe().types);
  return known.contains(type);
}

void HeldQueues::end(const std::vector<HeldMessage>& over) {
  for (const HeldMessage& held : over) {
    const wire::Envelope envelope = wire::own_envelope(held.envelope);
    const std::string type(envelope.message.type);
    const bool may_be_kept =
        keeper_ && envelope.kind == wire::Kind::tell && held.ends_in != Errc::invalid_argument;
    if (may_be_kept && was_durable(type) && keeper_(envelope.message)) continue;
    const bool unhosted = held.ends_in == Errc::no_such_type &&
                          (shards_.find_type(type) != nullptr || was_durable(type));
    const Status error = unhosted ? no_worker_hosts(type) : Status(held.ends_in, type);
    if (held.slot == 0) {
      if (envelope.kind != wire::Kind::fence)
        context_.drop_tell(TellName::of(envelope.message), error.code(), error.text());
    } else if (auto ask = asks_.slots().close(held.slot)) {
      asks_.fail_unsent(std::move(*ask), error);
    }
  }
}

void HeldQueues::on_new_type(Type& type) {
  if (auto waiting = unknown_.extract(type.name)) adopt(type, std::move(waiting.mapped()));
}

void HeldQueues::redistribute(Type& type, const std::vector<ShardId>& changed) {
  HeldMessages waiting;
  std::set<std::uint64_t> clients;
  for (const ShardId id : changed) {
    Shard& shard = type.shards[id.value];
    waiting.splice(waiting.end(), shard.held);
    ShardTable::Proxied& proxied = shards_.proxied();
    auto one = proxied.lower_bound({&shard, 0});
    for (; one != proxied.end() && one->first.first == &shard; one = proxied.erase(one))
      clients.insert(one->first.second);
  }
  // A client's next fence has to follow its messages, whichever of the shards has them now.
  for (const ShardId id : changed) {
    if (!type.info->uses(id)) continue;
    for (const std::uint64_t client : clients) shards_.note_client(type.shards[id.value], client);
  }
  adopt(type, std::move(waiting));
}

void HeldQueues::reshard(Type& type) {
  HeldMessages waiting;
  std::set<std::uint64_t> clients;  // that sent something of it
  for (Shard& shard : type.shards) {
    std::move(shard.held.begin(), shard.held.end(), std::back_inserter(waiting));
    std::erase_if(shards_.proxied(), [&](const auto& one) {
      if (one.first.first != &shard) return false;
      clients.insert(one.first.second);
      return true;
    });
  }
  shards_.delayed().clear();  // clients repeat their fences
  shards_.fill(type);
  adopt(type, std::move(waiting));
  // Whose messages are where is not known any more: each goes straight to owners only behind all.
  for (Shard& shard : type.shards) {
    if (shard.held.empty()) continue;
    for (const std::uint64_t client : clients) shards_.note_client(shard, client);
  }
}

}  // namespace shardbus::runtime
