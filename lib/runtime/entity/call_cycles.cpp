#include "runtime/entity/call_cycles.hpp"

#include <bit>

#include "runtime/entity/slow_drain.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::string_view kProbeMethod = "$probe";
constexpr std::string_view kAdmitMethod = "$admit";
constexpr std::size_t kProbesMax = 8192;  // a dropped probe is repeated

wire::CallChain chain_of(const wire::Message& message) {
  return wire::parse_chain(wire::parse_headers(message.headers).chain);
}

const Turn* find_turn(const Work& work, std::uint64_t number) {
  const auto found = std::ranges::find(work.turns, number, &Turn::number);
  return found == work.turns.end() ? nullptr : found->get();
}

bool blocks(const Turn& turn, const LetterTraits& traits) {
  if (turn.kind != Turn::Kind::invoke || traits.kind == LetterTraits::Kind::passivate) return true;
  return turn.access != MethodAccess::reentrant && traits.access != MethodAccess::reentrant;
}

wire::ChainLink link_of(const Work& work, std::uint64_t turn) {
  return {work.shard->kind.info->name, std::string(work.cell->id()), turn};
}

// An answer to a probe may follow the shard to another node, where a letter's sequence number would
// name another message.
std::uint64_t number_of(const Letter& ask) {
  const auto& port = ask.message().correlation;
  return port.node.value ^ port.slot;
}

// Probes become rarer as a wait grows, so that a slow handler does not cause a flood.
bool is_probe_due(Time since, Time probed, Time now) {
  const Duration pause = std::max((now - since) / 8, Duration(1));
  const Duration step(std::bit_floor(static_cast<std::uint64_t>(pause.count())));
  return probed <= since || now.time_since_epoch() / step != probed.time_since_epoch() / step;
}

}  // namespace

bool CallCycles::admit(EntityShard& shard, const wire::Message& message, LetterTraits& traits) {
  const Cell* const cell = shard.cells.find(message.id);
  if (cell == nullptr || cell->work == nullptr || cell->work->turns.empty()) return true;
  const wire::CallChain chain = chain_of(message);
  for (auto link = chain.begin(); link != chain.end(); ++link) {
    const Turn* const turn = find_turn(*cell->work, link->turn);
    if (turn == nullptr || !blocks(*turn, traits)) continue;
    if (turn->access == MethodAccess::read_only && traits.access == MethodAccess::read_only) {
      traits.access = MethodAccess::reentrant;  // or a queued writer would close a cycle
      traits.coalesce = false;
      return true;
    }
    asks_.refuse(message.correlation.node, message.correlation.slot, Errc::call_cycle,
                 report({link, chain.end()}));
    return false;
  }
  return true;
}

void CallCycles::examine(Work& work) {
  constexpr Duration kSuspicious = milliseconds(50);
  constexpr Duration kWhileDraining = milliseconds(10);
  constexpr std::size_t kOriginsMax = 8;
  const Time now = context_.now;
  const bool draining = work.shard->draining();
  const Time since =
      draining || work.turns.empty() ? work.shard->draining_since : work.turns.front()->since;
  if (!draining && (work.turns.empty() || now - since < kSuspicious)) return;
  if (draining) table_.sweep_by(now + kWhileDraining);
  if (!draining && !is_probe_due(since, work.hints.probed, now)) return;
  const Time probed = std::exchange(work.hints.probed, now);
  const auto begin = [&](const Letter& letter, std::uint64_t turn, std::uint64_t round) {
    const wire::ChainLink self = link_of(work, turn);
    send(chain_of(letter.message()), kProbeMethod,
         {0, self.type, self.id, turn, number_of(letter), round}, {self});
  };
  const std::uint64_t round = context_.random_number() / 2;
  for (const Letter& letter : work.mailbox) {
    if (!letter.traits.chained || letter.expired(now)) continue;
    // A drain may need many asks in a row, and none of them should inherit the others' pause.
    if (draining && !is_probe_due(std::max(since, letter.queued), probed, now)) continue;
    if (draining) begin(letter, 0, context_.random_number());
    auto next = work.turns.begin();
    for (std::size_t i = 0; i < std::min(work.turns.size(), kOriginsMax); ++i) {
      const Turn& turn = **next++;
      const bool running = (i == 0 || turn.concurrent) && now - turn.since >= kSuspicious;
      if (running && blocks(turn, letter.traits)) begin(letter, turn.number, round + i);
    }
  }
}

bool CallCycles::take_probe(EntityShard& shard, const wire::Message& message) {
  if (message.method != kProbeMethod && message.method != kAdmitMethod) return false;
  if (message.kind != wire::Kind::tell) return false;
  const Cell* const cell = shard.cells.find(message.id);
  std::optional<msgpack::zone> zone;
  const auto probe = detail::unpack_into<Probe>(zone, message.payload);
  if (cell == nullptr || cell->work == nullptr || !probe) return true;
  message.method == kAdmitMethod ? let_through(*cell->work, probe->letter, chain_of(message))
                                 : chase(*cell->work, *probe, chain_of(message));
  return true;
}

// The probe's target waits for its origin, by way of `path` read backwards.
void CallCycles::chase(Work& work, const Probe& probe, wire::CallChain path) {
  const Turn* const turn = find_turn(work, probe.target);
  if (seen_.size() >= kProbesMax) seen_.clear();
  if (turn == nullptr || !seen_.emplace(probe.round, probe.target).second) return;
  if (probe.turn == 0 && work.shard->draining()) {
    const auto& woken_by = work.shard->progress.woken_by;
    const auto woken = woken_by.find(work.cell->id());
    wire::CallChain hooks = woken == woken_by.end() ? wire::CallChain() : woken->second;
    if (turn->kind == Turn::Kind::deactivate) hooks.push_back(link_of(work, 0));
    return send({{probe.type, probe.id, 0}}, kAdmitMethod, probe, hooks);
  }
  // Only the probe of a cycle's highest turn gets around it, so only one ask fails.
  if (probe.turn != 0 && probe.turn <= turn->number) return;
  path.push_back(link_of(work, turn->number));
  for (Letter& letter : work.mailbox) {
    const bool waits = letter.traits.chained && !letter.expired(context_.now);
    if (!waits || !blocks(*turn, letter.traits)) continue;
    wire::CallChain chain = chain_of(letter.message());
    const auto origin = std::ranges::find(chain, probe.turn, &wire::ChainLink::turn);
    if (origin == chain.end()) {
      send(chain, kProbeMethod, probe, path);
      continue;
    }
    chain.erase(chain.begin(), origin);
    chain.insert(chain.end(), path.rbegin(), path.rend() - 1);
    table_.schedule(work);
    return turns_.refuse(work.mailbox.take(letter), Errc::call_cycle, report(chain));
  }
}

// Earlier messages from entities go too, since the caller may have sent some of them.
void CallCycles::let_through(Work& work, std::uint64_t ask, wire::CallChain hooks) {
  Letter* const wanted = work.mailbox.find(
      [&](const Letter& at) { return at.traits.chained && number_of(at) == ask; });
  if (wanted == nullptr || !work.shard->draining()) return;
  // Hooks that ask each other would restart their entities for ever. They get two rounds to settle.
  const auto is_self = [self = link_of(work, 0)](const wire::ChainLink& one) {
    return one.type == self.type && one.id == self.id;
  };
  if (std::ranges::count_if(hooks, is_self) > 1) {
    table_.schedule(work);
    return turns_.refuse(work.mailbox.take(*wanted), Errc::call_cycle,
                         report({std::ranges::find_if(hooks, is_self), hooks.end()}));
  }
  wire::CallChain& longest = work.shard->progress.woken_by[std::string(work.cell->id())];
  if (hooks.size() > longest.size()) longest = std::move(hooks);
  const auto admit_earlier = [](Letter& letter) {
    letter.progress.admitted |= (letter.message().flags & wire::kFlagFromEntity) != 0;
  };
  // A worker may still skip the turns that it was sent, which returns them to the mailbox.
  for (const std::shared_ptr<Turn>& turn : work.turns) {
    for (Letter& letter : turn->letters) admit_earlier(letter);
  }
  for (Letter* at = work.mailbox.front(); at != wanted; at = at->next) admit_earlier(*at);
  wanted->progress.admitted = true;
  note_needed(*work.shard, *wanted);
  EntityTable::note(work, *wanted);
  table_.schedule(work);
}

void CallCycles::send(const wire::CallChain& to, std::string_view method, Probe probe,
                      const wire::CallChain& path) {
  const detail::OwnPackBuffer own;
  const std::string headers = wire::with_chain({}, path);
  for (const wire::ChainLink& link : to) {
    if (outbox_.size() >= kProbesMax) return;
    probe.target = link.turn;
    outbox_.push_back({link.type, link.id, method, std::string(pack(probe)), headers});
  }
}

std::string CallCycles::report(const wire::CallChain& cycle) {
  context_.count(Count::call_cycles);
  std::string text;
  for (const wire::ChainLink& link : cycle) text += link.type + "/" + link.id + " -> ";
  return text + cycle.front().type + "/" + cycle.front().id +
         "; make one of these calls a tell, or its method reentrant";
}

}  // namespace shardbus::runtime
