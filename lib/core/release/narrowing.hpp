// Turns a value of one release into the value that a host of another release can read.
#pragma once

#include <utility>

#include "core/release/shape.hpp"

namespace shardbus::release {

// The fields that were hidden from a record, and from the records directly inside it.
struct HiddenFields {
  [[nodiscard]] bool empty() const { return own.empty() && inner.empty(); }

  std::vector<std::pair<std::string, std::string>> own{};  // names and packed values
  std::string signed_key{};  // of the first of those, if it began its map in the widest form
  std::vector<HiddenFields> inner{};
  std::string name{};  // of its field, if it is one of those
};

// What happens to a field that only the other release declares, unless it has its default value.
enum class ExtraFields : std::uint8_t {
  refuse,
  hide,  // if only plain records enclose it; otherwise refuse
  drop,
  hide_any,  // like `hide`, and also a field that neither release declares
};

struct Narrowed {
  std::string value;
  std::string lack{};  // what the host cannot read, such as "the field `note`"; then no `value`
};

// Keeps the widths of maps and arrays, and a first key in the widest form, because Go and
// TypeScript give them a meaning. Acts only on what `other` declares and `own` does not. Everything
// else stays as it is, for the host to accept or refuse, and so do bytes that are no value.
// `hidden` may be null.
Narrowed narrow(std::string_view value, const Shape& own, const Shape& other, ExtraFields extra,
                HiddenFields* hidden = nullptr);

// Whether `hide_any` would find anything. It copies nothing, so it suits a large value.
bool has_undeclared_fields(std::string_view value, const Shape& own);

// Puts the fields back into a state, or into the state of a patch, that the host has written.
std::string restore(std::string_view state, const HiddenFields& hidden);
std::string restore_in_patch(std::string_view patch, const HiddenFields& hidden);
// Gives the host's view those fields of the former view that are named like hidden ones. Any other
// may depend on what the host has changed.
std::string restore_in_view(std::string_view view, std::string_view former,
                            const HiddenFields& hidden);

}  // namespace shardbus::release
