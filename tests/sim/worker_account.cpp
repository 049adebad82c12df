#include "sim/worker_account.hpp"

#include "wire/cursor.hpp"
#include "wire/writer.hpp"

namespace shardbus::sim {
namespace {

std::string packed_changes(const Changes& changes, std::uint32_t version) {
  std::string out;
  wire::Writer to(out);
  to.array(7);
  to.uint(version);
  changes.state ? to.bin(**changes.state) : to.nil();
  to.array(changes.events.size());
  for (const std::string& event : changes.events) to.bin(event);
  to.boolean(false);  // erase
  to.array(changes.tells.size());
  for (const store::OutboxMessage& tell : changes.tells) {
    to.array(5);
    to.str(tell.type);
    to.bin(tell.id);
    to.str(tell.method);
    to.nil();
    to.bin(tell.payload);
  }
  to.array(changes.reminders.size());
  for (const auto& [kind, timer] : changes.reminders) {
    to.array(6);
    to.uint(static_cast<std::uint64_t>(kind));
    to.str(timer.name);
    to.uint(static_cast<std::uint64_t>(timer.delay / milliseconds(1)));
    to.uint(static_cast<std::uint64_t>(timer.period / milliseconds(1)));
    to.str(timer.method);
    to.bin(timer.payload);
  }
  to.array(0);  // replies
  return out;
}

}  // namespace

WorkerAccount::WorkerAccount(Branch& branch, std::string_view id, std::string_view stored,
                             std::uint32_t version)
    : branch_(branch),
      options_(branch.type_of(Books::account_of(id)).options),
      account_(branch, id),
      version_(version) {
  wire::Cursor in(stored);
  in.array();
  revision_ = in.uint();
  state_revision_ = in.uint();
  std::uint64_t newest = in.uint();
  if (!in.take_nil()) load(id, in.bytes(kChangeBytesMax));
  for (std::uint32_t left = in.array(); left > 0; --left) {
    in.array();
    newest = std::max(newest, in.uint());
    account_.apply(in.bytes(kChangeBytesMax));
  }
  if (!in.ok()) branch.ledger.fail(std::string(id) + " is activated with malformed data");
  if (newest > version) branch.ledger.fail(std::string(id) + " is given to too old a worker");
  if (branch.releases && version == 1)
    branch.releases->served_types.insert(branch.type_of(Books::account_of(id)).name);
  if (revision_ > 0 && newest < version) branch.ledger.count("upgraded_accounts");
  reported_ = account_.state();
}

void WorkerAccount::load(std::string_view id, std::string_view stored) {
  const ReleasedState state = read_state(stored);
  account_.load(std::string(pack(state.value)));
  if (!branch_.releases) return;
  const std::string fault = branch_.releases->fault_in(state, version_, branch_.books);
  if (!fault.empty()) branch_.ledger.fail(std::string(id) + " " + fault);
  if (state.mark && state.mark != state.value.first) branch_.ledger.count("carried_fields");
}

std::optional<std::string> WorkerAccount::take_changes() {
  if (!changed()) return std::nullopt;  // every tell and reminder comes with a posting
  reported_ = account_.state();
  const bool by_state = options_.persistence == Persistence::state;
  if (by_state) ++revision_;
  const std::uint64_t every = by_state ? 1 : options_.durability.snapshot_every;
  if (every != 0 && revision_ - state_revision_ >= every) {
    state_revision_ = revision_;
    const auto mark = version_ > 1 ? std::optional(reported_.first) : std::nullopt;
    changes_.state = std::make_shared<const std::string>(
        branch_.releases ? packed_state({reported_, mark}) : std::string(pack(reported_)));
  }
  if (branch_.releases && version_ > 1) branch_.releases->on_posted(reported_.first);
  return packed_changes(std::exchange(changes_, {}), branch_.releases ? 1 : version_);
}

void WorkerAccount::emit(PostingValue event) {
  account_.apply(changes_.events.emplace_back(pack(event)));
  ++revision_;
}

void WorkerAccount::tell(std::size_t account, std::string_view method, PostingValue value) {
  if (version_ > 1 && method == "credit") method = kNewCredit;
  changes_.tells.push_back(
      owned_message({branch_.type_of(account).name, Books::id_of(account), method, pack(value)}));
}

void WorkerAccount::set_reminder(const BankRequest& request, PostingValue value) {
  const Duration period = request.periodic ? request.delay : milliseconds(0);
  changes_.reminders.push_back(
      {Effect::Kind::set_timer,
       {request.reminder, request.delay, period, "ring", std::string(pack(value))}});
}

void WorkerAccount::cancel_reminder(const std::string& name) {
  changes_.reminders.push_back({Effect::Kind::cancel_timer, {name}});
}

}  // namespace shardbus::sim
