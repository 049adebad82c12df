// Bounds the handlers of one type that are in progress on a node.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace shardbus::runtime {

struct Work;
class AskTable;

// Entities get a place in the order in which they began to wait. The exception is a call that
// another handler of the type waits for. It goes first, and if every handler is waiting for such a
// call, it runs in their stead, because none of them could end otherwise.
class HandlerLimit {
 public:
  // False: the entity waits, and `next` will return it.
  bool admit(Work& work, std::uint32_t limit);
  void on_opened(std::uint64_t turn) { running_[turn]; }
  // An entity of this node asks one of the type, on any node.
  void on_asked(std::string_view headers, std::uint64_t slot, AskTable& asks);
  // False: the turn was not counted.
  bool on_closed(std::uint64_t turn) { return !running_.empty() && running_.erase(turn) > 0; }
  // The entity that `admit` accepts until `end_grant`, if there is a place.
  Work* next(std::uint32_t limit);
  void end_grant() { granted_ = nullptr; }
  void forget(Work& work);

 private:
  void drop_answered(std::vector<std::uint64_t>& slots) const;
  [[nodiscard]] bool all_wait_for_their_type();

  AskTable* asks_ = nullptr;
  std::map<std::uint64_t, std::vector<std::uint64_t>> running_;  // by turn: slots of such asks
  std::map<std::uint64_t, Work*> nested_, waiting_;              // by ticket
  std::uint64_t tickets_ = 0;
  const Work* granted_ = nullptr;
};

}  // namespace shardbus::runtime
