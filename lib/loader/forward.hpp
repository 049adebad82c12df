// Defines C functions that call their namesakes in a library that is loaded on demand.
#pragma once

#include <cstddef>
#include <tuple>

namespace shardbus::loader {

template <class Function>
struct Signature;
template <class R, class... Parameters>
struct Signature<R(Parameters...)> {
  using Result = R;
  template <std::size_t Index>
  using Parameter = std::tuple_element_t<Index, std::tuple<Parameters...>>;
};

}  // namespace shardbus::loader

#define SHARDBUS_PARAMETER(name, i) shardbus::loader::Signature<decltype(name)>::Parameter<i> p##i
#define SHARDBUS_ARGUMENT(name, i) p##i
#define SHARDBUS_EACH_0(item, name)
#define SHARDBUS_EACH_1(item, name) item(name, 0)
#define SHARDBUS_EACH_2(item, name) SHARDBUS_EACH_1(item, name), item(name, 1)
#define SHARDBUS_EACH_3(item, name) SHARDBUS_EACH_2(item, name), item(name, 2)
#define SHARDBUS_EACH_4(item, name) SHARDBUS_EACH_3(item, name), item(name, 3)
#define SHARDBUS_EACH_5(item, name) SHARDBUS_EACH_4(item, name), item(name, 4)
#define SHARDBUS_EACH_6(item, name) SHARDBUS_EACH_5(item, name), item(name, 5)
#define SHARDBUS_EACH_7(item, name) SHARDBUS_EACH_6(item, name), item(name, 6)
#define SHARDBUS_EACH_8(item, name) SHARDBUS_EACH_7(item, name), item(name, 7)

// The types come from the function's declaration, and a wrong `count` of parameters conflicts with
// that. The including file defines `void* find_symbol(const char*)`.
#define SHARDBUS_FORWARD(name, count)                                                    \
  extern "C" shardbus::loader::Signature<decltype(name)>::Result name(                   \
      SHARDBUS_EACH_##count(SHARDBUS_PARAMETER, name)) {                                 \
    static const auto kTarget = reinterpret_cast<decltype(&(name))>(find_symbol(#name)); \
    return kTarget(SHARDBUS_EACH_##count(SHARDBUS_ARGUMENT, name));                      \
  }
