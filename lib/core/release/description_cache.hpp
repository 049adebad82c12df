// Parses what the hosts of a type declare once, however many of them attach.
#pragma once

#include <map>
#include <string>

#include "core/release/description.hpp"

namespace shardbus::release {

// Gives the results of `description_of`, and keeps the latest valid one of each type. Its limits
// hold the declarations of any one HELLO. Refused workers can fill it too, so it starts again when
// it is full.
class DescriptionCache {
 public:
  static constexpr std::size_t kEntriesMax = 512;
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;  // as declared and as packed

  Result<DescriptionPtr> get(const std::string& type, const Behaviour& behaviour);

 private:
  struct Entry {
    [[nodiscard]] std::size_t bytes() const {
      return behaviour.description.size() + description->packed.size();
    }

    Behaviour behaviour;
    DescriptionPtr description;
  };

  std::map<std::string, Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace shardbus::release
