// Three nodes' data planes and a client's plane, joined by queues instead of sockets: all of our
// own code on an ask's way, and nothing of the operating system.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/client_plane.hpp"
#include "path/node.hpp"

namespace shardbus::bench {

struct Hosting {
  bool remember = false;
  bool durable = false;  // every ask commits a state to a store in memory
  bool worker = false;   // each node has a worker that runs its entities
};

class Cluster final : public Network, private client::ClientPort {
 public:
  // A smart client sends to owners, another one all to the first node. All is settled when it
  // returns: sessions, links, table, entities. `payload`: bytes of each ask and answer.
  Cluster(bool smart, std::size_t entities, std::size_t payload = 40, Hosting hosting = {});

  // Asks the entities in turn, `window` at a time, until `asks` have come back: through the client,
  // or from the first node's own process to entities that it owns.
  void ask_by_client(std::uint64_t asks, std::uint64_t window);
  void ask_at_home(std::uint64_t asks, std::uint64_t window);
  // Tells them in turn, and lets the nodes read after each `window`.
  void tell_by_client(std::uint64_t tells, std::uint64_t window);

  void to_client(std::size_t node, std::string_view frame) override;
  void to_peer(std::size_t from, NodeKey to, std::string_view frame) override;
  void back_to_peer(std::size_t from, std::size_t to, std::string_view frame) override;

 private:
  void open(std::uint64_t, const std::string&) override {}
  void close(std::uint64_t) override {}
  bool send(std::uint64_t peer, std::string_view frame) override;
  void log(LogLevel, std::string_view event, std::string text) override;

  void settle();
  void pass_nodes();
  void pass_client();
  void ask_one();
  void ask_one_at_home();
  template <class AskOne>
  ReplyCallback then(AskOne next);

  client::ClientPlane client_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::array<Frames, kNodes> from_nodes_;
  Time now_ = Time{} + std::chrono::hours(1);
  std::vector<std::string> ids_, home_ids_;
  const std::string payload_;
  std::uint64_t to_send_ = 0, open_ = 0, next_ = 0;
};

}  // namespace shardbus::bench
