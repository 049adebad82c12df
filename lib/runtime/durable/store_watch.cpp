#include "runtime/durable/store_watch.hpp"

namespace shardbus::runtime {

void StoreWatch::look() {
  constexpr Duration kLookInterval = milliseconds(200);
  next_look_ = context_.now + kLookInterval;
  news_ = catalog_.news();
  if (next_survey_ <= context_.now) {
    next_survey_ = context_.now + link_.patience();
    databases_.clear();
  }
  bool changed = false;
  for (std::uint32_t index = 0; index < catalog_.size(); ++index) {
    TypeInfo& type = catalog_.at(index);
    const HostedType* const others = catalog_.known(type.name);
    if (!type.hosted() || type.placement.persistence == Persistence::none || others == nullptr)
      continue;
    StoreContact contact = contact_of(type, *others);
    changed = changed || contact != type.contact;
    type.contact = std::move(contact);
  }
  if (changed) catalog_.announce();
}

const StoreWatch::Databases& StoreWatch::databases_of(const TypeInfo& type) {
  Databases& used = databases_[type.index];
  if (!used.empty()) return used;
  const DatabaseSet* const all = link_.databases();
  if (all == nullptr || !all->lists(type.name)) return used = {0};
  for (std::uint32_t shard = 0; shard < type.shard_count; ++shard)
    used.insert(all->home(type.name, shard));
  return used;
}

StoreContact StoreWatch::contact_of(const TypeInfo& type, const HostedType& others) {
  const Duration notice = link_.renewal_interval() + link_.patience();
  StoreContact contact{StoreContact::State::reached,
                       static_cast<std::uint32_t>(notice / milliseconds(1))};
  for (const std::uint32_t database : databases_of(type)) {
    const std::shared_ptr<Store> store = link_.database(database);
    store::Timeline own = store->timeline();
    // The commit changes with each renewal, and only matters while a server may be coming back.
    if (store->health().available) own.writer = own.commit = 0;
    if (own.number != 0) contact.add({own.database, own.number, own.writer, own.commit});
    for (const auto& [theirs, number, writer, commit] : others.contact.timelines) {
      if (theirs == own.database) store->require_timeline({theirs, number, writer, commit});
    }
    if (link_.silent_at(database) <= context_.now) contact.state = StoreContact::State::silent;
    if (!leases_.holds_any(database) && !others.hosts_elsewhere.empty()) probe(database);
  }
  return contact;
}

void StoreWatch::probe(std::uint32_t database) {
  if (next_probe_[database] > context_.now) return;
  next_probe_[database] = kNever;
  link_.renew(database, {}, [this, database, sent = context_.now](const auto& result) {
    next_probe_[database] = sent + (result ? link_.renewal_interval() : StoreLink::kRetryDelay);
  });
}

}  // namespace shardbus::runtime
