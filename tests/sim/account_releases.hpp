// Two releases of an account with the same version, for `--releases`. The second adds a method, and
// a state field with the last posting that it has made.
#pragma once

#include <set>

#include "sim/books.hpp"

namespace shardbus::sim {

struct ReleasedState {
  PostingValue value;
  std::optional<std::size_t> mark{};  // only in the second release
};

// Also reads the plain pair of the other modes, and of events.
ReleasedState read_state(std::string_view stored);
std::string packed_state(const ReleasedState& state);
std::string description_of_release(std::uint32_t release);

// Checks that the first release never sees the added field, and never loses it.
class AddedField {
 public:
  void on_posted(std::size_t posting) { marked_.insert(posting); }
  // Empty if the state is right for a host of that release.
  [[nodiscard]] std::string fault_in(const ReleasedState& state, std::uint32_t release,
                                     const Books& books) const;

  std::set<std::string> served_types;  // by the first release, which is therefore stored

 private:
  std::set<std::size_t> marked_;
};

}  // namespace shardbus::sim
