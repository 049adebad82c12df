// The releases of one type, in the order in which they were first stored.
#pragma once

#include <optional>
#include <set>

#include "core/release/differences.hpp"

namespace shardbus::release {

// How far the stored views of a release have been replaced since it last ran.
struct Backfill {
  std::string from{};  // the lowest id that is left
  bool done = false;
};

struct Release {
  std::uint32_t number = 0;
  std::uint64_t revision = 0;  // of the stored history that added, retired or revived it
  std::int64_t since_ms = 0;   // Unix time
  bool retired = false;        // nothing waits for it any more, and its fields may be dropped
  DescriptionPtr description{};
  std::optional<Backfill> backfill{};
};

// Numbers ascend, and digests are distinct. It keeps at most kReleasesMax releases with kBytesMax,
// and forgets first those that a later one covers.
class History {
 public:
  static constexpr std::uint32_t kFormat = 1;
  static constexpr std::size_t kReleasesMax = 32, kBytesMax = std::size_t{512} << 10;

  // Errors: store_corrupt.
  static Result<History> decode(std::string_view bytes);
  [[nodiscard]] std::string encode() const;

  [[nodiscard]] const std::vector<Release>& releases() const { return releases_; }
  [[nodiscard]] const Release* find(std::uint64_t digest) const;
  [[nodiscard]] bool is_live(std::uint64_t digest) const;
  // Otherwise `add` has to be stored before one of its hosts serves.
  [[nodiscard]] bool may_write(std::uint64_t digest) const {
    return is_live(digest) && !find(digest)->backfill;
  }

  // Why the data that earlier releases have stored may not load in this one, and the remedy. Empty
  // if it loads, or if this is a rollback to a known release.
  [[nodiscard]] std::string conflict(const Description& candidate) const;
  // A retired release gets its place back if the later ones only add to it, and otherwise becomes
  // the latest. The releases in `running` are not forgotten to make room.
  void add(DescriptionPtr description, std::uint64_t revision, std::int64_t now_ms,
           const std::set<std::uint64_t>& running = {});
  // What retiring the release gives up, as sentences. Errors: invalid_argument.
  [[nodiscard]] Result<std::vector<std::string>> losses_of(std::uint64_t digest) const;
  void retire(std::uint64_t digest, std::uint64_t revision);
  // Does nothing if the release no longer has that revision, because it may have run again.
  void note_backfill(std::uint64_t digest, std::uint64_t revision, const Backfill& reached);

 private:
  [[nodiscard]] bool is_covered(const Release& release) const;
  [[nodiscard]] bool keeps_its_place(const Description& candidate) const;
  void prune(const std::set<std::uint64_t>& running);

  std::vector<Release> releases_;
};

}  // namespace shardbus::release
