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
  std::uint32_t version = 0;            // the newest of the entity's stored data; 0: it has none
  std::uint32_t method = 0;             // its method_hash; 0: any
  std::vector<std::uint64_t> unable{};  // releases that cannot read its data or its message
  friend bool operator==(const Need&, const Need&) = default;
};

// One release of a type's code. A worker is assumed to have whatever it has not declared.
struct Profile {
  static Profile of(std::uint32_t version, const std::optional<std::vector<std::string>>& names,
                    std::uint64_t release = 0) {
    if (!names) return {version, std::nullopt, release};
    std::vector<std::uint32_t> hashes(names->size());
    std::ranges::transform(*names, hashes.begin(), method_hash);
    std::ranges::sort(hashes);
    return {version, std::move(hashes), release};
  }

  [[nodiscard]] bool has_method(std::uint32_t hash) const {
    return hash == 0 || !methods || std::ranges::binary_search(*methods, hash);
  }

  [[nodiscard]] bool meets(const Need& need) const {
    return (version == 0 || version >= need.version) && has_method(need.method) &&
           std::ranges::count(need.unable, release) == 0;
  }

  [[nodiscard]] bool declares(const Need& need) const {
    return version >= need.version && (need.method == 0 || methods) &&
           (need.unable.empty() || release != 0) && meets(need);
  }

  std::uint32_t version = 0;
  std::optional<std::vector<std::uint32_t>> methods{};  // sorted hashes
  std::uint64_t release = 0;  // the digest of its description; 0: it has none
  friend bool operator==(const Profile&, const Profile&) = default;
};

struct UnmetNeed {
  ShardId shard;
  Need need;
  friend bool operator==(const UnmetNeed&, const UnmetNeed&) = default;
};

// The hosts of one type on one node. A node that runs the type itself has a count of 0.
struct Workforce {
  static constexpr std::size_t kProfilesMax = 16, kUnmetMax = 64;

  void add(const Profile& profile) {
    if (profiles.size() < kProfilesMax && std::ranges::count(profiles, profile) == 0)
      profiles.push_back(profile);
  }
  [[nodiscard]] bool declares(const Need& need) const {
    return std::ranges::any_of(profiles,
                               [&need](const Profile& one) { return one.declares(need); });
  }

  std::uint32_t count = 0;
  std::vector<Profile> profiles{};  // distinct
  std::vector<UnmetNeed> unmet{};   // shards that wait for a worker of another node
  std::uint64_t history = 0;        // the revision of the stored releases that the node has read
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
