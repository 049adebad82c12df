// PUB and SUB of a node, on the control I/O thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transport/address_picker.hpp"
#include "transport/socket.hpp"

namespace shardbus::transport {

class GossipSockets {
 public:
  // Errors: address_in_use, bad_address, exhausted.
  static Result<GossipSockets> bind(ZmqContext& context, const std::string& endpoint);

  void connect(NodeKey node, const std::string& endpoint);
  void disconnect(NodeKey node);
  // A digest of the node arrived.
  void heard(NodeKey node, Time now);
  // Connects anew to nodes that were silent for long: after a failed handshake nothing else does.
  void revive(Time now, Duration silence);
  // Resolves the names of new nodes and of those that were silent for `silence`, and moves their
  // connections. Returns what has newly gone wrong with that.
  std::vector<std::string> follow_names(Time now, Duration silence);
  // When `follow_names` is due.
  [[nodiscard]] Time next_deadline() const;
  void publish(std::string_view frame) { (void)try_send(pub_, frame); }
  // False: nothing there. Messages of several frames are dropped.
  bool receive(Frame& frame);
  // Lets the PUB take in new subscribers; they are seen only inside calls of its owner.
  void service() { (void)has_input(pub_); }
  void close() {
    pub_.close();
    sub_.close();
  }
  [[nodiscard]] std::string endpoint() const { return endpoint_; }
  [[nodiscard]] int descriptor() const { return descriptor_of(sub_); }
  [[nodiscard]] bool readable() const { return has_input(sub_); }

 private:
  void release(const std::string& address);

  Resolver* resolver_ = nullptr;
  Socket pub_;
  Socket sub_;
  std::string endpoint_;
  struct Connected {
    AddressPicker picker;
    Time alive{};  // last connect or digest
  };
  std::map<NodeKey, Connected> connected_;
};

}  // namespace shardbus::transport
