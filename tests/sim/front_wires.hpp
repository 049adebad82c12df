// Connections from clients and workers to the FRONT sockets of nodes.
//
// Each client or worker shares the network position of one machine, so partitions, delays and
// resets of that machine apply to it. It keeps running when the node on that machine stops.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "sim/wires.hpp"

namespace shardbus::sim {

std::string front_address(int machine);
int machine_at(const std::string& front_address);

class FrontWires final : private WireEvents {
 public:
  using Socket = std::uint64_t;
  struct Nodes {
    std::function<Port(int machine)> port;
    std::function<void(int machine, std::uint32_t connection, std::string frame)> on_frame;
  };
  class Peer {
   public:
    virtual ~Peer() = default;
    virtual void on_connected(Socket socket) = 0;
    virtual void on_disconnected(Socket socket) = 0;  // or refused
    virtual void on_frame(Socket socket, std::string_view frame) = 0;
  };

  FrontWires(Events& clock, Random& random, Network& network, Nodes nodes)
      : nodes_(std::move(nodes)), wires_(clock, random, network, *this) {}

  // The socket reconnects by itself until it is closed.
  Socket open(Peer& peer, int from, int to);
  void close(Socket socket);
  void reset(Socket socket);
  bool send(Socket socket, std::string_view frame);
  // False as soon as the node's end is gone, even if the peer cannot know yet.
  [[nodiscard]] bool established(Socket socket) const;
  // For the nodes' ends, and for faults.
  [[nodiscard]] Wires& wires() { return wires_; }

 private:
  struct Owner {
    Peer* peer = nullptr;
    int machine = 0;
  };

  [[nodiscard]] Port port(int machine) const override { return nodes_.port(machine); }
  void on_connected(int, NodeKey socket) override { peer(socket).on_connected(socket.value); }
  void on_disconnected(int, NodeKey socket) override { peer(socket).on_disconnected(socket.value); }
  void on_link_frame(int, NodeKey socket, std::string frame) override {
    peer(socket).on_frame(socket.value, frame);
  }
  void on_peer_frame(int machine, std::uint32_t connection, std::string frame) override {
    nodes_.on_frame(machine, connection, std::move(frame));
  }
  Peer& peer(NodeKey socket) { return *owners_.at(socket.value).peer; }

  Nodes nodes_;
  Wires wires_;  // names a dealer by a NodeKey, which here holds the socket number
  std::map<Socket, Owner> owners_;
  Socket last_socket_ = 0;
};

}  // namespace shardbus::sim
