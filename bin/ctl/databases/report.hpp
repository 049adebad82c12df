// The directory of databases, and the progress of a move, for people and as JSON.
#pragma once

#include <shardbus/databases.hpp>

#include "ctl/session.hpp"

namespace shardbusctl {

Json directory_json(const shardbus::store::Directory& directory);
std::string render_directory(const Json& directory);

// Prints progress, at most once a second within a stage, and collects the finished transfers.
class MoveReport {
 public:
  explicit MoveReport(const Globals& globals) : globals_(globals) {}

  void note(const shardbus::store::MoveProgress& progress);
  [[nodiscard]] bool started() const { return stage_.has_value(); }
  [[nodiscard]] Json transfers() const;

 private:
  const Globals& globals_;
  std::optional<shardbus::store::MoveProgress::Stage> stage_;
  std::chrono::steady_clock::time_point shown_{};
  std::vector<shardbus::store::MoveProgress> finished_;
};

// Reads a list such as 0-15,32. Errors end the command.
std::vector<std::uint32_t> parse_shard_list(std::string_view text);
// Its inverse, for ascending numbers.
std::string shard_list_text(const std::vector<std::uint32_t>& shards);

}  // namespace shardbusctl
