// What workers can run, and what a message needs of a worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/hash.hpp"
#include "base/ids.hpp"

namespace shardbus {

constexpr std::uint32_t method_hash(std::string_view name) {
  return static_cast<std::uint32_t>(fnv1a64(name));
}

struct Need {
  std::uint32_t version = 0;  // the newest of the entity's stored data; 0: it has none
  std::uint32_t method = 0;   // its method_hash; 0: any
  friend bool operator==(const Need&, const Need&) = default;
};

// One release of a type's code. A worker is assumed to have whatever it has not declared.
struct Profile {
  static Profile of(std::uint32_t version, const std::optional<std::vector<std::string>>& names) {
    if (!names) return {version};
    std::vector<std::uint32_t> hashes(names->size());
    std::ranges::transform(*names, hashes.begin(), method_hash);
    std::ranges::sort(hashes);
    return {version, std::move(hashes)};
  }

  [[nodiscard]] bool meets(Need need) const {
    return (version == 0 || version >= need.version) &&
           (need.method == 0 || !methods || std::ranges::binary_search(*methods, need.method));
  }

  [[nodiscard]] bool declares(Need need) const {
    return version >= need.version && (need.method == 0 || methods) && meets(need);
  }

  std::uint32_t version = 0;
  std::optional<std::vector<std::uint32_t>> methods{};  // sorted hashes
  friend bool operator==(const Profile&, const Profile&) = default;
};

struct UnmetNeed {
  ShardId shard;
  Need need;
  friend bool operator==(const UnmetNeed&, const UnmetNeed&) = default;
};

// The workers of one type on one node.
struct Workforce {
  static constexpr std::size_t kProfilesMax = 16, kUnmetMax = 64;

  void add(const Profile& profile) {
    if (profiles.size() < kProfilesMax && std::ranges::count(profiles, profile) == 0)
      profiles.push_back(profile);
  }
  [[nodiscard]] bool declares(Need need) const {
    return std::ranges::any_of(profiles, [need](const Profile& one) { return one.declares(need); });
  }

  std::uint32_t count = 0;
  std::vector<Profile> profiles{};  // distinct
  std::vector<UnmetNeed> unmet{};   // shards that wait for a worker of another node
  friend bool operator==(const Workforce&, const Workforce&) = default;
};

// How a worker describes itself.
struct WorkerProcess {
  std::string id, language, package;
  std::uint32_t addresses = 0;
  std::uint32_t max_pause_ms = 0;
  static constexpr std::uint32_t kPoolsMax = 8;
  std::vector<std::uint32_t> slots{};  // by pool
  std::map<std::string, std::map<std::string, std::uint32_t, std::less<>>>
      pools{};  // by type and method
  friend bool operator==(const WorkerProcess&, const WorkerProcess&) = default;
};

}  // namespace shardbus
