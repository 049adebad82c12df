// Refuses to store a value that would come back different. A detail of codec.hpp.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

#include "shardbus/export.hpp"

namespace shardbus::detail {

// While one exists, this thread packs and unpacks stored data: the limits of messages do not apply,
// and nothing may be rounded or dropped.
class SHARDBUS_EXPORT StoredScope {
 public:
  StoredScope() noexcept;
  ~StoredScope();
  StoredScope(const StoredScope&) = delete;
  StoredScope& operator=(const StoredScope&) = delete;
  static bool active() noexcept;

 private:
  bool outer_;
};

// Thrown by `pack` for a value that its form cannot hold.
class SHARDBUS_EXPORT UnpackableValue : public std::invalid_argument {
 public:
  using std::invalid_argument::invalid_argument;
};

// Throws UnpackableValue in a StoredScope. In a message, the loss is accepted.
SHARDBUS_EXPORT void refuse_if_stored(std::string_view type, std::string_view problem);

// Throws ResultError with the path of the field. `written`: the bytes up to the refused value.
[[noreturn]] SHARDBUS_EXPORT void throw_unstorable(const UnpackableValue& error,
                                                   std::string_view written);

// Exists while the target of a pointer is packed. Throws UnpackableValue if it is reached again.
class SHARDBUS_EXPORT CycleGuard {
 public:
  explicit CycleGuard(const void* pointer);
  ~CycleGuard();
  CycleGuard(const CycleGuard&) = delete;
  CycleGuard& operator=(const CycleGuard&) = delete;

 private:
  const void* pointer_;
  const CycleGuard* outer_;
};

}  // namespace shardbus::detail
