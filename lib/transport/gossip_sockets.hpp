// PUB and SUB of a node, on the control I/O thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transport/address_picker.hpp"
#include "transport/key_search.hpp"
#include "transport/publisher.hpp"

namespace shardbus::transport {

class GossipSockets {
 public:
  // `guard`: null admits everybody. Errors: address_in_use, bad_address, exhausted.
  static Result<GossipSockets> bind(ZmqContext& context, const std::string& endpoint,
                                    Guard* guard = nullptr);

  void connect(NodeKey node, const std::string& endpoint);
  void disconnect(NodeKey node);
  // A digest of the node arrived.
  void heard(NodeKey node, Time now);
  // Silence counts from now on, because none was expected to speak.
  void excuse_silence(Time now);
  // Receives only the frames that start with one of these bytes, or all if there is none. A frame
  // that both the old and the new choice include is not lost by the change.
  void set_topics(std::string_view first_bytes);
  // Connects anew to nodes that were silent for long: after a failed handshake nothing else does.
  void revive(Time now, Duration silence);
  // Resolves the names of new nodes and of those that were silent for `silence`, and moves their
  // connections. Returns what has newly gone wrong with that.
  std::vector<std::string> follow_names(Time now, Duration silence);
  // When `follow_names` is due.
  [[nodiscard]] Time next_deadline() const;
  void publish(std::string_view frame) { pub_.publish(frame); }
  // False: nothing there. Messages of several frames are dropped.
  bool receive(Frame& frame);
  // Takes in new subscribers, and tries the next key where a handshake has failed.
  void service(Time now);
  // After the keyring has changed: ends the connections from and to keys that are no longer in it.
  void close_revoked();
  void close() {
    pub_.close();
    sub_.close();
  }
  [[nodiscard]] std::string endpoint() const { return pub_.endpoint(); }
  [[nodiscard]] int descriptor() const { return descriptor_of(sub_.socket()); }
  [[nodiscard]] int events_descriptor() const { return descriptor_of(sub_.events()); }
  [[nodiscard]] bool readable() const {
    return has_input(sub_.socket()) || has_input(sub_.events());
  }

 private:
  GossipSockets(ZmqContext& context, Publisher pub, MonitoredSocket sub)
      : context_(&context), pub_(std::move(pub)), sub_(std::move(sub)) {}
  void dial(const std::string& address);
  void redial(const std::string& address);
  void release(const std::string& address);

  ZmqContext* context_;
  Publisher pub_;
  MonitoredSocket sub_;
  std::vector<std::string> topics_{""};
  std::map<std::string, KeySearch> dialled_;  // by address
  struct Connected {
    AddressPicker picker;
    Time alive{};  // last connect or digest
  };
  std::map<NodeKey, Connected> connected_;
};

}  // namespace shardbus::transport
