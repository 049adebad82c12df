#include "sim/shard_worker.hpp"

#include "base/hash.hpp"

namespace shardbus::sim {
namespace {

wire::Hello shard_hello(const HostedType& type) {
  wire::Hello hello;
  hello.minor = 0;
  hello.types = {type};
  return hello;
}

}  // namespace

ShardWorker::ShardWorker(PeerContext context, const HostedType& type)
    : type_(type), session_(std::move(context), shard_hello(type), *this) {}

ShardWorker::Slot& ShardWorker::slot(std::string_view id) {
  Slot& entity = entities_[std::string(id)];
  entity.shard = shard_of(id, type_.shard_count);
  if (entity.counter == nullptr) entity.counter = session_.make_counter(id);
  return entity;
}

void ShardWorker::on_envelope(const wire::Envelope& envelope) {
  if (envelope.kind == wire::Kind::tell || envelope.kind == wire::Kind::ask) {
    slot(envelope.message.id).mailbox.emplace_back(envelope.raw);
  } else if (envelope.kind == wire::Kind::restore) {
    const wire::EntityState saved = session_.decoded<wire::Restore>(envelope).entity;
    slot(saved.id).counter->load(saved.state);
  } else if (envelope.kind == wire::Kind::release) {
    release(session_.decoded<wire::Release>(envelope).shard.shard);
  }
}

void ShardWorker::start_handlers() {
  if (!session_.leased()) return;
  for (auto& [id, entity] : entities_) {
    // After a forced stop the node may send again, although this release is still open.
    if (releasing_.contains(entity.shard)) continue;
    if (!entity.running && !entity.mailbox.empty()) start(entity);
  }
}

void ShardWorker::start(Slot& entity) {
  std::string raw = std::move(entity.mailbox.front());
  entity.mailbox.pop_front();
  entity.running = true;
  const PeerContext& context = session_.context();
  context.ledger.count("worker_1_0_messages");
  const wire::Message call = wire::own_envelope(raw).message;
  const std::string reply = entity.counter->handle(call.method, call.payload).reply;
  session_.after(context.workload.handler_length(), [this, &entity, reply, raw = std::move(raw)] {
    const wire::Message message = wire::own_envelope(raw).message;
    if (message.kind == wire::Kind::ask) {
      session_.send(wire::Reply{message.correlation, 0, {}, reply});
    }
    session_.consumed();
    entity.running = false;
    if (releasing_.contains(entity.shard)) release(entity.shard);
    start_handlers();
  });
}

// Returns all that can be returned now. Running entities follow in later parts.
void ShardWorker::release(ShardId shard) {
  wire::Released part;
  part.shard = {type_.name, shard};
  for (auto& [id, entity] : entities_) {
    if (entity.shard != shard) continue;
    for (std::string& raw : std::exchange(entity.mailbox, {})) {
      part.unbegun.push_back(std::move(raw));
      session_.consumed();
    }
    part.more = part.more || entity.running;
    if (!entity.running) part.states.push_back({id, entity.counter->save()});
  }
  for (const wire::EntityState& saved : part.states) entities_.erase(saved.id);
  releasing_.erase(shard);
  if (part.more) releasing_.insert(shard);
  session_.send(part);
}

void ShardWorker::on_session_end() {
  entities_.clear();
  releasing_.clear();
}

}  // namespace shardbus::sim
