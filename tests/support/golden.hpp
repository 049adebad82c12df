// Golden transcripts: a file holds commands ("> ...") and, below each, exactly what it gave.
// Run with SHARDBUS_REWRITE=1 to write the files anew; then read the diff.
// "> probe NAME" fails unless the commands so far have reached that probe of base/marks.def.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/marks.hpp"

namespace shardbus::golden {

// Plays the commands of one file; made anew for each.
class Player {
 public:
  virtual ~Player() = default;
  // Returns the transcript of one command: lines, each ended by '\n'. Throws on a wrong command.
  virtual std::string play(const std::string& command) = 0;
  [[nodiscard]] virtual Marks marks() const { return {}; }
};

using MakePlayer = std::function<std::unique_ptr<Player>()>;

// Registers one test per *.txt of `folder`.
void register_folder(const std::string& folder, const MakePlayer& make);

}  // namespace shardbus::golden
