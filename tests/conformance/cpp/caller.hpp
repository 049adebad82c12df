#pragma once

#include <chrono>
#include <string>

#include "labelled.hpp"
#include "lines.hpp"
#include "shardbus/client.hpp"

namespace conformance {

// The commands that use a shardbus::Client. Each returns its result, or throws.
class Caller {
 public:
  Json connect(const Json& command);
  Json close(const Json& command);
  // Returns at once, and writes the result when the reply arrives.
  void start_ask(const Json& command);
  void start_enqueue(const Json& command);
  Json tell(const Json& command);
  Json flush(const Json& command);
  Json load(const Json& command);
  Json read(const Json& command);

 private:
  struct Record {
    int total = 0;
    std::chrono::sys_seconds at;
    MSGPACK_DEFINE_MAP(total, at)
  };

  shardbus::EntityRef entity(const Json& command, const std::string& id_suffix = {});

  Labelled<shardbus::Client> clients_;
  Labelled<shardbus::Watch<Record>> watches_;
};

}  // namespace conformance
