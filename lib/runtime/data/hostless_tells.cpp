#include "runtime/data/hostless_tells.hpp"

#include "runtime/data/data_parts.hpp"
#include "runtime/durable/undelivered_tells.hpp"

namespace shardbus::runtime {
namespace {

Status no_host_at_stop(const DataContext& context, std::string_view type) {
  return {Errc::no_such_type, "node '" + context.config.self.name + "' stopped while no host of " +
                                  std::string(type) +
                                  " could take it; start one, and redeliver it"};
}

}  // namespace

HostlessTells::HostlessTells(DataParts& parts) : parts_(parts) {}
HostlessTells::~HostlessTells() = default;

void HostlessTells::step(Time deadline) {
  if (parts_.context.config.store.custom == nullptr) return;
  if (letters_ == nullptr) begin();
  const Time now = parts_.context.now;
  // The last quarter of the time is for the commits, unless a worker is still trying to attach.
  if (deadline != kNever) waits_until_ = std::min(waits_until_, deadline - (deadline - now) / 4);
  const bool expects_worker = parts_.remote.last_workers().may_return();
  if (now >= (expects_worker ? parts_.entities.deadlines.patient_until() : waits_until_)) {
    give_up();
  } else if (parts_.standing.all_leave && !is_full()) {
    // No shard gets an owner now, and a full buffer would keep its senders from closing.
    take_from_buffers(
        [this](std::string_view type) { return parts_.catalog.known(type) == nullptr; });
  }
  letters_->step();
}

void HostlessTells::succeed(const HostlessTells& former) {
  if (former.letters_ == nullptr) return;
  begin();
  letters_->succeed(*former.letters_);
}

void HostlessTells::abandon() {
  parts_.held.keep_durable_tells({});
  for (std::uint64_t left = unstored(); left > 0; --left)
    parts_.context.drop_tell(Errc::stopped, "its dead letter was not committed");
}

void HostlessTells::begin() {
  letters_ =
      std::make_unique<UndeliveredTells>(parts_.context, parts_.entities.table.completions());
  parts_.held.keep_durable_tells([this](const wire::Message& tell) {
    const bool is_internal =
        tell.method.starts_with('$') && tell.method != InterruptedTells::kMethod;
    return !is_internal && letters_->add(owned_message({tell.type, tell.id, tell.method,
                                                        tell.payload, tell.headers}),
                                         no_host_at_stop(parts_.context, tell.type));
  });
}

void HostlessTells::give_up() {
  if (letters_ == nullptr || is_full()) return;
  take_from_mailboxes();  // those are older than any in a buffer
  take_from_buffers([this](std::string_view name) {
    const TypeInfo* const type = parts_.catalog.find(name);
    return (type == nullptr || !type->hosted()) && !parts_.catalog.hosted_elsewhere(name);
  });
}

// What a former owner keeps is older than what waits for a route.
void HostlessTells::take_from_buffers(const std::function<bool(std::string_view)>& of_type) {
  const bool no_owner_follows = parts_.standing.handed_over && !parts_.standing.gets_owners();
  for (Type& type : parts_.shards.types()) {
    if (parts_.regions.unowned().kept() == 0) break;
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      if (!type.shards[i].region.keeps() || !(no_owner_follows || of_type(type.name))) continue;
      core::Region::Outputs outputs;
      type.shards[i].region.give_up_kept(outputs);
      parts_.regions.carry_out(type, ShardId{i}, outputs);
    }
  }
  parts_.held.give_up_durable_tells(of_type);
}

void HostlessTells::take_from_mailboxes() {
  for (const std::unique_ptr<Work>& work : parts_.entities.table.works()) {
    if (work->cell == nullptr || work->mailbox.empty() || !work->lacks_host()) continue;
    const std::string& type = work->shard->kind.info->name;
    if (!parts_.standing.handed_over && parts_.catalog.hosted_elsewhere(type)) continue;
    const Status why = no_host_at_stop(parts_.context, type);
    Letters taken = work->mailbox.take_if([&](const Letter& letter) {
      return letter.is_durable_tell() && letters_->add(letter.copy(), why);
    });
    if (!taken.empty()) parts_.entities.table.schedule(*work);
    while (!taken.empty()) parts_.entities.table.recycle(taken.pop());
  }
}

bool HostlessTells::is_full() const {
  const DataConfig& config = parts_.context.config;
  return letters_ != nullptr && !letters_->failing() &&
         letters_->waiting().reaches({config.buffered_messages, config.buffered_bytes});
}

std::uint64_t HostlessTells::stored() const {
  return letters_ == nullptr ? 0 : letters_->stored();
}

std::uint64_t HostlessTells::unstored() const {
  return letters_ == nullptr ? 0 : letters_->waiting().messages;
}

}  // namespace shardbus::runtime
