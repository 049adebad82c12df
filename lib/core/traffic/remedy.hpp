// Which remedy fits a busy key.
#pragma once

#include <string_view>

namespace shardbus::core {

struct KeyLoad {
  double rate = 0;  // per second
  double mean_node_rate = 0;
  double reads = 0;            // 0..1
  double handler_seconds = 0;  // their mean
  bool is_split = false;
};

// Both point to static storage.
struct Remedy {
  std::string_view name;
  std::string_view advice;
};

Remedy remedy_for(const KeyLoad& key);

// Whether a method that is not declared read-only is named like one: "get", "get_cart", "listAll".
bool is_named_as_read(std::string_view method);

}  // namespace shardbus::core
