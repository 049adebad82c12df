#include "sim/repartitions.hpp"

#include <array>

#include "base/hash.hpp"
#include "base/model/table.hpp"
#include "sim/books.hpp"

namespace shardbus::sim {
namespace {

using coordinator::MapChange;
using coordinator::OrderKind;

constexpr std::array kStepNames{"gathering", "preparing", "changing", "publishing"};
constexpr std::array kVictimNames{"coordinator", "owner", "member"};

struct Aim {
  PlannedFault fault;
  std::size_t step = 0;
  std::size_t victim = 0;
  Duration delay{};  // into the step
  Time until{};
};

int machine_with(const World& world, NodeKey key) {
  for (int i = 0; i < world.machines(); ++i) {
    if (world.node(i).running() && world.node(i).info.key == key) return i;
  }
  return -1;
}

void strike(World& world, const Aim& aim, int machine, const bool& over) {
  world.after(aim.delay, [&world, aim, machine, &over] {
    if (over) return;
    world.ledger().count(std::string("crashed_") + kVictimNames.at(aim.victim) + "_" +
                         kStepNames.at(aim.step));
    world.crash(machine);
    world.after(aim.fault.lasts, [&world, machine] { world.start(machine, false); });
  });
}

void watch(World& world, const Aim& aim, const bool& over) {
  if (over || world.now() > aim.until) return;
  const int decider = world.decider();
  const auto phase = static_cast<MapChange::Phase>(aim.step + 1);
  for (const MapChange& change :
       decider < 0 ? std::vector<MapChange>{} : world.node(decider).control().map_changes()) {
    if (change.phase != phase) continue;
    const std::array machines{decider, machine_with(world, change.node), aim.fault.machine};
    if (machines.at(aim.victim) >= 0) return strike(world, aim, machines.at(aim.victim), over);
  }
  world.after(std::chrono::microseconds(300), [&world, aim, &over] { watch(world, aim, over); });
}

// Mostly about the ids that are in use, so that messages meet the change.
coordinator::Order draw_order(World& world, const PlannedFault& fault,
                              const AllocationTable& table) {
  Random random(fault.seed);
  const WorldConfig& config = world.config();
  const auto entity =
      static_cast<std::uint32_t>(random.below(random.chance(0.5) ? 2 : config.workload.entities));
  const HostedType& type = config.types[entity % config.types.size()];
  const std::string id =
      config.durable ? Books::id_of(entity) : std::string(world.workload().id(entity));
  const TypeTable* const rows = find_type(table, type.name);
  const std::vector<Cut> cuts = rows == nullptr ? std::vector<Cut>{} : rows->map.cuts;
  coordinator::Order order;
  order.shard = {type.name, leaf_of(cuts, shard_of(id, type.shard_count), id)};
  if (cuts.empty() || random.chance(cuts.size() < 4 ? 0.4 : 0.1)) {
    order.kind = random.chance(0.7) ? OrderKind::split : OrderKind::isolate;
    if (order.kind == OrderKind::isolate) order.id = id;
    return order;
  }
  const Cut& cut = random.chance(0.5) ? cuts.back() : cuts[random.below(cuts.size())];
  order.kind = random.chance(0.5) ? OrderKind::merge : OrderKind::move;
  order.shard.shard = order.kind == OrderKind::move && random.chance(0.4) ? cut.root : cut.shard;
  if (order.kind == OrderKind::move) order.node = world.node(fault.machine).name;
  return order;
}

}  // namespace

void add_repartitions(std::uint64_t seed, const FaultMix& mix, int machines, Duration until,
                      std::vector<PlannedFault>& plan) {
  using std::chrono::milliseconds;
  Random random(seed);
  const auto all = static_cast<std::uint64_t>(machines);
  const std::uint64_t pace = random.chance(0.5) ? 150 : 700;
  const auto add = [&](Fault kind, Duration at) {
    const auto machine = static_cast<int>(random.below(all));
    plan.push_back({static_cast<int>(plan.size()), kind, at, milliseconds(random.between(5, 1500)),
                    machine, (machine + 1) % machines, false, random.next()});
  };
  for (Duration at = milliseconds(1000); at < until; at += milliseconds(random.between(1, pace))) {
    if (mix.has(Fault::crash) && random.chance(static_cast<double>(pace) / 3500))
      add(Fault::aimed_crash, at);
    add(Fault::repartition, at);
  }
}

void order_repartition(World& world, const PlannedFault& fault) {
  const int decider = world.decider();
  if (decider >= 0) world.order(draw_order(world, fault, world.node(decider).control().table()));
}

void crash_at_a_step(World& world, const PlannedFault& fault, const bool& over) {
  Random random(fault.seed);
  const Aim aim{fault, random.below(kStepNames.size()), random.below(kVictimNames.size()),
                std::chrono::microseconds(random.below(random.chance(0.6) ? 2'000 : 20'000)),
                world.now() + std::chrono::milliseconds(300)};
  watch(world, aim, over);
}

}  // namespace shardbus::sim
