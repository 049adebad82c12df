// For the reserved methods of an entity that need a right of their own.
#pragma once

#include "runtime/net/links.hpp"

namespace shardbus::runtime {

// Fails unless the asker's node has checked that right. One before 0.4.0 would pass on the request
// of any client that may call the entity. `action` is a verb for the error.
inline Status require_checked_asker(const DataContext& context, Links& links, NodeKey asker,
                                    const char* action) {
  if (context.has_member_before_0_4) {
    return {Errc::version_mismatch,
            std::string("a member is older than 0.4.0; upgrade all nodes to ") + action};
  }
  if (asker == context.self()) return {};
  // Its digest may not have come yet.
  if (links.knows(asker) && links.at(asker).features() && links.at(asker).features()->close)
    return {};
  return {Errc::not_ready, "the version of the node that was asked is not known yet; try again"};
}

}  // namespace shardbus::runtime
