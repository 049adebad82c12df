// What every function of the C API does at its edge: checks arguments and stops exceptions.
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include "shardbus/c/shardbus.h"
#include "shardbus/message.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_caller {
  std::shared_ptr<shardbus::Messenger> via;
};

namespace shardbus::capi {

// Both set the thread's last error.
shardbus_errc report(const Status& status);
shardbus_errc report_exception() noexcept;

// An error's cause as a C string, which needs no allocation.
using CauseText = std::array<char, 65>;
inline CauseText cause_text(std::string_view cause) {
  CauseText text{};
  cause.copy(text.data(), text.size() - 1);
  return text;
}

// `call` returns a Status.
template <class Call>
shardbus_errc guarded(Call call) noexcept {
  try {
    return report(call());
  } catch (...) {
    return report_exception();
  }
}

// These throw std::invalid_argument, which names `what`.
[[noreturn]] void refuse(const char* what, const std::string& why);
std::string_view view(shardbus_bytes bytes, const char* what);
// Exactly one MessagePack value. No bytes stand for nil.
std::string_view packed_value(shardbus_bytes bytes, const char* what);

template <class T>
T* required(T* pointer, const char* what) {
  if (pointer == nullptr) refuse(what, "is null");
  return pointer;
}

// `first_size`: the struct's size in its first release. A newer program's struct is accepted if it
// uses nothing that this library lacks.
template <class T>
T read_sized(const T* given, const char* what, std::size_t first_size = sizeof(T)) {
  constexpr std::size_t kSizeMax = 4096;
  const std::size_t size = required(given, what)->size;
  if (size < first_size || size > kSizeMax)
    refuse(what, "has size " + std::to_string(size) + "; set it to sizeof the struct");
  const std::string_view bytes(reinterpret_cast<const char*>(given), size);
  if (bytes.find_first_not_of('\0', sizeof(T)) != std::string_view::npos)
    refuse(what, "sets a field that this library lacks; upgrade libshardbus");
  T copy{};
  std::memcpy(&copy, given, std::min(size, sizeof copy));
  return copy;
}

inline shardbus_bytes bytes_of(std::string_view text) {
  return {text.data(), text.size()};
}

// Zero and null leave the default.
inline void set_given(std::string& option, const char* text) {
  if (text != nullptr) option = text;
}
template <class Option, class Number>
void set_given(Option& option, Number number) {
  if (number != 0) option = Option(number);
}

}  // namespace shardbus::capi
