// Lists the fields of a struct that has one of the macros MSGPACK_DEFINE*. A detail of codec.hpp.
#pragma once

#include <concepts>
#include <cstddef>
#include <msgpack.hpp>
#include <string_view>
#include <type_traits>
#include <utility>

namespace shardbus::detail {

struct ByteCounter {
  void write(const char* /*bytes*/, std::size_t size) { written += size; }
  std::size_t written = 0;
};

// C++ cannot list the fields of a struct, but MSGPACK_DEFINE* hands each one to a packer. Code that
// uses this one in any other way writes bytes, and is thereby known to be hand-written.
//
// It sets the `kind` of the record, and calls `add_listed(record, key, value)` for each field.
template <class Record>
class FieldLister : public msgpack::packer<ByteCounter> {
 public:
  using Kind = typename Record::Kind;

  FieldLister(ByteCounter& counter, Record& record)
      : msgpack::packer<ByteCounter>(counter), record_(record) {}

  using msgpack::packer<ByteCounter>::pack_map;
  using msgpack::packer<ByteCounter>::pack_array;
  FieldLister& pack_map(std::same_as<std::size_t> auto) { return begin(Kind::record); }
  FieldLister& pack_array(std::same_as<std::size_t> auto) { return begin(Kind::tuple); }

  template <class T>
  FieldLister& pack(const T& value) {
    if (record_.kind == Kind::record && !std::exchange(has_key_, !has_key_)) {
      if constexpr (std::is_convertible_v<const T&, std::string_view>) key_ = value;
    } else if (record_.kind != Kind::opaque) {
      add_listed(record_, key_, value);
      listed += sizeof(T) / sizeof(std::remove_all_extents_t<T>);  // NOLINT(bugprone-sizeof-*)
    }
    return *this;
  }

  std::size_t listed = 0;  // as initialisers: a C array takes one for each element

 private:
  FieldLister& begin(Kind kind) {
    if (record_.kind != Kind::opaque) pack_nil();
    record_.kind = kind;
    return *this;
  }

  Record& record_;
  std::string_view key_;
  bool has_key_ = false;
};

}  // namespace shardbus::detail
