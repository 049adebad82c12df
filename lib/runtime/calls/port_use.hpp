// What a node knows about the reply ports that one method of a durable type keeps.
#pragma once

namespace shardbus::runtime {

struct PortUse {
  bool kept = false;             // and the type has not declared that nothing should wait for them
  bool hook_may_answer = false;  // it has a deactivation hook, no declaration and no callbacks
  bool handlers_answer = false;  // so the entity holds them where its hook can reach them

  // Whether moves and stops wait for them. In doubt they do, because that loses only time.
  [[nodiscard]] bool is_awaited() const { return kept && !(hook_may_answer && handlers_answer); }
};

}  // namespace shardbus::runtime
