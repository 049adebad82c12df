// Packs a state with only the changed entries of its Maps. A detail of entity.hpp.
#pragma once

#include "shardbus/values/patch_format.hpp"
#include "shardbus/values/stored.hpp"

namespace shardbus::detail {

// `part`: a member `state` that is not stored, because it may not be the whole state.
enum class SavedAs : std::uint8_t { unsupported, whole, patch, unchanged, part };

// Whether it is a Map, or reaches one through fields alone.
SHARDBUS_EXPORT bool has_map_field(const Shape& shape);
// Whether a const reference to such a value may allow changing it.
SHARDBUS_EXPORT bool may_change_through_const(const Shape& shape);

struct PatchPass {
  bool whole = false;
  std::uint32_t edits = 0;
  std::vector<const void*> maps{};
};

// It descends only into the fields of structs, where a Map cannot change its place unnoticed.
class PatchPacker : public msgpack::packer<ExactStream> {
 public:
  using Exact = msgpack::packer<ExactStream>;
  explicit PatchPacker(PatchPass& pass) : Exact(pack_buffer()), pass_(pass) {}

  template <class T>
  PatchPacker& pack(const T& value) {
    if constexpr (InstanceOf<T, Map>) {
      pass_.maps.push_back(&value);
      if (value.pack_changes(*this, pass_.whole)) ++pass_.edits;
    } else if constexpr (MacroRecord<T>) {
      has_map_field(shape_of<T>()) ? value.msgpack_pack(*this) : void(Exact::pack(value));
    } else {
      Exact::pack(value);
    }
    return *this;
  }

 private:
  PatchPass& pass_;
};

// For one activation. Each patch applies to what the call before it returned.
class SHARDBUS_EXPORT Patcher {
 public:
  // Throws as `pack_stored` does.
  template <class State>
  SavedAs save(const State& state, std::string& out) {
    return save(
        &state,
        [](const void* value, PatchPass& pass) {
          return pack_stored(Patched<State>{*static_cast<const State*>(value), pass});
        },
        out);
  }

 private:
  template <class State>
  struct Patched {
    template <class Packer>
    void msgpack_pack(Packer& /*to*/) const {
      PatchPacker(pass).pack(state);
    }
    const State& state;
    PatchPass& pass;
  };
  SavedAs save(const void* state, std::string_view (*pack)(const void*, PatchPass&),
               std::string& out);

  std::string unchanged_;  // how the state packs if nothing changes
  std::vector<const void*> maps_;
};

}  // namespace shardbus::detail
