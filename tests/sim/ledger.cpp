#include "sim/ledger.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <stdexcept>

#include "base/model/text.hpp"
#include "wire/lifecycle_codec.hpp"

namespace shardbus::sim {
namespace {

// Deadlines are kept in steps of 8 ms and looked at every 5 ms.
constexpr Duration kLateAtMost = std::chrono::milliseconds(25);
constexpr std::array kSenders{"", "'s handlers", "'s entities"};

}  // namespace

bool is_full(Errc code) {
  return code == Errc::overloaded || code == Errc::mailbox_full;
}

std::string Ticket::bytes() const {
  const std::uint64_t words[] = {caller.value, static_cast<std::uint64_t>(sender), entity, number,
                                 nonce};
  std::string out(sizeof words, '\0');
  std::memcpy(out.data(), words, sizeof words);
  return out;
}

std::optional<Ticket> Ticket::parse(std::string_view bytes) {
  std::uint64_t words[5] = {};
  if (bytes.size() != sizeof words) return std::nullopt;
  std::memcpy(words, bytes.data(), sizeof words);
  return Ticket{NodeKey{words[0]}, static_cast<Sender>(words[1]),
                static_cast<std::uint32_t>(words[2]), static_cast<std::uint32_t>(words[3]),
                words[4]};
}

Ticket Ticket::of(std::string_view bytes) {
  const std::optional<Ticket> ticket = parse(bytes);
  if (!ticket) throw std::invalid_argument("not a ticket");
  return *ticket;
}

std::vector<Ticket> tickets_in(std::string_view frame) {
  std::vector<Ticket> tickets;
  const auto add = [&](std::string_view payload) {
    if (const auto ticket = Ticket::parse(payload)) tickets.push_back(*ticket);
  };
  wire::Envelope envelope;
  while (!frame.empty() && wire::next_envelope(frame, envelope) == Errc::ok) {
    if (envelope.kind == wire::Kind::tell || envelope.kind == wire::Kind::ask)
      add(envelope.message.payload);
    wire::Invoke invoke;
    if (envelope.kind != wire::Kind::invoke || wire::decode(envelope, invoke) != Errc::ok) continue;
    for (const wire::Call& call : invoke.calls) add(call.payload);
  }
  return tickets;
}

std::string Ledger::text(const Ticket& ticket) const {
  return "message " + std::to_string(ticket.number) + " of " + to_text(ticket.caller) +
         kSenders.at(static_cast<std::size_t>(ticket.sender)) + " to " +
         config_.entities.at(ticket.entity);
}

std::string Ledger::text(const OpenAsk& ask) const {
  return text(Ticket{ask.caller, ask.sender, ask.entity, ask.number, 0});
}

// --- callers ---

Ticket Ledger::issue(Ticket ticket, Fate fate) {
  ++sent_;
  Flow& flow = flows_[{ticket.caller, ticket.sender, ticket.entity}];
  fate.nonce = ticket.nonce;
  flow.fates.push_back(fate);
  ticket.number = static_cast<std::uint32_t>(flow.fates.size());
  if (config_.trace) {
    config_.trace(ticket.caller, (fate.ask ? "asks " : "tells ") + text(ticket));
  }
  return ticket;
}

Ticket Ledger::told(const Ticket& ticket) {
  return issue(ticket, {});
}

Ticket Ledger::asked(const Ticket& ticket, Time deadline, bool must) {
  Fate fate;
  fate.ask = true;
  fate.must = must;
  fate.deadline = deadline;
  const Ticket made = issue(ticket, fate);
  open_.insert({made.caller, deadline, made.sender, made.entity, made.number});
  return made;
}

Ledger::Fate* Ledger::find(const Ticket& ticket) {
  const auto flow = flows_.find({ticket.caller, ticket.sender, ticket.entity});
  if (flow == flows_.end() || ticket.number == 0) return nullptr;
  if (ticket.number > flow->second.fates.size()) return nullptr;
  return &flow->second.fates[ticket.number - 1];
}

void Ledger::refused(const Ticket& ticket, Errc code) {
  Fate& fate = *find(ticket);
  fate.over = true;
  fate.code = code;
  if (is_full(code)) count("tells_refused");
  if (config_.trace) config_.trace(ticket.caller, "refused " + text(ticket));
  if (fate.handled) fail(text(ticket) + " was refused, but handled");
  if (config_.lossless && !is_full(code)) {
    fail(text(ticket) + " was refused without a fault: " + std::string(error_info(code).name));
  }
}

void Ledger::ended(Time now, const Ticket& ticket, const ReplyView& reply) {
  if (gone_.contains(ticket.caller)) return;
  Fate& fate = *find(ticket);
  const ErrorInfo& info = error_info(reply.error);
  const std::string name(reply.ok() ? "ok" : info.name);
  if (config_.trace) config_.trace(ticket.caller, "ended " + text(ticket) + " " + name);
  if (fate.over) {
    return fail(text(ticket) + " ended twice: " + std::string(error_info(fate.code).name) +
                ", then " + name);
  }
  fate.over = true;
  fate.code = reply.error;
  const OpenAsk ask{ticket.caller, fate.deadline, ticket.sender, ticket.entity, ticket.number};
  open_.erase(ask);
  if (reply.ok()) {
    ++answered_;
    const std::optional<Ticket> echo = Ticket::parse(reply.payload);
    if (!echo || echo->nonce != ticket.nonce) fail(text(ticket) + " got the answer to another ask");
    if (!fate.handled) fail(text(ticket) + " was answered, but not handled");
  } else if (!info.may_have_happened && fate.handled) {
    fail(text(ticket) + " ended in " + name + ", which says not delivered, but was handled");
  } else if (reply.error == Errc::call_cycle) {
    count("call_cycles");
    if (!config_.cycles) fail(text(ticket) + " is in no cycle: " + std::string(reply.text));
  } else if ((fate.must || config_.lossless) && !is_full(reply.error)) {
    fail(text(ticket) + " ended in " + name + " without a fault: " + std::string(reply.text));
  }
  check_time(now, ask);
}

const Ledger::OpenAsk* Ledger::first_open(NodeKey caller) const {
  const auto next = open_.lower_bound(OpenAsk{caller});
  return next == open_.end() || next->caller != caller ? nullptr : &*next;
}

void Ledger::gone(NodeKey caller) {
  gone_.insert(caller);
  while (const OpenAsk* ask = first_open(caller)) open_.erase(OpenAsk(*ask));
}

void Ledger::closed(NodeKey caller) {
  if (const OpenAsk* ask = first_open(caller)) {
    fail(text(*ask) + " never ended: its node stopped in good order");
  }
  gone(caller);
}

void Ledger::check_due(Time now, NodeKey caller) {
  if (const OpenAsk* ask = first_open(caller)) check_time(now, *ask);
}

void Ledger::check_time(Time now, const OpenAsk& ask) {
  if (now <= ask.deadline + kLateAtMost) return;  // most of them
  if (now <= std::max(ask.deadline, awake_[ask.caller]) + kLateAtMost) return;
  fail(text(ask) + " did not end until " + to_text(now - ask.deadline) + " after its deadline");
}

// --- entities ---

void Ledger::handled(NodeKey at, Generation generation, const Ticket& ticket, std::uint64_t count) {
  ++handled_;
  Fate* const fate = find(ticket);
  if (config_.trace) config_.trace(at, "handles " + text(ticket));
  if (fate == nullptr || fate->nonce != ticket.nonce) {
    return fail(to_text(at) + " handled something that nobody sent");
  }
  if (std::exchange(fate->handled, true)) {
    return fail(text(ticket) + " was handled twice, at last by " + to_text(at));
  }
  const bool void_now = gone_.contains(ticket.caller);
  if (fate->over && !fate->ask && !void_now) {
    return fail(text(ticket) + " was refused, but handled by " + to_text(at));
  }
  if (fate->over && !void_now && !error_info(fate->code).may_have_happened) {
    return fail(text(ticket) + " ended in " + std::string(error_info(fate->code).name) +
                ", which says not delivered, but is handled by " + to_text(at));
  }
  if (fate->cut_off) return;
  check_order(at, generation, ticket, flows_[{ticket.caller, ticket.sender, ticket.entity}]);
  check_right(at, generation, ticket);
  check_state(ticket.entity, count);
}

void Ledger::check_state(std::uint32_t entity, std::uint64_t count) {
  const std::uint64_t expected = ++entities_[entity].handled;
  if (count == expected || !keeps_state()) return;
  fail(entity, "remembers " + std::to_string(count) + " messages of " + std::to_string(expected) +
                   ", although no host failed");
}

void Ledger::handled_by_worker(NodeKey at, bool connected, const Ticket& ticket,
                               std::uint64_t count) {
  Fate& fate = *find(ticket);
  fate.cut_off = !connected && !keeps_state();
  handled(at, fate.generation, ticket, count);
}

void Ledger::forget_rights() {
  for (auto& [entity, record] : entities_) record.right = {};
  for (auto& [name, flow] : flows_) flow.last_right = {};
}

void Ledger::check_order(NodeKey at, Generation generation, const Ticket& ticket, Flow& flow) {
  const bool late = ticket.number < flow.last;
  // Where both sides of a split go on and are one cluster again, there is an order only under one
  // coordinator. The generations do not always show that there were two, because a new side keeps
  // those of the shards that it has.
  const bool same_reign =
      generation.term == flow.last_right.term && generation.claimant == flow.last_right.claimant;
  const bool other_copy = flow.last_rivalled != kNoNode && flow.last_rivalled != at;
  const bool other_side = config_.two_sides && (!same_reign || other_copy);
  const bool cut_off = config_.overlap_allowed && (other_side || generation < flow.last_right);
  if (late && !cut_off && !flow.fates[ticket.number - 1].unordered) {
    fail(text(ticket) + " was handled after message " + std::to_string(flow.last) + ", by " +
         to_text(at) + " " + to_text(generation) + " after " + to_text(flow.last_right));
  }
  if (late) return;
  flow.last = ticket.number;
  flow.last_right = generation;
  flow.last_rivalled = config_.two_sides && config_.has_rival(at) ? at : kNoNode;
}

void Ledger::check_right(NodeKey at, Generation generation, const Ticket& ticket) {
  EntityRecord& record = entities_[ticket.entity];
  if (generation < record.right && !config_.overlap_allowed) {
    fail(text(ticket) + " was handled by " + to_text(at) + " " + to_text(generation) + ", but " +
         to_text(record.at) + " runs the entity under " + to_text(record.right));
  }
  if (generation == record.right && at != record.at) {
    fail(config_.entities.at(ticket.entity) + " runs at " + to_text(at) + " and at " +
         to_text(record.at) + " under one right, " + to_text(generation));
  }
  if (generation < record.right) return;
  record.right = generation;
  record.at = at;
}

std::string Ledger::unfinished() const {
  if (!open_.empty()) return text(*open_.begin()) + " is still open";
  if (!config_.lossless) return {};
  for (const auto& [name, flow] : flows_) {
    for (std::uint32_t i = 0; i < flow.fates.size(); ++i) {
      const Fate& fate = flow.fates[i];
      const bool refused = fate.code == Errc::call_cycle || is_full(fate.code);
      if (fate.handled || refused) continue;
      const Ticket lost{name.caller, name.sender, name.entity, i + 1, 0};
      return text(lost) + " was accepted, but never handled";
    }
  }
  return {};
}

}  // namespace shardbus::sim
