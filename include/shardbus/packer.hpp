// A msgpack packer that keeps floats as floats, and loses nothing behind a pointer. A detail of
// codec.hpp.
//
// msgpack-cxx writes 2.0 and -0.0 as integers, so other languages would see another type.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <msgpack.hpp>
#include <type_traits>
#include <typeinfo>

#include "shardbus/values/storing.hpp"
#include "shardbus/values/traits.hpp"

namespace shardbus::detail {

struct ExactStream;
constexpr std::size_t kSmallBuffer = 256;

template <class T>
bool packs_as_nil(const T& value) {
  if constexpr (StandardNullable<T>) {
    return !value || packs_as_nil(*value);
  } else if constexpr (ModelVariant<T>) {
    return std::visit([](const auto& held) { return packs_as_nil(held); }, value);
  } else {
    return std::is_same_v<T, std::monostate> && ModelValue<T>;
  }
}

template <class Holder, class T>
void check_held(const T& held) {
  if (packs_as_nil(held))
    refuse_if_stored(
        cpp_name<Holder>(),
        "holds an empty value, and would come back empty itself; wrap that value in a struct");
#ifdef __cpp_rtti
  if constexpr (std::is_polymorphic_v<T>) {
    if (typeid(held) != typeid(T))
      refuse_if_stored(
          cpp_name<Holder>(),
          "points to a derived class, and would come back as the base; use a std::variant");
  }
#endif
}

}  // namespace shardbus::detail

// Derived from the usual packer, so that applications' functions which take that one still compile.
// Every method is repeated, because adaptors chain and return their results.
template <>
class msgpack::v1::packer<shardbus::detail::ExactStream> : public packer<msgpack::sbuffer> {
 public:
  using Base = packer<msgpack::sbuffer>;
  explicit packer(msgpack::sbuffer& buffer) : Base(buffer), buffer_(buffer) {}

  template <class T>
  packer& pack(const T& value) {
    namespace own = shardbus::detail;
    if constexpr (own::StandardNullable<T>) {
      if (value) own::check_held<T>(*value);
      if constexpr (own::InstanceOf<T, std::shared_ptr>) {
        const own::CycleGuard guard(&value);
        return msgpack::adaptor::pack<T>()(*this, value);
      }
    }
    msgpack::adaptor::pack<T>()(*this, value);
    return *this;
  }
  template <class T>
  friend std::enable_if_t<!std::is_array_v<T>, packer&> operator<<(packer& to, const T& value) {
    return to.pack(value);
  }
  packer& pack_float(float value) { return write('\xca', std::bit_cast<std::uint32_t>(value)); }
  packer& pack_double(double value) { return write('\xcb', std::bit_cast<std::uint64_t>(value)); }

  // NOLINTBEGIN(bugprone-macro-parentheses): the arguments are parameter lists
#define SHARDBUS_FORWARD(name, parameters, arguments) \
  packer& pack_##name parameters {                    \
    Base::pack_##name arguments;                      \
    return *this;                                     \
  }
#define SHARDBUS_VALUE(name, Type) SHARDBUS_FORWARD(name, (Type value), (value))
#define SHARDBUS_WIDTH(name) SHARDBUS_VALUE(name, name##_t) SHARDBUS_VALUE(fix_##name, name##_t)
#define SHARDBUS_BODY(name) \
  SHARDBUS_FORWARD(name##_body, (const char* bytes, std::uint32_t size), (bytes, size))
#define SHARDBUS_BYTES(name) SHARDBUS_VALUE(name, std::uint32_t) SHARDBUS_BODY(name)
  // NOLINTEND(bugprone-macro-parentheses)
  SHARDBUS_WIDTH(uint8)
  SHARDBUS_WIDTH(uint16)
  SHARDBUS_WIDTH(uint32)
  SHARDBUS_WIDTH(uint64)
  SHARDBUS_WIDTH(int8)
  SHARDBUS_WIDTH(int16)
  SHARDBUS_WIDTH(int32)
  SHARDBUS_WIDTH(int64)
  SHARDBUS_VALUE(char, char)
  SHARDBUS_VALUE(signed_char, signed char)
  SHARDBUS_VALUE(short, short)
  SHARDBUS_VALUE(int, int)
  SHARDBUS_VALUE(long, long)
  SHARDBUS_VALUE(long_long, long long)
  SHARDBUS_VALUE(unsigned_char, unsigned char)
  SHARDBUS_VALUE(unsigned_short, unsigned short)
  SHARDBUS_VALUE(unsigned_int, unsigned int)
  SHARDBUS_VALUE(unsigned_long, unsigned long)
  SHARDBUS_VALUE(unsigned_long_long, unsigned long long)
  SHARDBUS_VALUE(array, std::uint32_t)
  SHARDBUS_VALUE(map, std::uint32_t)
  SHARDBUS_FORWARD(nil, (), ())
  SHARDBUS_FORWARD(true, (), ())
  SHARDBUS_FORWARD(false, (), ())
  SHARDBUS_BYTES(str)
  SHARDBUS_BYTES(v4raw)
  SHARDBUS_BYTES(bin)
  SHARDBUS_FORWARD(ext, (std::size_t size, std::int8_t type), (size, type))
  SHARDBUS_BODY(ext)
#undef SHARDBUS_BYTES
#undef SHARDBUS_BODY
#undef SHARDBUS_WIDTH
#undef SHARDBUS_VALUE
#undef SHARDBUS_FORWARD

 private:
  template <class Bits>
  packer& write(char head, Bits bits) {
    std::array<char, 1 + sizeof bits> bytes{head};
    for (std::size_t i = sizeof bits; i > 0; --i, bits >>= 8) bytes[i] = static_cast<char>(bits);
    buffer_.write(bytes.data(), bytes.size());
    return *this;
  }

  msgpack::sbuffer& buffer_;
};
