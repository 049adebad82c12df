// Follows what goes wrong while shards move off one node: refused moves and lost states.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "ctl/session.hpp"

namespace shardbusctl {

class MoveWatch {
 public:
  // Ignores what the node's first answer has. An older node shows nothing.
  MoveWatch(Session& session, std::string node);

  void poll();
  // By "TYPE:NUMBER".
  [[nodiscard]] const std::map<std::string, std::string>& refused() const { return refused_; }
  // Of these shards, for a person.
  [[nodiscard]] std::string refusals(const std::vector<std::string>& shards) const;
  // Of one shard, or of all if it is empty.
  [[nodiscard]] std::string losses(const std::string& shard = {}) const;

 private:
  void read();

  Session& session_;
  std::string node_;
  std::uint64_t serial_ = 0;
  bool answered_ = false;
  std::map<std::string, std::string> refused_;
  std::multimap<std::string, std::string> lost_;
  std::future<void> first_;  // last, since its thread uses the members above
};

// Like wait_until, but starts over for as long as a move off `node` is making progress.
bool wait_while_moving(Session& session, const std::string& node, milliseconds patience,
                       const std::function<bool()>& done,
                       const std::function<std::string()>& progress);

}  // namespace shardbusctl
