// From a packed view to JSON.
#include "shardbus/detail/json_writer.hpp"
#include "runtime/views/view_json.hpp"
#include "shardbus/codec.hpp"
#include "wire/cursor.hpp"

namespace shardbus::runtime {
namespace {

constexpr detail::JsonStyle kStoredViewStyle{.gaps = detail::JsonGaps::refused,
                                             .times = detail::JsonTimes::one_width,
                                             .depth_max = kViewDepthMax,
                                             .short_floats = true};

Status view_too_large(std::size_t bytes) {
  return {Errc::too_large, "the view has " + std::to_string(bytes) +
                               " bytes, and the limit is 64 KiB; return fewer fields"};
}

}  // namespace

Result<std::string> view_to_json(std::string_view packed) {
  std::string json;
  if (packed == pack_nothing()) return json;
  if (packed.size() > kViewBytesMax) return view_too_large(packed.size());
  try {
    wire::Cursor whole(packed);
    whole.skip(std::uint64_t{2} * whole.map());
    if (!whole.ok() || whole.remaining() > 0)
      throw detail::UnfitForJson{"is not a map; return named fields, or null for no view"};
    msgpack::zone zone(detail::kUnpackZone);
    json.reserve(2 * packed.size());
    detail::write_json(json, detail::payload_tree(zone, packed, true), kStoredViewStyle);
  } catch (const detail::UnfitForJson& unfit) {
    return Status(Errc::handler_failed, "view()" + unfit.path + " " + unfit.problem);
  } catch (const std::exception& error) {
    return Status(Errc::handler_failed, std::string("view() cannot be decoded: ") + error.what());
  }
  if (json.size() > kViewBytesMax) return view_too_large(json.size());
  return json;
}

}  // namespace shardbus::runtime
