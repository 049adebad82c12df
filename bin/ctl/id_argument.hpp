// An entity id on the command line, where --hex makes room for bytes that no argument can hold.
#pragma once

#include <nlohmann/json.hpp>
#include <shardbus/codec.hpp>
#include <string>

#include "ctl/id_text.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

// Fails with Exit::usage if `hex` is set and the id is not hexadecimal.
inline Json id_argument(const std::string& id, bool hex) {
  if (!hex) return id_json(id);
  if (id.find_first_not_of("0123456789abcdefABCDEF") != std::string::npos || id.size() % 2 != 0)
    fail(Exit::usage, "--hex: '" + id + "' is not two hexadecimal digits per byte");
  return {{"$bin", id}};
}

// For an id as `id_json` or `id_argument` gives it.
inline std::string bytes_of_id(const Json& id) {
  return shardbus::unpack<std::string>(json_to_msgpack(id.dump()).value()).value();
}

}  // namespace shardbusctl
