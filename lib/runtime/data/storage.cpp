#include "runtime/data/storage.hpp"

#include "runtime/data/data_plane.hpp"
#include "runtime/data/gauges.hpp"
#include "runtime/durable/durable_runtime.hpp"
#include "runtime/remember/remember_runtime.hpp"
#include "runtime/subscriptions/subscriptions.hpp"

namespace shardbus::runtime {

Storage::Storage(DataPlane& plane) : entities_(plane.parts().entities) {
  DataParts& parts = plane.parts();
  const auto tell = std::bind_front(&DataPlane::tell, &plane);
  const auto ask = [&plane](const Outgoing& message, milliseconds timeout, ReplyCallback done) {
    const std::uint64_t slot = plane.ask(message, timeout, std::move(done));
    if (Asks::Ask* const open = plane.parts().asks.slots().find(slot))
      open->origin.background = true;
  };
  if (plane.config().store.custom != nullptr) {
    durable_ = std::make_unique<DurableRuntime>(entities_, parts.catalog, parts.links, ask);
    subscriptions_ = Subscriptions::create(*durable_, parts.catalog, parts.links, ask);
    running_ = subscriptions_.get();
    parts.front.held_hellos().set_judge(std::bind_front(&Subscriptions::admit_host, running_));
  }
  if (plane.config().remember.custom != nullptr)
    remember_ = std::make_unique<RememberRuntime>(entities_, parts.node, tell);
  entities_.table.set_storage(durable_.get(), remember_.get());
}

Storage::~Storage() = default;

void Storage::receive() {
  if (durable_) durable_->receive();
  if (remember_) remember_->receive();
}

void Storage::send() {
  if (running_ != nullptr) running_->step();
  if (durable_) durable_->send();
  if (remember_) remember_->send();
}

Time Storage::next_deadline() const {
  return std::min({running_ != nullptr ? running_->next_deadline() : kNever,
                   durable_ ? durable_->next_deadline() : kNever,
                   remember_ ? remember_->next_deadline() : kNever});
}

void Storage::keep_leases(Time now) {
  if (durable_) durable_->leases().keep_alive(now);
}

void Storage::flush(UniqueFunction<void(Status)> done) {
  remember_ ? remember_->flush(std::move(done)) : done(Status());
}

void Storage::refuse_events() {
  if (running_ != nullptr) running_->stop_receiving();
}

void Storage::close() {
  if (running_ != nullptr) running_->stop_sending();
  refuse_events();
  if (durable_) durable_->close();
  if (remember_) remember_->close();
}

bool Storage::settle_outbox() {
  if (running_ != nullptr) running_->stop_sending();
  return !durable_ || durable_->settle_outbox();
}

bool Storage::closed() const {
  return (!durable_ || durable_->closed()) && (!remember_ || remember_->closed());
}

bool Storage::is_restarting() const {
  return remember_ && remember_->is_restarting();
}

void Storage::abandon(std::string_view why) {
  running_ = nullptr;
  if (durable_) durable_->abandon(why);
  if (remember_) remember_->abandon();
}

// These limits stop new work. What is in progress may exceed them, which shows as a reserve.
void Storage::add_counters(std::map<std::string, std::uint64_t>& counters) const {
  const DataConfig& config = entities_.context.config;
  const QueueSize most = entities_.context.tell_limit();
  Gauges gauges{counters};
  if (remember_) gauges.add("remember_queue", remember_->unwritten(), config.remember.queue);
  if (!durable_) return;
  const DurableTable& table = durable_->table();
  Backlog backlog = entities_.table.durable_backlog();
  for (std::uint32_t database = 1; database < table.databases(); ++database) {
    const Backlog& other = entities_.table.durable_backlog(database);
    backlog.messages = std::max(backlog.messages, other.messages);
    backlog.bytes = std::max(backlog.bytes, other.bytes);
  }
  counters["leases"] = durable_->leases().held();
  gauges.add("durable_waiting", backlog.messages, backlog.message_limit, most.messages);
  gauges.add("durable_waiting_bytes", backlog.bytes, backlog.byte_limit, most.bytes);
  gauges.add("uncommitted", table.uncommitted().items, config.buffered_messages,
             Admission::kWithReserve * config.buffered_messages);
  gauges.add("uncommitted_bytes", table.uncommitted().bytes, config.buffered_bytes,
             Admission::kWithReserve * config.buffered_bytes);
  gauges.add("outbox_messages", table.outbox().items, Outbox::kNodeLimit.items);
  gauges.add("outbox_bytes", table.outbox().bytes, Outbox::kNodeLimit.bytes);
  if (std::ranges::none_of(table.shards(), &DurableShard::has_queues)) return;
  // The limits stop new messages. The queues of a failed node come on top.
  const Usage limit = QueueGate::kNodeLimit;
  gauges.add("enqueued_messages", table.enqueued().items, limit.items);
  gauges.add("enqueued_bytes", table.enqueued().bytes, limit.bytes);
}

Time Storage::last_dead_letter() const {
  return durable_ ? durable_->outbox().last_dead_letter() : kNever;
}

std::optional<milliseconds> Storage::oldest_outbox_message() const {
  return durable_ ? durable_->outbox().oldest() : std::nullopt;
}

bool answer_subscription_method(DataPlane& plane, std::string_view method, std::string_view payload,
                                const ReplyAddress& to) {
  if (method != "subscriptions" && method != "parked_sources" && method != "change_subscription" &&
      method != "sync_subscriptions" && method != "backlog" && method != "confirm_subscription")
    return false;
  const std::unique_ptr<Storage>& storage = plane.parts().storage;
  if (storage != nullptr && storage->subscriptions() != nullptr) {
    storage->subscriptions()->on_call(method, payload, to);
  } else {
    plane.answer(to, {Errc::config_mismatch, "this node has no store; ask one that has", {}});
  }
  return true;
}

}  // namespace shardbus::runtime
