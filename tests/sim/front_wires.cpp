#include "sim/front_wires.hpp"

namespace shardbus::sim {
namespace {

constexpr int kFirstPort = 7000;

}  // namespace

std::string front_address(int machine) {
  return "tcp://10.0.0.1:" + std::to_string(kFirstPort + machine);
}

int machine_at(const std::string& front_address) {
  return std::stoi(front_address.substr(front_address.rfind(':') + 1)) - kFirstPort;
}

FrontWires::Socket FrontWires::open(Peer& peer, int from, int to) {
  const Socket socket = ++last_socket_;
  owners_[socket] = {&peer, from};
  wires_.open(from, NodeKey{socket}, to);
  return socket;
}

void FrontWires::close(Socket socket) {
  wires_.close(owners_.at(socket).machine, NodeKey{socket});
  owners_.erase(socket);
}

void FrontWires::reset(Socket socket) {
  wires_.kick(wires_.connection_of(owners_.at(socket).machine, NodeKey{socket}));
}

bool FrontWires::send(Socket socket, std::string_view frame) {
  return wires_.send(owners_.at(socket).machine, NodeKey{socket}, frame);
}

bool FrontWires::established(Socket socket) const {
  return !wires_.gone(wires_.connection_of(owners_.at(socket).machine, NodeKey{socket}));
}

}  // namespace shardbus::sim
