// What one release of an entity type's code declares (lib/wire/RELEASES.md).
#pragma once

#include <map>
#include <memory>
#include <set>

#include "base/model/behaviour.hpp"
#include "base/model/subscription.hpp"
#include "core/release/shape.hpp"

namespace shardbus::release {

struct MethodDescription {
  Shape parameters, reply;
  std::vector<std::string> flags;  // sorted
};

using IndexFields = std::vector<std::string>;

// It is shared and never changes, because its shapes point into each other.
struct Description {
  static constexpr std::size_t kBytesMax = std::size_t{64} << 10;
  static constexpr std::size_t kIndexesMax = 8, kIndexFieldsMax = 4;

  [[nodiscard]] bool has_method(std::string_view name) const {
    return open || methods.contains(name);
  }

  std::uint32_t version = 1;
  Persistence persistence = Persistence::none;
  bool defined = false;  // its host is refused if it would lose stored data
  bool open = false;     // it may have further methods
  bool upgrades = true;  // false if it is known to refuse the data of earlier versions
  Shape state, events, view;
  std::set<IndexFields> indexes;  // of the view
  std::map<std::string, MethodDescription, std::less<>> methods;
  std::map<std::string, SubscriptionSpec> subscriptions;  // by source
  std::string packed;                                     // in the canonical form
  std::uint64_t digest = 0;                               // 48 bits, and never 0
};
using DescriptionPtr = std::shared_ptr<const Description>;

// Errors: invalid_argument.
Result<DescriptionPtr> read_description(std::string_view packed);
// What the host has described, completed by the rest of its behaviour. Null: the host declares
// neither a description nor a version. Errors: invalid_argument.
Result<DescriptionPtr> description_of(const Behaviour& behaviour);

// Twelve hexadecimal digits.
std::string digest_text(std::uint64_t digest);
// The parameters as people write them: of a union, only the record of keywords if it has one.
std::string parameters_text(const Shape& parameters);

}  // namespace shardbus::release
