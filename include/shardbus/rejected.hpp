// `Rejected`: an entity's "no", with a name and details that its caller can act on.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "shardbus/codec.hpp"
#include "shardbus/status.hpp"

namespace shardbus {

// A handler throws it or returns its `status()`. The caller's Result has the error `rejected`, and
// `value()` throws this again. A durable turn is rolled back, and nothing is logged.
class SHARDBUS_EXPORT Rejected : public ResultError {
 public:
  // Throws std::invalid_argument unless `name` is 1 to 128 bytes of UTF-8 without control
  // characters and the packed details have at most 64 KiB.
  template <class Details = msgpack::type::nil_t>
  explicit Rejected(std::string name, const Details& details = {})
      : ResultError(checked(std::move(name), pack(details))) {}
  // For a Status whose code is `rejected`.
  explicit Rejected(Status status) : ResultError(std::move(status)) {}

  [[nodiscard]] const std::string& reason() const noexcept { return status().text(); }
  // Errors: decode_failed.
  template <class Details>
  Result<Details> details() const {
    return unpack<Details>(status().details());
  }

 private:
  static Status checked(std::string name, std::string_view details);
};

}  // namespace shardbus
