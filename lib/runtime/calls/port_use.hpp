// What a node has seen of the reply ports that one method of a durable type keeps.
#pragma once

namespace shardbus::runtime {

struct PortUse {
  bool kept = false;  // by a host whose stop waits for them
  bool hook_may_answer =
      false;  // the type has a deactivation hook, and no callback has sent anything
  bool handlers_answer = false;  // for clients, so a move would wait in vain
};

}  // namespace shardbus::runtime
