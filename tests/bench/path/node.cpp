#include "path/node.hpp"

#include <cstdio>
#include <cstdlib>

#include "base/model/features.hpp"

namespace shardbus::bench {
namespace {

constexpr std::uint32_t kClient = 100;  // connection number of the client; peers have their index
constexpr std::uint32_t kWorker = 101;
constexpr Generation kGeneration{Term{1}, NodeKey{9}, 1};

class Echo final : public Entity {
 public:
  void handle(Delivery& delivery) override {
    (void)delivery.port.answer({Errc::ok, {}, delivery.payload});
  }
};

class CountingEcho final : public Entity {
 public:
  void handle(Delivery& delivery) override {
    ++calls_;
    (void)delivery.port.answer({Errc::ok, {}, delivery.payload});
  }
  bool save(std::string& state) override {
    state = std::to_string(calls_);
    return true;
  }

 private:
  std::uint64_t calls_ = 0;
};

// What handlers answer goes straight back into the plane, as in a node whose pass it is.
class PlaneMessenger final : public runtime::NodeMessenger {
 public:
  explicit PlaneMessenger(std::unique_ptr<runtime::DataPlane>& plane) : plane_(plane) {}
  Status tell(const Outgoing& message) override { return Status(plane_->tell(message)); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    plane_->ask(message, timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing&, milliseconds) override {
    return Status(Errc::would_deadlock);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    plane_->answer(to, reply);
    return {};
  }
  Status answer_by_right(const ReplyAddress& to, const ReplyView& reply) override {
    plane_->answer_by_right(to, reply);
    return {};
  }

 private:
  std::unique_ptr<runtime::DataPlane>& plane_;
};

}  // namespace

const NodeInfo& info_of(std::size_t node) {
  static const std::vector<NodeInfo> all = [] {
    std::vector<NodeInfo> made;
    for (std::size_t i = 0; i < kNodes; ++i) {
      const std::string name = "n" + std::to_string(i);
      made.push_back({name, 1, node_key(name, 1), name, "peer", "gossip"});
    }
    return made;
  }();
  return all[node];
}

std::size_t owner_of(std::uint32_t shard) {
  return shard % kNodes;
}

AllocationTable table_of_all() {
  TypeTable rows{kType, kShards, {}};
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    rows.entries.push_back({info_of(owner_of(shard)).key, kGeneration});
  }
  return {{Term{1}, NodeKey{9}, 1}, {rows}};
}

Node::Node(std::size_t index, Network& network, std::shared_ptr<RememberStore> remembered,
           std::shared_ptr<Store> store)
    : index_(index),
      network_(network),
      worker_(store != nullptr),
      messenger_(std::make_shared<PlaneMessenger>(plane_)) {
  runtime::DataConfig config;
  config.self = info_of(index);
  config.cluster = "bench";
  config.remember.custom = std::move(remembered);
  if (store != nullptr) {
    config.clock = [this] { return now_; };
    config.traits.features = features_of({}, {});
  }
  config.store.custom = std::move(store);
  runtime::WirePort& wire = *this;
  runtime::DataListener& listener = *this;
  plane_ = std::make_unique<runtime::DataPlane>(config, wire, listener, messenger_, nullptr);
}

std::unique_ptr<Entity> Node::make_echo(const Context& /*context*/) {
  return std::make_unique<Echo>();
}

std::unique_ptr<Entity> Node::make_counting_echo(const Context& /*context*/) {
  return std::make_unique<CountingEcho>();
}

void Node::start(Time now, Create create) {
  plane_->begin(now_ = now);
  EntityType type;
  type.name = kType;
  type.options.shard_count = kShards;
  type.options.remember = plane_->config().remember.custom != nullptr;
  if (plane_->config().store.custom != nullptr) type.options.persistence = Persistence::state;
  type.create = std::move(create);
  (void)plane_->host(std::move(type));
  take_shards();
  plane_->end();
}

void Node::start_with_worker(Time now) {
  plane_->begin(now_ = now);
  plane_->front().on_frame(kWorker, false, worker_.hello({kType, kShards}, kWorker + index_));
  take_shards();
  plane_->end();
}

void Node::take_shards() {
  const NodeKey self = info_of(index_).key;
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    if (owner_of(shard) != index_) continue;
    plane_->cluster().on_region_command(
        self, RehomeShard{{kType, ShardId{shard}}, kShards, kGeneration, {}});
  }
  plane_->cluster().on_table(table_of_all());
  for (std::size_t other = 0; other < kNodes; ++other) {
    if (other != index_) plane_->cluster().connect(info_of(other));
  }
}

void Node::connect(Time now) {
  plane_->begin(now);
  for (std::size_t other = 0; other < kNodes; ++other) {
    if (other != index_) plane_->links().on_connected(info_of(other).key);
  }
  plane_->end();
}

void Node::pass(Time now) {
  plane_->begin(now_ = now);
  to_worker_.drain([&](std::string_view frame) {
    plane_->look(now);
    plane_->front().on_frame(kWorker, false, worker_.answer(frame));
  });
  from_client.drain([&](std::string_view frame) {
    plane_->look(now);
    plane_->front().on_frame(kClient, false, frame);
  });
  for (std::size_t peer = 0; peer < kNodes; ++peer) {
    from_peers[peer].drain([&](std::string_view frame) {
      plane_->look(now);
      plane_->peers().on_frame(static_cast<std::uint32_t>(peer), frame);
    });
    answers[peer].drain([&](std::string_view frame) {
      plane_->look(now);
      plane_->links().on_frame(info_of(peer).key, frame);
    });
  }
  plane_->end();
}

bool Node::idle() const {
  for (const auto* queues : {&from_peers, &answers}) {
    for (const Frames& queue : *queues) {
      if (!queue.empty()) return false;
    }
  }
  return from_client.empty() && to_worker_.empty();
}

bool Node::send_front(std::uint32_t connection, bool, std::string_view frame) {
  connection == kWorker ? to_worker_.push(frame) : network_.to_client(index_, frame);
  return true;
}
bool Node::send_peer(std::uint32_t connection, std::string_view frame) {
  network_.back_to_peer(index_, connection, frame);
  return true;
}
bool Node::send_link(NodeKey node, std::string_view frame) {
  network_.to_peer(index_, node, frame);
  return true;
}
void Node::open_link(const NodeInfo&) {}
void Node::close_link(NodeKey) {}
void Node::kick_front(std::uint32_t) {}

// Nothing is to go wrong here: what does makes the figures worthless.
void Node::log(LogLevel level, std::string_view event, std::string text) {
  if (level < LogLevel::warn) return;
  std::fprintf(stderr, "node %zu: %.*s %s\n", index_, static_cast<int>(event.size()), event.data(),
               text.c_str());
  std::exit(1);
}

}  // namespace shardbus::bench
