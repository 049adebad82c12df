// The addresses behind one seed that is a name or a file. Never blocks.
//
// Names go to the resolver one by one, so a stalled name hides no other, even within a file. A file
// is read on a thread of its own, which is not joined and shares ownership of its result.
#pragma once

#include <future>
#include <optional>
#include <string>
#include <vector>

#include "transport/resolver.hpp"
#include "transport/seeds.hpp"

namespace shardbus::runtime {

struct LookedUp {
  bool known = false;                  // these are all; else there may be more, or others
  std::vector<std::string> addresses;  // tcp:// literals, ordered, without repeats; at most 256
  std::string trouble;                 // what went wrong
  std::string waiting;                 // what is not wrong, but may just be early
  bool operator==(const LookedUp&) const = default;
};

class SeedLookup {
 public:
  SeedLookup(transport::Resolver& resolver, transport::SeedSource source);

  // Reads the file and resolves the names again, except where that is still under way.
  void refresh();
  // Takes in what has finished. True: found() has changed.
  bool poll();
  [[nodiscard]] const LookedUp& found() const { return found_; }
  [[nodiscard]] const transport::SeedSource& source() const { return source_; }

 private:
  void read_file();
  void resolve_names();
  [[nodiscard]] LookedUp gather() const;

  transport::Resolver* resolver_;
  transport::SeedSource source_;
  std::optional<transport::SeedFile> content_;  // of a name: the name itself
  std::future<transport::SeedFile> reading_;
  LookedUp found_;
};

}  // namespace shardbus::runtime
