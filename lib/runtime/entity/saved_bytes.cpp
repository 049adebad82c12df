#include "runtime/entity/saved_bytes.hpp"

#include <algorithm>
#include <map>
#include <msgpack.hpp>
#include <set>
#include <span>

#include "wire/value_hash.hpp"

namespace shardbus::runtime {

namespace {

using Tree = msgpack::object;

// An entity with a format of its own counts as one binary value.
Tree tree_of(msgpack::zone& zone, std::string_view bytes) {
  constexpr std::size_t kDepthMax = 256;
  const std::size_t size = bytes.size();
  const Tree binary(msgpack::type::raw_ref(bytes.data(), static_cast<std::uint32_t>(size)));
  try {
    std::size_t read = 0;
    const Tree tree = msgpack::unpack(zone, bytes.data(), size, read, nullptr, nullptr,
                                      {size, size, size, size, size, kDepthMax});
    return read == size ? tree : binary;
  } catch (const msgpack::unpack_error&) {
    return binary;
  }
}

std::span<const Tree> items_in(const Tree& array) {
  return {array.via.array.ptr, array.via.array.size};
}

// Unlike `==`, it takes a NaN for equal to itself.
std::uint64_t hash_tree(const Tree& tree) {
  constexpr std::size_t kUsualBytes = 64;
  msgpack::sbuffer buffer(kUsualBytes);
  msgpack::pack(buffer, tree);
  return wire::hash_value({buffer.data(), buffer.size()}, 1);
}

std::string step_to(const Tree& key) {
  constexpr std::size_t kShown = 64;
  if (key.type == msgpack::type::STR) return "." + key.as<std::string>().substr(0, kShown);
  return key.type == msgpack::type::POSITIVE_INTEGER ? "[" + std::to_string(key.via.u64) + "]"
                                                     : "[...]";
}

std::optional<std::string> path_to_difference(const Tree& one, const Tree& other,
                                              ArrayOrder order) {
  if (one.type == msgpack::type::MAP && other.type == one.type) {
    std::multimap<std::uint64_t, const msgpack::object_kv*> unmatched;
    for (const auto& entry : other.via.map) unmatched.emplace(hash_tree(entry.key), &entry);
    for (const auto& [key, value] : one.via.map) {
      const auto match = unmatched.extract(hash_tree(key));
      if (match.empty()) return step_to(key);
      if (const auto path = path_to_difference(value, match.mapped()->val, order))
        return step_to(key) + *path;
    }
    return unmatched.empty() ? std::nullopt
                             : std::optional(step_to(unmatched.begin()->second->key));
  }
  if (one.type != msgpack::type::ARRAY || other.type != one.type ||
      one.via.array.size != other.via.array.size)
    return hash_tree(one) == hash_tree(other) ? std::nullopt : std::optional<std::string>("");
  const auto hashes = [](const Tree& array) {
    std::multiset<std::uint64_t> all;
    for (const Tree& item : items_in(array)) all.insert(hash_tree(item));
    return all;
  };
  if (order == ArrayOrder::ignored && hashes(one) == hashes(other)) return std::nullopt;
  for (std::size_t i = 0; i < one.via.array.size; ++i) {
    if (const auto path = path_to_difference(items_in(one)[i], items_in(other)[i], order))
      return "[" + std::to_string(i) + "]" + *path;
  }
  return std::nullopt;
}

bool any_leaf(const Tree& tree, bool (*test)(const Tree&)) {
  const auto within = [test](const Tree& part) { return any_leaf(part, test); };
  if (tree.type == msgpack::type::ARRAY) return std::ranges::any_of(items_in(tree), within);
  if (tree.type != msgpack::type::MAP) return test(tree);
  return std::ranges::any_of(std::span(tree.via.map.ptr, tree.via.map.size), within,
                             &msgpack::object_kv::val);
}

std::string_view leaf_bytes(const Tree& leaf) {
  if (leaf.type == msgpack::type::EXT) return {leaf.via.ext.data(), leaf.via.ext.size};
  const bool has_bytes = leaf.type == msgpack::type::STR || leaf.type == msgpack::type::BIN;
  return has_bytes ? leaf.as<std::string_view>() : std::string_view();
}

double leaf_number(const Tree& leaf) {
  switch (leaf.type) {
    case msgpack::type::BOOLEAN:
      return leaf.via.boolean ? 1 : 0;
    case msgpack::type::POSITIVE_INTEGER:
    case msgpack::type::NEGATIVE_INTEGER:
    case msgpack::type::FLOAT32:
    case msgpack::type::FLOAT64:
      return leaf.as<double>();
    default:
      return 0;
  }
}

bool leaf_is_set(const Tree& leaf) {
  return leaf_number(leaf) != 0 || leaf_bytes(leaf).find_first_not_of('\0') != std::string::npos;
}

bool leaf_may_be_time(const Tree& leaf) {
  constexpr double kSecondsIn2020 = 1.6e9;
  const std::string_view text = leaf_bytes(leaf);
  const bool is_date = text.size() >= 10 && text[0] == '2' && text[4] == '-' && text[7] == '-';
  return is_date || leaf_number(leaf) > kSecondsIn2020 ||
         (leaf.type == msgpack::type::EXT && leaf.via.ext.type() == -1 && leaf_is_set(leaf));
}

}  // namespace

[[gnu::cold]] std::optional<std::string> differing_field(std::string_view one,
                                                         std::string_view other, ArrayOrder order) {
  msgpack::zone zone;
  const auto path = path_to_difference(tree_of(zone, one), tree_of(zone, other), order);
  return path ? std::optional("state" + *path) : std::nullopt;
}

bool is_blank_state(std::string_view state) {
  msgpack::zone zone;
  return !any_leaf(tree_of(zone, state), leaf_is_set);
}

bool may_hold_time(std::string_view state) {
  msgpack::zone zone;
  return any_leaf(tree_of(zone, state), leaf_may_be_time);
}

}  // namespace shardbus::runtime
