#include "shardbus/values/stored.hpp"

namespace shardbus::detail {
namespace {

[[noreturn]] void throw_misfit(const std::string& problem) {
  throw ResultError(
      {Errc::decode_failed,
       problem + "; after changing a stored type, raise the version and set TypeOptions::upgrade"});
}

}  // namespace

StoredData::StoredData(std::string_view bytes, Fit fit) : fit_(fit), empty_(bytes.empty()) {
  const StoredScope scope;
  try {
    if (!empty_) tree_ = payload_tree(zone_, bytes, true);
  } catch (const msgpack::unpack_error& error) {
    throw ResultError({Errc::decode_failed, std::string("the data is damaged: ") + error.what()});
  }
}

void StoredData::read_fieldless(std::string_view type, std::string_view name) {
  Shape shape(type);
  shape.kind = Shape::Kind::record;
  shape.name = name;
  if (const Status fits = check_fit(shape, tree_, fit_); !fits) throw_misfit(fits.text());
}

void StoredData::read(const Shape& shape, void* into, void (*convert)(msgpack::object&, void*)) {
  const StoredScope scope;
  // A hand-written type may write nil when it is empty, and expect never to decode that.
  if (empty_ || (tree_.is_nil() && shape.kind == Shape::Kind::opaque)) return;
  if (const Status fits = check_fit(shape, tree_, fit_); !fits) throw_misfit(fits.text());
  try {
    convert(tree_, into);
  } catch (const std::bad_cast&) {
    throw_misfit("the data does not fit " + std::string(shape.type));
  } catch (const std::exception& error) {
    throw_misfit(error.what());
  }
}

}  // namespace shardbus::detail
