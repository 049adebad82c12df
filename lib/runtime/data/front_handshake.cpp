#include "runtime/data/front_handshake.hpp"

#include <algorithm>

#include "shardbus/version.hpp"
#include "wire/client_map.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kRetryMs = 1000;

DrainScope drain_scope_of(const wire::Hello& hello) {
  if (hello.role == wire::Role::worker) return DrainScope::all;
  return hello.close && hello.addresses > 1 ? DrainScope::mobile_clients : DrainScope::clients;
}

bool offers_the_same(const wire::Hello& hello, const Worker& worker) {
  const auto is_accepted = [&](const HostedType& type) {
    return std::ranges::any_of(worker.offers, [&](const auto& one) { return one.second == type; });
  };
  return std::ranges::all_of(hello.types, is_accepted) && hello.behaviours == worker.behaviours;
}

// Any member may have a stored message that is blamed for the end of this worker's last session.
void announce_worker(DataContext& context, Links& links, WorkerTag session) {
  if (session == WorkerTag{}) return;
  context.worker_returns.on_attached(session);
  std::string envelope;
  wire::encode(envelope, wire::Attached{session});
  for (const NodeKey peer : links.members()) {
    const auto& features = links.at(peer).features();
    if (features && features->close) (void)links.send_raw(peer, envelope);
  }
}

}  // namespace

bool FrontHandshake::is_repeated(const wire::Hello& hello, const FrontSession* session) {
  return session != nullptr && !session->implicit && session->sender == hello.sender &&
         session->role == hello.role;
}

wire::Reject FrontHandshake::objection(std::uint32_t connection, const wire::Hello& hello,
                                       const FrontSession* session, bool handed_over) {
  const auto reject = [](Errc code, std::string text, std::uint32_t retry_ms = 0) {
    return wire::Reject{static_cast<std::uint16_t>(code), std::move(text), retry_ms};
  };
  if (hello.major != kProtocolMajor) {
    return reject(Errc::version_mismatch, "this node speaks protocol " +
                                              std::to_string(kProtocolMajor) + ", HELLO says " +
                                              std::to_string(hello.major));
  }
  if (!hello.cluster.empty() && hello.cluster != context_.config.cluster) {
    return reject(Errc::cluster_mismatch, "this node is of cluster \"" + context_.config.cluster +
                                              "\", HELLO says \"" + hello.cluster + "\"");
  }
  if (wire::Reject denied = access_.objection(connection, hello); denied.code != 0) return denied;
  // A sender is known by its number; a client with a node's would speak in that node's name.
  if (hello.sender == context_.self().value || links_.knows(NodeKey{hello.sender})) {
    return reject(Errc::invalid_argument, "this sender number is a node's; pick another one");
  }
  if (hello.role == wire::Role::node) {
    return reject(Errc::invalid_argument, "nodes greet at " + context_.config.self.peer);
  }
  const auto leaves = [&](std::uint32_t retry_ms) {
    return reject(Errc::not_ready, "this node leaves the cluster", retry_ms);
  };
  if (handed_over || drain_scope_of(hello) <= sessions_.scope()) return leaves(kRetryMs);
  if (session == nullptr && sessions_.size() >= context_.config.sessions) {
    context_.count(Count::refused_sessions);
    return reject(Errc::busy, "sessions are at their limit", kRetryMs);
  }
  if (hello.role != wire::Role::worker) return {};
  const bool node_leaves = remote_.workers().node_leaves();
  // Checking large descriptions can take longer than a worker waits before it repeats its HELLO.
  if (!node_leaves && is_repeated(hello, session) &&
      offers_the_same(hello, *remote_.workers().find(session->number)))
    return {};
  for (const HostedType& offered : hello.types) {
    std::string why =
        remote_.workers().objection(offered, hello.lifecycle ? &hello.behaviours : nullptr);
    if (why.empty()) continue;
    return node_leaves ? leaves(kRetryMs) : reject(Errc::config_mismatch, std::move(why));
  }
  if (!node_leaves) return {};
  const LastWorkers::Verdict verdict = remote_.last_workers().on_hello(hello);
  if (verdict == LastWorkers::Verdict::taken_back) return {};
  return leaves(verdict == LastWorkers::Verdict::unneeded ? kRetryMs : kRetryMs / 10);
}

void FrontHandshake::accept(FrontSession& session, wire::Hello& hello) {
  session.role = hello.role;
  access_.identify(session);
  session.lifecycle = hello.lifecycle;
  session.durable = hello.durable;
  session.calls = hello.calls;
  session.close = hello.close;
  session.drained_in = drain_scope_of(hello);
  session.patches = hello.patches;
  session.views = hello.views;
  session.maps = hello.maps;
  session.enqueue = hello.enqueue && hello.lifecycle;
  session.transfer = hello.transfer;
  if (hello.role == wire::Role::worker) {
    session.workers = hello.workers;
    session.slots = hello.slots;
    session.drop = hello.drop;
    session.clock = hello.clock && context_.config.test != nullptr;
    session.max_pause = milliseconds(hello.process.max_pause_ms);
    session.takes_reports = hello.pressure;
    session.pressed = core::PressedTargets(Pressure::overflow);
  }
  shards_.on_sender_back(hello.sender);
  sessions_.set_sender(session, hello.sender);
  session.label =
      hello.node.name.empty() ? "client:" + std::to_string(hello.sender) : hello.node.name;
  session.wants_table = hello.wants_table;
  session.max_batch = std::clamp<std::uint32_t>(hello.max_batch, 1, wire::kBatchMax);
  session.credit = first_credit(session);
  session.first_grant = hello.credit;
  session.grant.grant(hello.credit.envelopes, hello.credit.bytes);
  welcome(session);
  if (session.role == wire::Role::worker) {
    session.worker_tag = WorkerTag::of(hello.sender, hello.process.id, session.number);
    announce_worker(context_, links_, session.worker_tag);
    remote_.workers().add(session, hello);
    offer(session, hello.types);
  }
}

// Short-lived clients would otherwise each add a whole window to a full queue.
core::CreditGrant FrontHandshake::first_credit(const FrontSession& session) const {
  const QueueSize window = session.own_window(context_.config);
  const bool scarce = session.role == wire::Role::client && gauge_.any_full();
  const QueueSize first = scarce ? FrontSession::kTrickle : window;
  return {window.messages, window.bytes, first.messages, first.bytes};
}

void FrontHandshake::welcome(FrontSession& session) {
  wire::Welcome answer;
  answer.session = session.number;
  answer.lifecycle = session.lifecycle;
  answer.calls = session.calls;
  answer.close = session.close;
  answer.patches = session.patches;
  answer.views = session.views;
  answer.maps = session.maps;
  answer.enqueue = session.enqueue;
  answer.clock = session.clock;
  answer.workers = session.workers;
  answer.slots = session.slots;
  answer.drop = session.drop;
  answer.durable = session.durable;
  answer.transfer = session.transfer;
  answer.pressure = session.takes_reports;
  answer.node = context_.config.self;
  answer.cluster = context_.config.cluster;
  answer.cluster_id = context_.cluster_id;
  answer.credit = {session.credit.told_envelopes(), session.credit.told_bytes()};
  answer.limits = {wire::kFrameBytesMax, wire::kBatchMax, wire::kEntityIdBytesMax,
                   wire::kPayloadBytesMax};
  answer.ping_ms = static_cast<std::uint32_t>(
      std::chrono::duration_cast<milliseconds>(context_.config.ping_interval).count());
  if (session.role == wire::Role::worker) {
    answer.worker_lease_ms = static_cast<std::uint32_t>(
        std::chrono::duration_cast<milliseconds>(context_.config.worker_lease).count());
  }
  (void)sessions_.begin(session);
  wire::encode(session.batch, answer);
  sessions_.commit(session);
  if (session.wants_table) send_table(session);
  if (session.clock) sessions_.send_clock(session, false);
}

void FrontHandshake::send_table(FrontSession& session) {
  wire::ClientTable table;
  table.table = shards_.table();
  for (const CustomPartitioner& custom : context_.config.partitioners) {  // clients lack these
    std::erase_if(table.table.types,
                  [&](const TypeTable& type) { return type.name == custom.type; });
  }
  std::erase_if(table.table.types, [](const TypeTable& one) { return one.name == wire::kEnqueue; });
  // Without the map, the owner of an original shard forwards for those split off it.
  for (TypeTable& type : table.table.types) {
    type.unsettled.clear();
    if (!session.maps) type.entries.resize(type.shard_count);
    type.map = session.maps ? wire::client_map(type.map) : PartitionMap{};
  }
  table.nodes = links_.nodes();
  table.nodes.push_back(context_.config.self);
  std::string envelope;
  wire::encode(envelope, table);
  if (envelope.size() > wire::kFrameBytesMax) {  // without rows the client goes through any node
    context_.listener->log(LogLevel::warn, "front.table_too_large",
                           "client=" + session.label + " bytes=" + std::to_string(envelope.size()));
    table.table.types.clear();
    envelope.clear();
    wire::encode(envelope, table);
  }
  sessions_.send_raw(session.number, envelope);
}

void FrontHandshake::offer(const FrontSession& session, const std::vector<HostedType>& types) {
  WorkerDirectory& workers = remote_.workers();
  Worker& worker = *workers.find(session.number);
  for (const HostedType& offered : types) {
    std::string why = access_.objection(session, offered.name);
    const Errc code = why.empty() ? Errc::config_mismatch : Errc::not_authorised;
    if (why.empty())
      why = workers.objection(offered, worker.lifecycle ? &worker.behaviours : nullptr);
    if (why.empty()) {
      workers.host(worker, *router_.add_type(offered.name, offered.shard_count)->info, offered);
      continue;
    }
    std::string envelope;
    wire::encode(envelope, wire::Reject{static_cast<std::uint16_t>(code), std::move(why), 0});
    sessions_.send_raw(session.number, envelope);
  }
  catalog_.announce();
}

}  // namespace shardbus::runtime
