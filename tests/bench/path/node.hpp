// One node of the cluster in memory: a data plane whose frames go to whoever they are for.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "path/worker.hpp"
#include "runtime/data/data_plane.hpp"

namespace shardbus::bench {

inline constexpr std::size_t kNodes = 3;
inline constexpr std::uint32_t kShards = 64;
inline constexpr const char* kType = "echo";

const NodeInfo& info_of(std::size_t node);
std::size_t owner_of(std::uint32_t shard);
AllocationTable table_of_all();

class Network {
 public:
  virtual ~Network() = default;
  virtual void to_client(std::size_t node, std::string_view frame) = 0;
  virtual void to_peer(std::size_t from, NodeKey to, std::string_view frame) = 0;
  virtual void back_to_peer(std::size_t from, std::size_t to, std::string_view frame) = 0;
};

// Frames that wait to be read. The strings are kept, as a socket's buffers are.
class Frames {
 public:
  void push(std::string_view frame) {
    if (size_ == frames_.size()) frames_.emplace_back();
    frames_[size_++].assign(frame);
  }
  template <class Read>
  void drain(Read read) {
    for (std::size_t i = 0; i < size_; ++i) read(std::string_view(frames_[i]));
    size_ = 0;
  }
  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  std::vector<std::string> frames_;
  std::size_t size_ = 0;
};

class Node final : private runtime::WirePort, private runtime::DataListener {
 public:
  // With the first store, the type is remembered. With the second, it is durable.
  Node(std::size_t index, Network& network, std::shared_ptr<RememberStore> remembered = nullptr,
       std::shared_ptr<Store> store = nullptr);

  using Create = std::function<std::unique_ptr<Entity>(const Context&)>;
  static std::unique_ptr<Entity> make_echo(const Context& context);
  // An echo whose state changes with every call.
  static std::unique_ptr<Entity> make_counting_echo(const Context& context);

  // Hosts the type and takes over its shards of the table.
  void start(Time now, Create create = make_echo);
  void start_with_worker(Time now);
  void connect(Time now);
  // Reads all that has come, in one pass.
  void pass(Time now);
  [[nodiscard]] bool idle() const;
  [[nodiscard]] runtime::DataPlane& plane() { return *plane_; }

  Frames from_client;
  std::array<Frames, kNodes> from_peers;  // on links of the others
  std::array<Frames, kNodes> answers;     // on our own links

 private:
  void take_shards();

  bool send_front(std::uint32_t connection, bool delimited, std::string_view frame) override;
  bool send_peer(std::uint32_t connection, std::string_view frame) override;
  bool send_link(NodeKey node, std::string_view frame) override;
  void open_link(const NodeInfo& node) override;
  void close_link(NodeKey node) override;
  void kick_front(std::uint32_t connection) override;
  [[nodiscard]] bool front_is_gone(std::uint32_t) const override { return false; }
  void on_control(NodeKey, ControlMessage) override {}
  void on_traffic(NodeKey) override {}
  void on_link_lost(NodeKey) override {}
  void on_hosted_types(std::vector<HostedType>) override {}
  void on_admin(runtime::AdminCall) override {}
  void log(LogLevel level, std::string_view event, std::string text) override;
  [[nodiscard]] bool awake(Time) const override { return true; }

  std::size_t index_;
  Network& network_;
  Time now_{};
  EchoWorker worker_;
  Frames to_worker_;
  std::shared_ptr<runtime::NodeMessenger> messenger_;
  std::unique_ptr<runtime::DataPlane> plane_;
};

}  // namespace shardbus::bench
