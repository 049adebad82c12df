// The real client plane on simulated sockets.
#pragma once

#include <map>
#include <vector>

#include "client/client_plane.hpp"
#include "sim/caller.hpp"
#include "sim/peer_context.hpp"

namespace shardbus::sim {

class SimClient final : public CancellingCaller,
                        private client::ClientPort,
                        private FrontWires::Peer {
 public:
  SimClient(PeerContext context, NodeKey key, bool smart);

  void pass(const std::function<void()>& what);
  void reset_connections();
  // Whether Client::connect would have returned.
  [[nodiscard]] bool connected() const { return connected_; }

  // --- Caller, within a pass ---
  Status tell(const Outgoing& message) override { return Status(plane_.tell(message)); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    plane_.ask(message, timeout, std::move(done));
  }
  std::uint64_t open_ask(const Outgoing& message, milliseconds timeout,
                         ReplyCallback done) override {
    return plane_.ask(message, timeout, std::move(done));
  }
  void cancel(std::uint64_t ask, std::string_view type, std::string_view id) override {
    plane_.cancel(ask, type, id);
  }
  [[nodiscard]] NodeKey caller() const override { return key_; }

 private:
  using Socket = FrontWires::Socket;

  void open(std::uint64_t peer, const std::string& address) override;
  void close(std::uint64_t peer) override;
  bool send(std::uint64_t peer, std::string_view frame) override;
  void log(LogLevel level, std::string_view event, std::string text) override;

  void on_connected(Socket socket) override;
  void on_disconnected(Socket socket) override;
  void on_frame(Socket socket, std::string_view frame) override;

  [[nodiscard]] client::PlaneSettings settings() const;
  void end_ordering(Socket socket);

  PeerContext context_;
  NodeKey key_;
  bool smart_;
  bool connected_ = false;
  client::ClientPlane plane_;
  std::map<std::uint64_t, Socket> sockets_;
  std::map<Socket, std::uint64_t> peers_;
  std::map<Socket, std::vector<Ticket>> sent_;  // in the socket's current session
  Time wake_at_ = kNever;
};

}  // namespace shardbus::sim
