// Remembers which types are durable, for the times when no member hosts them.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "wire/envelope.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

// The declaration of the last host that this node has seen overrides what it has only presumed.
class DurableTypes {
 public:
  // For a type of the catalog, which bounds their number.
  void on_hosted(const std::string& type, bool durable) { durable_[type] = durable; }
  // For the types that the store has entities of, or that a peer knows to be durable.
  void presume(const std::vector<std::string>& types) {
    for (const std::string& type : types) {
      if (durable_.size() < kPresumedMax) durable_.try_emplace(type, true);
    }
  }

  [[nodiscard]] bool contains(std::string_view type) const {
    const auto found = durable_.find(type);
    return found != durable_.end() && found->second;
  }
  // Returns those that WELCOME can carry; a custom store may list any text.
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> all;
    for (const auto& [type, durable] : durable_) {
      const bool fits = !type.empty() && type.size() <= wire::kTypeBytesMax;
      if (durable && fits) all.push_back(type);
    }
    return all;
  }

 private:
  static constexpr std::size_t kPresumedMax = wire::Welcome::kDurableTypesMax - wire::kTypesMax;

  std::map<std::string, bool, std::less<>> durable_;
};

}  // namespace shardbus::runtime
