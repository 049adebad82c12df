// The clients and workers around the simulated cluster.
#include <algorithm>

#include "sim/shard_worker.hpp"
#include "sim/turn_worker.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

FrontWires::Nodes World::front_nodes() {
  return {[this](int machine) { return port(machine); },
          [this](int machine, std::uint32_t connection, std::string frame) {
            Node& node = this->node(machine);
            if (config_.trace) trace_frame(node, "at front " + std::to_string(connection), frame);
            hash(frame);
            act(node, Side::data, [&node, connection, bytes = std::move(frame)] {
              node.data().front().on_frame(connection, false, bytes);
            });
          }};
}

// A worker is not told the generation under which it runs a message, so it is recorded here.
void World::on_front_send(const Node& node, std::string_view frame) {
  if (workers_.empty()) return;
  for (const Ticket& ticket : tickets_in(frame)) {
    const ShardName shard = node.process->shard_of(workload_, ticket.entity);
    ledger_.sent_to_worker(ticket, node.retiring == kNoNode
                                       ? checker_.last_owned(node, shard)
                                       : checker_.last_owned(node.retiring, shard));
  }
}

PeerContext World::peer_context(const std::string& name) {
  const auto position = static_cast<int>(random_.below(nodes_.size()));
  PeerContext context{events_,    front_,   ledger_,        workload_,
                      machines(), position, random_.next(), {}};
  if (config_.trace) context.trace = [this, name](const std::string& line) { trace(name, line); };
  return context;
}

void World::add_client(bool smart) {
  const std::string name = (smart ? "smart" : "simple") + std::to_string(clients_.size());
  const NodeKey key = node_key(name, 1);
  PeerContext context = peer_context(name);
  lives_[key] = Life{context.position, name};
  call_later(*clients_.emplace_back(std::make_unique<SimClient>(std::move(context), key, smart)));
}

void World::call_later(SimClient& client) {
  events_.after(workload_.pause(), [this, &client] {
    if (workload_.idle()) return;
    if (client.connected()) client.pass([&] { workload_.call(&client); });
    call_later(client);
  });
}

void World::call_from(std::uint64_t pick, const std::function<void(CancellingCaller&)>& what) {
  pick %= clients_.size() + nodes_.size();
  if (pick < clients_.size()) {
    SimClient& client = *clients_[pick];
    if (client.connected()) client.pass([&] { what(client); });
    return;
  }
  Node& node = nodes_[pick - clients_.size()];
  if (!node.awake() || !node.takes_calls()) return;
  act(node, Side::data, [&node, what] {
    if (node.process->messenger->calling) what(*node.process->messenger);
  });
}

void World::add_worker(const HostedType& type, bool lifecycle) {
  PeerContext context = next_worker();
  if (lifecycle) return workers_.push_back(std::make_unique<TurnWorker>(context, type));
  workers_.push_back(std::make_unique<ShardWorker>(std::move(context), type));
}

void World::reset_client(std::uint64_t pick) {
  if (!clients_.empty()) clients_[pick % clients_.size()]->reset_connections();
}

void World::crash_worker(std::uint64_t pick) {
  if (!workers_.empty()) workers_[pick % workers_.size()]->session().crash();
}

// State survives a worker's leave only if the cluster already knows another host.
void World::restart_worker(std::uint64_t pick) {
  if (workers_.empty()) return;
  WorkerSession& leaver = workers_[pick % workers_.size()]->session();
  const bool replaced = std::ranges::any_of(workers_, [&](const auto& worker) {
    const WorkerSession& other = worker->session();
    if (&other == &leaver || other.serving_since() > now() - kGossipArrives) return false;
    const Node& host = node(machine_of(other.node()));
    return is_up(host) && !host.leaving;
  });
  // The ledger stops expecting every answer when a clock goes back, but the bank does not.
  if (replaced || (!config_.lossless && !ledger_.keeps_state())) leaver.leave();
}

}  // namespace shardbus::sim
