// The parts of NodeCore that let a test deploy another release.
#include "runtime/node/node_core.hpp"
#include "transport/validate.hpp"

namespace shardbus::runtime {

Status NodeCore::check_host(const EntityType& type) {
  Status outcome = transport::validate(type);
  if (!outcome) return outcome;
  if (stopped()) return fork_.stopped_error();
  link_->run_and_wait([&](DataPlane& plane) {
    if (const Result<HostedType> asked = plane.settings_of(type); !asked) outcome = asked.error();
  });
  return outcome;
}

// With the same name, it takes over any lease that this node leaves behind.
NodeOptions NodeCore::options_of_successor() const {
  NodeOptions options = options_;
  options.name = info_.name;
  options.listen = info_.front;
  options.peer_listen = info_.peer;
  options.gossip_listen = info_.gossip;
  options.store.custom = store_;
  options.remember.custom = remembered_;
  return options;
}

Result<std::shared_ptr<NodeCore>> NodeCore::start_successor(NodeOptions options) const {
  auto core = transport::make_fork_safe<NodeCore>(std::move(options));
  core->test_.unix_ms = test_.unix_ms.load();
  if (Status opened = core->open(); !opened) return opened;
  return core;
}

}  // namespace shardbus::runtime
