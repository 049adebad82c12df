#include "daemon/pubsub_options.hpp"

namespace shardbusd {

std::vector<Option> pubsub_options() {
  using O = DaemonOptions;
  constexpr std::uint64_t kTenYears = 1000ULL * 3600 * 24 * 3650;
  return {
      {"builtin_topic", [](O& o) -> Field { return &o.builtin_topic; },
       "Host the entity type topic, which stores what is published to it."},
      {"topic_keep_events", [](O& o) -> Field { return &o.topic.events; },
       "Messages that each topic of builtin_topic keeps; -1: any number.", 0, 1'000'000'000},
      {"topic_keep_age", [](O& o) -> Field { return &o.topic.age; },
       "How long a topic of builtin_topic keeps a message; 0ms: for ever.", 0, kTenYears},
      {"pull_listen", [](O& o) -> Field { return &o.ports.pull_listen; },
       "Address that takes tells from PUSH sockets; empty: none.", 0, 256, Form::optional_address},
      {"pub_listen", [](O& o) -> Field { return &o.ports.pub_listen; },
       "Address that sends committed events to SUB sockets; empty: none.", 0, 256,
       Form::optional_address},
      {"pub_type", [](O& o) -> Field { return &o.ports.pub_types; },
       "Entity types whose events pub_listen sends.", 1, 64},
  };
}

}  // namespace shardbusd
