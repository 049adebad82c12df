// What reaches a simulated node from outside: gossip, probe results, seeds and frames.
#include <algorithm>

#include "base/model/text.hpp"
#include "sim/frame_text.hpp"
#include "sim/world.hpp"
#include "wire/heartbeat_codec.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSeedInterval = 300ms;

// A real subscription is to an address, and hears whoever has that next. Only a lower incarnation
// is heard so here, because a higher one must be found even if its gossip has another port.
bool hears(const Node& listener, const NodeInfo& speaker, Time now) {
  return std::ranges::any_of(listener.connected, [&](const auto& entry) {
    const GossipSource& one = entry.second;
    return one.since <= now && one.node.incarnation >= speaker.incarnation &&
           one.node.gossip == speaker.gossip;
  });
}

}  // namespace

void World::observe(const Node& node, const control::ControlOutput& output) {
  if (config_.hash_trace || config_.trace) {
    const std::string text = to_text(output);
    hash(text);
    if (!std::holds_alternative<control::PublishDigest>(output) &&
        !std::holds_alternative<control::PublishHeartbeat>(output))
      trace(node, text);
  }
  const auto* event = std::get_if<control::Event>(&output);
  if (event != nullptr &&
      (event->name.starts_with("partition.") || event->name.starts_with("gossip.")))
    ledger_.count(event->name);
  if (event != nullptr && event->name == "autopilot.decided")
    ledger_.count("autopilot." + event->text.substr(0, event->text.find(' ')));
  const auto* command = std::get_if<control::TellRegion>(&output);
  if (command != nullptr && config_.breaks.command_forged) forge(node, command->message);
}

// Somebody else hears that the shard is his, too.
void World::forge(const Node& node, const ControlMessage& command) {
  const auto* rehome = std::get_if<RehomeShard>(&command);
  if (rehome == nullptr || !random_.chance(0.02)) return;
  RehomeShard forged = *rehome;
  ++forged.generation.counter;
  Node& other = this->node((node.machine + 1) % machines());
  act(other, Side::data,
      [&other, forged] { other.data().cluster().on_region_command(other.info.key, forged); });
}

void World::publish(const Node& node, const std::string& bytes) {
  for (const Node& other : nodes_) {
    if (!other.running() || !hears(other, node.info, now())) continue;
    if (other.skips_answers && wire::kEnvelopeTopics.find(bytes.at(0)) == std::string_view::npos)
      continue;
    network_.gossip(node.machine, other.machine, bytes);
  }
}

void World::deliver_gossip(int from, int to, const std::string& bytes) {
  Node& receiver = node(to);
  if (!receiver.running()) return;
  hash(bytes);
  act(receiver, Side::control, [&receiver, from, bytes, this] {
    if (receiver.driver->on_gossip(here(receiver), bytes).valid) return;
    fail("undecodable gossip from " + node(from).name);
  });
}

// The kernel of a machine without the process refuses the connection, if it can be reached.
void World::probe(Node& at, NodeKey dead) {
  const int machine = machine_of(dead);
  events_.after(
      network_.delay() * 2, [this, observing = at.machine, starts = at.starts, dead, machine] {
        Node& observer = node(observing);
        const bool closed = !node(machine).running() && !network_.apart(observing, machine);
        const bool refused =
            network_.resolves(machine) && (closed || network_.rejected(observing, machine));
        if (!observer.running() || observer.starts != starts || !refused) return;
        act(observer, Side::control, [&observer, dead, this] {
          observer.control().on_proof_of_death(here(observer), dead);
        });
      });
}

// Somebody who answers WHO: any other machine that is in a cluster.
void World::look_for_seeds(int machine, std::uint64_t starts) {
  const Node& node = this->node(machine);
  if (!node.running() || node.starts != starts) return;
  events_.after(kSeedInterval, [this, machine, starts] { look_for_seeds(machine, starts); });
  if (node.control().cluster_id() != 0) return probe_former_members(machine);
  std::vector<int> others;
  for (const Node& other : nodes_) {
    if (!other.awake() || network_.apart(machine, other.machine)) continue;
    if (other.control().status().in_cluster && network_.resolves(other.machine))
      others.push_back(other.machine);
  }
  if (others.empty()) return;
  const Node& seed = this->node(others[random_.below(others.size())]);
  answer_who(seed, machine, &runtime::Driver::on_seed);
}

void World::probe_former_members(int machine) {
  const std::vector<std::string>& addresses = node(machine).driver->former_members();
  if (!node(machine).awake()) return;
  // The coordinator and nodes without a quorum also ask the seeds, which here are all machines.
  const control::ControlPlane& control = node(machine).control();
  const bool follows = control.authority() == Authority::none && control.possible_side().quorum;
  for (const Node& other : nodes_) {
    if (!other.awake() || held(other) || network_.apart(machine, other.machine)) continue;
    const bool outside = !follows && other.control().cluster_id() != 0 &&
                         find_member(control.members(), other.info.key) == nullptr;
    if (!outside && std::ranges::count(addresses, other.info.front) == 0) continue;
    answer_who(other, machine, &runtime::Driver::on_former_member);
  }
}

void World::answer_who(const Node& from, int machine, HereInput input) {
  const wire::Here answer{"sim", from.control().cluster_id(), from.info,
                          from.control().heard_side()};
  events_.after(
      network_.delay() * 2, [this, machine, starts = node(machine).starts, answer, input] {
        Node& caller = node(machine);
        if (!caller.running() || caller.starts != starts) return;
        act(caller, Side::control,
            [&caller, answer, input, this] { (*caller.driver.*input)(here(caller), answer); });
      });
}

// --- what happens at the sockets ---

Port World::port(int machine) const {
  const Node& node = this->node(machine);
  if (!node.running()) return Port::closed;
  return node.paused ? Port::silent : Port::open;
}

void World::on_connected(int machine, NodeKey peer) {
  Node& node = this->node(machine);
  act(node, Side::data, [&node, peer] { node.data().links().on_connected(peer); });
}

void World::on_disconnected(int machine, NodeKey peer) {
  Node& node = this->node(machine);
  act(node, Side::data, [&node, peer] { node.data().links().on_disconnected(peer); });
}

void World::on_link_frame(int machine, NodeKey peer, std::string frame) {
  Node& node = this->node(machine);
  if (config_.trace) trace_frame(node, "back from " + to_text(peer), frame);
  hash(frame);
  act(node, Side::data,
      [&node, peer, bytes = std::move(frame)] { node.data().links().on_frame(peer, bytes); });
}

void World::on_peer_frame(int machine, std::uint32_t connection, std::string frame) {
  Node& node = this->node(machine);
  if (config_.trace) trace_frame(node, "on " + std::to_string(connection), frame);
  hash(frame);
  act(node, Side::data, [&node, connection, bytes = std::move(frame)] {
    node.data().peers().on_frame(connection, bytes);
  });
}

void World::trace_frame(const Node& node, const std::string& from, const std::string& frame) {
  const std::string text = frame_text(frame);
  if (!text.empty()) trace(node, "frame " + from + ": " + text);
}

}  // namespace shardbus::sim
