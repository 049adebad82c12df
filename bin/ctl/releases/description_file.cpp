#include "ctl/releases/description_file.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "ctl/store/open_file.hpp"
#include "ctl/text_lines.hpp"

namespace shardbusctl {
namespace {

constexpr std::size_t kDescriptionFileMibMax = 16;
constexpr const char* kDescriptionFileForm =
    R"(the JSON {"<type>": description, ...} that the language's package writes)";

std::string description_file_text(const std::string& path) {
  const OpenFile file(path == "-" ? nullptr : std::fopen(path.c_str(), "rb"));
  if (path != "-" && !file)
    throw TextInputError(std::strerror(errno) + std::string("; check the path"));
  std::string text;
  const auto take = [&text](std::string_view line, std::uint64_t number) {
    text.append(number > 1 ? "\n" : "").append(line);
    if (text.size() > kDescriptionFileMibMax << 20U) {
      throw TextInputError("it has more than " + std::to_string(kDescriptionFileMibMax) +
                           " MiB; check fewer types at once");
    }
  };
  read_lines(file ? file.get() : stdin,
             {kDescriptionFileForm, kDescriptionFileMibMax, "fewer types at once"}, take);
  return text;
}

[[noreturn]] void refuse_description_file(const std::string& what) {
  throw TextInputError(what + "; give " + kDescriptionFileForm);
}

Json parse_description_file(const std::string& text) {
  const std::size_t start = text.find_first_not_of(" \t\n");
  if (start == std::string::npos) refuse_description_file("it is empty");
  if (text[start] != '{') {
    const std::size_t size = std::min<std::size_t>(text.find('\n', start) - start, 40);
    refuse_description_file("it begins with '" + text.substr(start, size) + "' instead of {");
  }
  // This parser refuses a type that stands twice, and numbers that it would have to round.
  const auto packed = json_to_msgpack(text, kDescriptionDepthMax);
  if (!packed) refuse_description_file(packed.error().text());
  shardbus::Result<Json> all = msgpack_to_json(*packed, kDescriptionDepthMax);
  if (!all) refuse_description_file(all.error().text());
  return std::move(*all);
}

// A node takes any object without these for a type that stores nothing, which never conflicts.
void require_storage_keys(const std::string& type, const Json& description) {
  for (const char* key : {"version", "persistence"}) {
    if (description.contains(key)) continue;
    refuse_description_file("the value of '" + type + "' is not a description, as it has no `" +
                            key + "`");
  }
}

std::map<std::string, std::string> packed_descriptions(const Json& all) {
  constexpr std::size_t kNameBytesMax = 64;
  if (all.empty()) refuse_description_file("it describes no type");
  std::map<std::string, std::string> types;
  for (const auto& [name, description] : all.items()) {
    if (name.empty() || name.size() > kNameBytesMax || name.starts_with('$')) {
      refuse_description_file("'" + name +
                              "' is not a type's name, which has 1 to 64 bytes and no leading $");
    }
    require_storage_keys(name, description);
    types[name] = json_to_msgpack(description.dump(), kDescriptionDepthMax).value();
  }
  return types;
}

}  // namespace

DescriptionFile read_description_file(const std::string& path) {
  const std::string name = path == "-" ? "stdin" : path;
  try {
    return {name, packed_descriptions(parse_description_file(description_file_text(path)))};
  } catch (const TextInputError& error) {
    fail(Exit::usage, name + ": " + error.what());
  }
}

}  // namespace shardbusctl
