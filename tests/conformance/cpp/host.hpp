#pragma once

#include "labelled.hpp"
#include "lines.hpp"
#include "shardbus/node.hpp"

namespace conformance {

// The commands `host` and `stop`. C++ has no worker, so a node joins the broker's cluster instead.
class Host {
 public:
  Json host(const Json& command);
  Json stop(const Json& command);

 private:
  Labelled<shardbus::Node> nodes_;
};

}  // namespace conformance
