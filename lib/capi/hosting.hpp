// Entities whose code is a table of C callbacks.
#pragma once

#include <optional>
#include <string>

#include "capi/boundary.hpp"
#include "shardbus/entity.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_context {
  const shardbus::Context* entity = nullptr;  // null in save, load, apply and view
  shardbus::DeliveryPort* port = nullptr;     // only in handle
  bool port_kept = false;
  shardbus_caller caller{};  // filled when it is asked for
  std::optional<std::string> result{};
  std::string failure{};
  std::string details{};  // of a rejection
};

namespace shardbus::capi {

// Throws std::invalid_argument.
EntityType entity_type_of(const shardbus_entity_type* given);

}  // namespace shardbus::capi
