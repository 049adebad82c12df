// describe_as_json.
#include "api/describe/type_description.hpp"
#include "shardbus/detail/json_writer.hpp"

namespace shardbus {

std::string describe_as_json(const std::vector<EntityType>& types) {
  constexpr detail::JsonStyle kStyle{.gaps = detail::JsonGaps::unchecked, .spaced = true};
  std::string json = "{";
  for (const EntityType& type : types) {
    detail::write_json(json.append(&type == types.data() ? "\n  " : ",\n  "),
                       msgpack::object(std::string_view(type.name)), kStyle);
    const std::string packed = detail::packed_description(type);
    detail::write_json(json.append(": "), *msgpack::unpack(packed.data(), packed.size()), kStyle);
  }
  return json + "\n}\n";
}

}  // namespace shardbus
