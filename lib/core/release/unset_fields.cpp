#include "core/release/unset_fields.hpp"

#include <map>

#include "core/release/shape.hpp"
#include "wire/patch.hpp"

namespace shardbus::release {
namespace {

struct UnsetTree {
  bool removed = false;
  std::map<std::string, UnsetTree> parts;  // by the packed key or index, in its shortest form
};

UnsetTree read_unset(std::string_view packed, int depth) {
  constexpr int kUnsetDepthMax = 64;
  UnsetTree tree;
  tree.removed = packed == "\xc3";
  if (packed.empty() || form_of(packed) != Form::map || depth == kUnsetDepthMax) return tree;
  wire::Cursor in(packed);
  for (std::uint32_t left = in.map(); left > 0; --left) {
    const std::string_view key = wire::take_value(in);
    const std::string_view part = wire::take_value(in);
    if (!in.ok()) return {};
    tree.parts[shortest(key)] = read_unset(part, depth + 1);
  }
  return tree;
}

const UnsetTree* unset_part(const UnsetTree& tree, const std::string& key) {
  auto found = tree.parts.find(key);
  if (found == tree.parts.end()) found = tree.parts.find("\xc0");
  return found == tree.parts.end() ? nullptr : &found->second;
}

void write_given(std::string_view value, const UnsetTree* tree, std::string& out) {
  const bool is_map = form_of(value) == Form::map;
  if (tree == nullptr || tree->parts.empty() || (!is_map && form_of(value) != Form::array))
    return (void)out.append(value);
  wire::Cursor in(value);
  const std::uint32_t size = is_map ? in.map() : in.array();
  std::string kept;
  std::size_t count = 0;
  for (std::uint32_t i = 0; i < size; ++i) {
    const std::string_view key = is_map ? wire::take_value(in) : "";
    const std::string_view item = wire::take_value(in);
    std::string name = is_map ? shortest(key) : "";
    if (!is_map) wire::Writer(name).uint(i);
    const UnsetTree* const part = unset_part(*tree, name);
    if (is_map && part != nullptr && part->removed) continue;
    write_given(item, part, kept.append(key));
    ++count;
  }
  is_map ? wire::Writer(out).map(count) : wire::Writer(out).array(count);
  out.append(kept);
}

}  // namespace

std::string without_unset(std::string_view payload, std::string_view unset) {
  wire::Cursor in(payload);
  if (payload.empty() || wire::take_value(in).size() != payload.size()) return std::string(payload);
  const UnsetTree tree = read_unset(unset, 0);
  std::string out;
  write_given(payload, &tree, out);
  return out;
}

}  // namespace shardbus::release
