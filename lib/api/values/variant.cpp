#include "shardbus/values/variant.hpp"

#include "api/values/tree.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::detail {

std::string wrap_value(std::string_view name, std::string_view packed) {
  msgpack::sbuffer head(kSmallBuffer);
  msgpack::packer<msgpack::sbuffer>(head).pack_map(2).pack(kTypeKey).pack(name).pack(kValueKey);
  return std::string(head.data(), head.size()).append(packed);
}

std::string with_type_name(std::string_view name, std::string_view packed) {
  const StoredScope unlimited;
  msgpack::zone zone(kUnpackZone);
  const msgpack::object map = payload_tree(zone, packed, true);
  if (map.type != msgpack::type::MAP || value_at(map, kTypeKey) || value_at(map, kValueKey))
    return wrap_value(name, packed);
  msgpack::sbuffer head(kSmallBuffer);
  msgpack::packer<msgpack::sbuffer>(head).pack_map(map.via.map.size + 1).pack(kTypeKey).pack(name);
  const std::size_t old_head = packed[0] == '\xdf' ? 5 : packed[0] == '\xde' ? 3 : 1;
  return std::string(head.data(), head.size()).append(packed.substr(old_head));
}

msgpack::object without_type_name(const msgpack::object& data, msgpack::zone& zone) {
  if (type_name_of(data).empty()) return data;
  if (const msgpack::object* const wrapped = wrapped_value(data)) return *wrapped;
  msgpack::object bare = data;
  bare.via.map = {0, static_cast<msgpack::object_kv*>(
                         zone.allocate_align(data.via.map.size * sizeof(msgpack::object_kv)))};
  for (const msgpack::object_kv& pair : data.via.map) {
    if (text_of(pair.key) != kTypeKey) bare.via.map.ptr[bare.via.map.size++] = pair;
  }
  return bare;
}

void check_alternative(const Shape& variant, std::size_t index, std::string_view packed) {
  const Shape& held = variant.parts[index]();
  if (!held.name.empty() || !StoredScope::active()) return;
  msgpack::zone zone(kUnpackZone);
  const auto read = pick_alternative(variant.parts, payload_tree(zone, packed, true));
  if (read && *read == index) return;
  throw UnpackableValue("the " + std::string(held.type) + " in a variant would come back as " +
                        std::string(read ? variant.parts[*read]().type : "an error") +
                        "; wrap it in a struct");
}

}  // namespace shardbus::detail
