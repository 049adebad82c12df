// Finds out whether a decoded value points into the decoder's memory. A detail of codec.hpp.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <msgpack.hpp>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace shardbus::detail {

// Ordered: a struct has the greatest value of its fields. `maybe`: a hand-written decoder.
enum class Borrows : std::uint8_t { no, maybe, yes };

template <class T>
inline constexpr bool kIsView =
    std::is_same_v<T, std::string_view> || std::is_base_of_v<msgpack::v1::object, T> ||
    std::is_same_v<T, msgpack::type::raw_ref> || std::is_same_v<T, msgpack::type::v4raw_ref> ||
    std::is_same_v<T, msgpack::type::ext_ref>;
template <class T, std::size_t Size>
inline constexpr bool kIsView<std::span<T, Size>> = true;

struct NullStream {
  void write(const char* /*bytes*/, std::size_t /*size*/) {}
};

// C++ cannot list the fields of a struct, but MSGPACK_DEFINE* hands each one to a packer. This
// packer looks at their types and writes nothing.
class FieldProbe : private NullStream, public msgpack::packer<NullStream> {
 public:
  FieldProbe() : msgpack::packer<NullStream>(static_cast<NullStream&>(*this)) {}

  template <class T>
  FieldProbe& pack(const T& /*field*/) {
    visit<std::remove_cv_t<std::remove_all_extents_t<T>>>();
    return *this;
  }

  template <class T>
  Borrows visit() {
    static char tag = 0;  // its address names T, so that a recursive type is visited once
    if (std::find(seen_.begin(), seen_.end(), &tag) != seen_.end()) return found_;
    seen_.push_back(&tag);
    if constexpr (kIsView<T>) {
      found_ = Borrows::yes;
    } else if constexpr (requires(msgpack::object object, msgpack::zone zone) {
                           T{}.msgpack_object(&object, zone);
                           T{}.msgpack_pack(*this);
                         }) {
      T{}.msgpack_pack(*this);
    } else if constexpr (requires(T value, msgpack::object object) {
                           value.msgpack_unpack(object);
                         }) {
      found_ = std::max(found_, Borrows::maybe);
    } else {
      visit_elements<T>();
    }
    return found_;
  }

 private:
  template <class T>
  void visit_elements() {
    if constexpr (requires { typename T::value_type; }) {
      visit<std::remove_cv_t<typename T::value_type>>();
    } else if constexpr (requires { typename T::element_type; }) {
      visit<std::remove_cv_t<typename T::element_type>>();
    } else if constexpr (requires { std::tuple_size<T>::value; }) {
      visit_tuple<T>(std::make_index_sequence<std::tuple_size_v<T>>());
    } else if constexpr (!std::is_arithmetic_v<T> && !std::is_enum_v<T>) {
      found_ = std::max(found_, Borrows::maybe);
    }
  }

  template <class T, std::size_t... Index>
  void visit_tuple(std::index_sequence<Index...> /*indices*/) {
    (visit<std::remove_cvref_t<std::tuple_element_t<Index, T>>>(), ...);
  }

  std::vector<const char*> seen_;
  Borrows found_ = Borrows::no;
};

// Computed once per type. Safe from any thread.
template <class T>
Borrows borrows() {
  static const Borrows kFound = FieldProbe().visit<T>();
  return kFound;
}

}  // namespace shardbus::detail
