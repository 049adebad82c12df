// TYPE:NUMBER on the command line.
#pragma once

#include <cstdint>
#include <string>

namespace shardbusctl {

struct ShardArgument {
  std::string type;
  std::uint32_t number = 0;
};

// Any other text ends the command.
ShardArgument parse_shard(const std::string& text);

}  // namespace shardbusctl
