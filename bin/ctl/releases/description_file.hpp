// The descriptions of a build, as a language package writes them: {"<type>": description, ...}.
#pragma once

#include <map>
#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

// Shapes nest 64 deep, a record takes three levels, and a default value has its own.
inline constexpr std::size_t kDescriptionDepthMax = 256;

struct DescriptionFile {
  std::string name;                          // as errors call it
  std::map<std::string, std::string> types;  // each description as MessagePack
};

// `-` is stdin. Only a node can tell whether a description is well formed. Errors end the command.
DescriptionFile read_description_file(const std::string& path);

}  // namespace shardbusctl
