#include "path/cluster.hpp"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/hash.hpp"
#include "shardbus/remember_store.hpp"
#include "store/memory_store.hpp"

namespace shardbus::bench {
namespace {

// Between two passes; at 1,024 asks in flight about what a pass takes on a real machine.
constexpr Duration kPassTime = std::chrono::microseconds(100);
constexpr milliseconds kTimeout{5000};
constexpr int kPassesMax = 1000;

[[noreturn]] void give_up(const std::string& why) {
  std::fprintf(stderr, "bench_path: %s\n", why.c_str());
  std::exit(1);
}

[[noreturn, gnu::cold, gnu::noinline]] void wrong_answer(const ReplyView& reply) {
  give_up("a wrong answer: " + Status(reply.error, std::string(reply.text)).message());
}

client::PlaneSettings settings(bool smart) {
  client::PlaneSettings made;
  made.cluster = "bench";
  made.smart = smart;
  for (std::size_t i = 0; i < (smart ? kNodes : 1); ++i) made.addresses.push_back(info_of(i).name);
  return made;
}

void require_stored(store::MemoryDatabase& database, const std::string& id) {
  if (database.load({{kType, id}}).front().revision < 2) give_up("the states were not stored");
}

}  // namespace

Cluster::Cluster(bool smart, std::size_t entities, std::size_t payload, Hosting hosting)
    : client_(settings(smart), *this), payload_(payload, 'x') {
  std::shared_ptr<RememberStore> remembered;
  if (hosting.remember) remembered = open_remember_store({.url = "memory"}, "bench").value();
  const auto database = std::make_shared<store::MemoryDatabase>(
      [this] { return now_.time_since_epoch() / milliseconds(1); });
  const auto states = hosting.durable ? std::make_shared<store::MemoryStore>(database) : nullptr;
  for (std::size_t i = 0; i < kNodes; ++i) {
    Node& node = *nodes_.emplace_back(std::make_unique<Node>(i, *this, remembered, states));
    if (hosting.worker) {
      node.start_with_worker(now_);
    } else {
      node.start(now_, hosting.durable ? Node::make_counting_echo : Node::make_echo);
    }
  }
  for (const auto& node : nodes_) node->connect(now_);
  client_.begin(now_);
  for (const std::string& address : settings(smart).addresses) client_.sessions().open(address);
  for (std::uint64_t peer = 1; peer <= (smart ? kNodes : 1); ++peer) {
    client_.sessions().on_connected(peer);
  }
  client_.end();
  settle();
  if (!client_.usable()) give_up("the client learned no table");
  for (std::size_t i = 0; i < entities; ++i) {
    ids_.push_back("entity-" + std::to_string(i));
    if (owner_of(shard_of(ids_.back(), kShards).value) == 0) home_ids_.push_back(ids_.back());
  }
  ask_by_client(2 * entities, 64);  // starts all of them
  if (hosting.durable) require_stored(*database, ids_.front());
  if (!hosting.remember) return;
  for (int i = 0; remembered->load(kType, 0, 1).value().size() != entities; ++i) {
    if (i == kPassesMax) give_up("the entities were not remembered");
    settle();
  }
}

void Cluster::settle() {
  for (int i = 0; i < kPassesMax; ++i) {
    pass_nodes();
    pass_client();
    bool idle = true;
    for (const auto& node : nodes_) idle = idle && node->idle();
    for (const Frames& frames : from_nodes_) idle = idle && frames.empty();
    if (idle) return;
  }
  give_up("the nodes never fall silent");
}

void Cluster::pass_nodes() {
  for (const auto& node : nodes_) {
    now_ += kPassTime;
    node->pass(now_);
  }
}

void Cluster::pass_client() {
  now_ += kPassTime;
  client_.begin(now_);
  for (std::size_t i = 0; i < kNodes; ++i) {
    from_nodes_[i].drain(
        [&](std::string_view frame) { client_.sessions().on_frame(i + 1, frame); });
  }
  client_.end();
}

// What each answer does: the next ask, until all have been sent.
template <class AskOne>
ReplyCallback Cluster::then(AskOne next) {
  --to_send_;
  ++open_;
  return [this, next](const ReplyView& reply) {
    if (!reply.ok() || reply.payload != payload_) wrong_answer(reply);
    --open_;
    if (to_send_ > 0) (this->*next)();
  };
}

void Cluster::ask_one() {
  const std::string& id = ids_[next_++ % ids_.size()];
  client_.ask({kType, id, "say", payload_}, kTimeout, then(&Cluster::ask_one));
}

void Cluster::ask_one_at_home() {
  const std::string& id = home_ids_[next_++ % home_ids_.size()];
  nodes_[0]->plane().ask({kType, id, "say", payload_}, kTimeout, then(&Cluster::ask_one_at_home));
}

void Cluster::ask_by_client(std::uint64_t asks, std::uint64_t window) {
  to_send_ = asks;
  client_.begin(now_);
  for (std::uint64_t i = 0; i < window && to_send_ > 0; ++i) ask_one();
  client_.end();
  while (open_ > 0) {
    pass_nodes();
    pass_client();
  }
}

void Cluster::ask_at_home(std::uint64_t asks, std::uint64_t window) {
  to_send_ = asks;
  runtime::DataPlane& plane = nodes_[0]->plane();
  plane.begin(now_);
  for (std::uint64_t i = 0; i < window && to_send_ > 0; ++i) ask_one_at_home();
  plane.end();
  while (open_ > 0) nodes_[0]->pass(now_ += kPassTime);
}

void Cluster::tell_by_client(std::uint64_t tells, std::uint64_t window) {
  for (std::uint64_t i = 0; i < tells; i += window) {
    client_.begin(now_);
    for (std::uint64_t one = 0; one < window; ++one) {
      const std::string& id = ids_[next_++ % ids_.size()];
      if (client_.tell({kType, id, "say", payload_}) != Errc::ok) give_up("a tell was refused");
    }
    client_.end();
    pass_nodes();
    pass_client();
  }
}

void Cluster::to_client(std::size_t node, std::string_view frame) {
  from_nodes_[node].push(frame);
}

void Cluster::to_peer(std::size_t from, NodeKey to, std::string_view frame) {
  for (std::size_t i = 0; i < kNodes; ++i) {
    if (info_of(i).key == to) nodes_[i]->from_peers[from].push(frame);
  }
}

void Cluster::back_to_peer(std::size_t from, std::size_t to, std::string_view frame) {
  nodes_[to]->answers[from].push(frame);
}

bool Cluster::send(std::uint64_t peer, std::string_view frame) {
  nodes_[peer - 1]->from_client.push(frame);
  return true;
}

void Cluster::log(LogLevel level, std::string_view event, std::string text) {
  if (level >= LogLevel::warn) give_up("the client: " + std::string(event) + " " + text);
}

}  // namespace shardbus::bench
