#include "sim/workload.hpp"

#include <algorithm>
#include <utility>

#include "base/hash.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr milliseconds kPatience = 60s;
constexpr milliseconds kLastAskTimeout = 5s;
constexpr Duration kHandlerMax = 6s;
// Without timeouts, many more cycles in a row keep a handler waiting beyond handoff_timeout.
constexpr std::uint64_t kPatientCycles = 10;
constexpr int kChainMax = 3;
constexpr int kBurstMax = 24;
constexpr milliseconds kShortAwait = 1s;

std::pair<std::string, std::string> name_of(std::uint32_t entity,
                                            const std::vector<HostedType>& types) {
  return {types[entity % types.size()].name, "e" + std::to_string(entity)};
}

}  // namespace

Workload::Workload(const WorkloadConfig& config, std::vector<HostedType> types, std::uint64_t seed,
                   Ledger& ledger, const Events& clock, const Breaks& breaks)
    : config_(config),
      types_(std::move(types)),
      random_(seed),
      ledger_(ledger),
      clock_(clock),
      lifecycle_(ledger, clock),
      increments_(ledger, ~seed, breaks.operation_renamed),
      breaks_(breaks) {
  for (std::uint32_t i = 0; i < config_.entities; ++i) {
    auto [type, id] = name_of(i, types_);
    targets_.push_back({std::move(type), std::move(id)});
  }
}

std::vector<std::string> Workload::names(const WorkloadConfig& config,
                                         const std::vector<HostedType>& types) {
  std::vector<std::string> names;
  for (std::uint32_t i = 0; i < config.entities; ++i) {
    const auto [type, id] = name_of(i, types);
    names.push_back(type + "/" + id + " (" + type + ":" +
                    std::to_string(shard_of(id, types[i % types.size()].shard_count).value) + ")");
  }
  return names;
}

std::uint32_t Workload::entity_of(std::string_view id) {
  return static_cast<std::uint32_t>(std::stoul(std::string(id.substr(1))));
}

std::string Workload::unfinished() const {
  if (!stopped_at_.empty()) return "a buffer stays full";
  if (std::string why = ledger_.unfinished(); !why.empty()) return why;
  if (std::string why = increments_.unfinished(); !why.empty()) return why;
  return lifecycle_.unfinished(features().behaviour.lifecycle.idle_timeout.count() > 0);
}

ShardName Workload::shard(std::uint32_t entity) const {
  const HostedType& type = types_[entity % types_.size()];
  return {type.name, shard_of(targets_[entity].id, type.shard_count)};
}

// --- callers ---

Duration Workload::pause() {
  const auto mean = static_cast<std::uint64_t>(config_.pace.count());
  return Duration(static_cast<std::int64_t>(random_.below(2 * mean + 1)));
}

Duration Workload::handler_length() {
  if (quiet_) return {};
  const auto up_to = [this](std::uint64_t us) {
    return std::chrono::microseconds(random_.below(us));
  };
  if (config_.floods) return up_to(8000);
  if (is_rush_hour()) return up_to(120'000);
  // A handler that outlasts a move loses its state.
  const bool brief = config_.patient || config_.increments;
  if (random_.chance(brief ? 0.97 : 0.8)) return up_to(1000);
  if (brief || random_.chance(0.9)) return up_to(60'000);
  if (random_.chance(0.9)) return up_to(700'000);
  return kHandlerMax;
}

std::uint32_t Workload::any_entity() {
  // A few are called more often than the rest.
  const std::uint64_t bound = random_.chance(0.3) ? 1 + config_.entities / 8 : config_.entities;
  return static_cast<std::uint32_t>(random_.below(bound));
}

milliseconds Workload::timeout() {
  static constexpr milliseconds kTimeouts[] = {20ms, 100ms, 500ms, 2000ms, 5000ms};
  return config_.patient ? kPatience : kTimeouts[random_.below(std::size(kTimeouts))];
}

void Workload::call(Line via) {
  if (idle() || !via->calling) return;
  increments_.retry(*via);
  if (config_.floods && random_.chance(0.02)) flood(via);
  const bool burst = random_.chance(is_rush_hour() ? 0.2 : 0.02);
  const auto count =
      static_cast<int>(burst ? random_.between(4, kBurstMax) : random_.between(1, 3));
  const std::uint32_t favourite = any_entity();
  for (int i = 0; i < count; ++i) {
    const std::uint32_t entity = burst ? favourite : any_entity();
    const Target& target = targets_[entity];
    if (config_.increments && random_.chance(0.25)) {
      increments_.begin(*via, entity, target.type, target.id);
      continue;
    }
    // Only some entities, because the others can then be checked exactly.
    if (features().passivation && entity % 3 == 0 && random_.chance(0.05)) {
      lifecycle_.passivation_requested(entity);
      (void)via->tell(
          {target.type, target.id, random_.chance(0.7) ? kPassivateMethod : kActivateMethod, {}});
    }
    if (now_and_then(breaks_.order_swapped)) send_swapped(via, entity);
    send(via, {Sender::outside, 0, entity, timeout(), false}, random_.chance(0.5));
  }
}

// To one entity or to all. The total is limited, so that the backlog ends before the run does.
void Workload::flood(Line via) {
  constexpr std::uint32_t kFloodedMax = 1200;
  const bool spread = random_.chance(0.3);
  const std::uint32_t target = any_entity();
  for (auto left = random_.between(50, 250); left > 0 && flooded_ < kFloodedMax;
       --left, ++flooded_) {
    const Call call{Sender::outside, 0, spread ? any_entity() : target, {}, false};
    const Ticket ticket = ledger_.told(blank(via, call));
    ledger_.count("flood_tells");
    transmit(via, ticket, kAdd);
  }
}

std::string_view Workload::any_method() {
  if (!features().waits || random_.chance(0.4)) return kAdd;
  return random_.chance(0.5) ? kWait : kBulk;
}

void Workload::call_from_handler(Line via) {
  if (quiet_ || !via->calling || !random_.chance(0.03)) return;
  const Call call{Sender::inside, kChainMax, any_entity(), timeout(), false};
  send(via, call, random_.chance(0.5));
}

// Half of the time one in the same shard, which a move stops together with the caller.
std::optional<std::uint32_t> Workload::callee_of(std::uint32_t entity) {
  const bool same_shard = random_.chance(0.5);
  // A cycle takes about 100 ms to detect. At a higher rate the queues would grow without end.
  const auto cycles = ledger_.activity().find("call_cycles");
  const bool enough =
      config_.patient && cycles != ledger_.activity().end() && cycles->second >= kPatientCycles;
  const bool backwards = features().cycles && !enough && clock_.now() >= next_backward_call_;
  if (backwards) next_backward_call_ = clock_.now() + 100ms;
  const ShardName own = shard(entity);
  std::vector<std::uint32_t> candidates;
  for (std::uint32_t i = backwards ? 0 : entity + 1; i < config_.entities; ++i) {
    if (!same_shard || shard(i) == own) candidates.push_back(i);
  }
  if (candidates.empty()) return std::nullopt;
  if (same_shard) ledger_.count("awaits_in_shard");
  return candidates[random_.below(candidates.size())];
}

void Workload::await(Line via, std::uint32_t callee, std::function<void()> done) {
  ledger_.count("awaits");
  // If a reset loses the ask, the handler has to end before a move would stop it by force.
  const bool brief = config_.increments && !config_.patient;
  const Call call{Sender::entity, kChainMax, callee, brief ? kShortAwait : timeout(), false};
  if (random_.chance(0.3)) send(via, call, false);
  const Ticket ticket =
      ledger_.asked(blank(via, call), via->now() + call.timeout + via->grace, false);
  const Target& target = targets_[callee];
  via->ask({target.type, target.id, any_method(), ticket.bytes()}, call.timeout,
           [this, now = via->now, ticket, done = std::move(done)](const ReplyView& reply) {
             ledger_.ended(now(), ticket, reply);
             done();
           });
}

// One after the other: all at once would fill the small buffers, which is no fault.
void Workload::ask_all(Line via) {
  ask_from(via, 0);
}

void Workload::go_on(Line via) {
  increments_.retry(*via);
  const auto stopped = stopped_at_.find(via->caller());
  if (stopped == stopped_at_.end()) return;
  const std::uint32_t entity = stopped->second;
  stopped_at_.erase(stopped);
  ask_from(via, entity);
}

void Workload::ask_from(Line via, std::uint32_t entity) {
  ask(via, {Sender::outside, kChainMax, entity, kLastAskTimeout, true});
}

Ticket Workload::blank(Line via, const Call& call) {
  return {via->caller(), call.sender, call.entity, 0, random_.next()};
}

void Workload::send(Line via, const Call& call, bool asks) {
  if (asks) return ask(via, call);
  const Ticket ticket = ledger_.told(blank(via, call));
  if (!now_and_then(breaks_.tell_lost)) transmit(via, ticket, any_method());
}

void Workload::send_swapped(Line via, std::uint32_t entity) {
  const Call call{Sender::outside, 0, entity, {}, false};
  const Ticket first = ledger_.told(blank(via, call));
  const Ticket second = ledger_.told(blank(via, call));
  transmit(via, second, any_method());
  transmit(via, first, any_method());
}

void Workload::transmit(Line via, const Ticket& ticket, std::string_view method) {
  const Target& target = targets_[ticket.entity];
  const std::string payload = ticket.bytes();
  const Status outcome = via->tell({target.type, target.id, method, payload});
  if (!outcome.ok()) ledger_.refused(ticket, outcome.code());
}

void Workload::ask(Line via, const Call& call) {
  const Ticket ticket =
      ledger_.asked(blank(via, call), via->now() + call.timeout + via->grace, call.must);
  const Target& target = targets_[call.entity];
  const std::string payload = ticket.bytes();
  via->ask({target.type, target.id, any_method(), payload}, call.timeout,
           [this, via, ticket, call](const ReplyView& reply) {
             ended(via, ticket, reply, call.depth);
             if (!call.must || via->caller() == kNoNode) return;
             const std::uint32_t next = call.entity + 1;
             // A shard that moves, for balance, may take longer than its small buffer lasts.
             if (is_full(reply.error)) {
               stopped_at_[via->caller()] = call.entity;
             } else if (next < config_.entities) {
               ask_from(via, next);
             }
           });
}

void Workload::ended(Line via, const Ticket& ticket, ReplyView reply, int depth) {
  if (reply.error == Errc::overloaded && !reply.payload.empty()) ledger_.count("asks_shed");
  if (now_and_then(breaks_.ask_forgotten)) return;
  const bool unknown = reply.error == Errc::timeout || reply.error == Errc::unknown_outcome;
  if (unknown && breaks_.outcome_denied) reply.error = Errc::expired;
  ledger_.ended(via->now(), ticket, reply);
  if (now_and_then(breaks_.reply_repeated)) ledger_.ended(via->now(), ticket, reply);
  if (idle() || !via->calling || via->caller() == kNoNode || depth >= kChainMax ||
      !random_.chance(0.2))
    return;
  const std::uint32_t entity = random_.chance(0.5) ? ticket.entity : any_entity();
  send(via, {Sender::inside, depth + 1, entity, timeout(), false}, random_.chance(0.7));
}

}  // namespace shardbus::sim
