// Every node that this one has heard of: how to reach it, and its newest digest.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "runtime/control/control_context.hpp"
#include "runtime/control/outbox.hpp"

namespace shardbus::control {

class Directory {
 public:
  Directory(ControlContext& context, Outbox& outbox);

  [[nodiscard]] const Digest* digest_of(NodeKey node) const;
  [[nodiscard]] const NodeInfo* info_of(NodeKey node) const;
  void note(const Digest& digest);
  void keep_digests(const std::function<bool(NodeKey)>& needed);
  void keep_infos(const std::function<bool(NodeKey)>& needed);
  void remember(const NodeInfo& node);
  void send(NodeKey to, ControlMessage message);
  [[nodiscard]] std::string name_of(NodeKey node) const;

  [[nodiscard]] const std::map<NodeKey, Digest>& digests() const { return peers_; }
  [[nodiscard]] const std::map<NodeKey, NodeInfo>& infos() const { return infos_; }

 private:
  ControlContext& context_;
  Outbox& outbox_;

  std::map<NodeKey, Digest> peers_;  // their sets brief
  std::map<NodeKey, NodeInfo> infos_;
};

}  // namespace shardbus::control
