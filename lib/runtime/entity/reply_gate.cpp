#include "runtime/entity/reply_gate.hpp"

namespace shardbus::runtime {

Letter* ReplyGate::pass_held(Work& work) {
  work.involved = true;
  work.hints.waits = Work::Hints::Waits::for_reader;
  std::set<std::uint32_t> clients;
  for (Letter& letter : work.mailbox) {
    if (clients.contains(letter.client())) continue;
    if (!holds(letter)) return &letter;
    clients.insert(letter.client());
    held_.insert({letter.client(), letter.kept.asker(), &letter.method()});
  }
  return nullptr;
}

// It waits for room for several replies, since it visits every busy entity. The Watchdog sees to a
// smaller gap.
bool ReplyGate::wake() {
  const auto has_room = [this](const Account& one) {
    return !lacks_room(one, core::ReplyBudget::kBytes * 3 / 4);
  };
  if (std::erase_if(held_, has_room) == 0) return false;
  for (const std::unique_ptr<Work>& work : table_.works()) {
    if (work->hints.waits == Work::Hints::Waits::for_reader) table_.schedule(*work);
  }
  return true;
}

}  // namespace shardbus::runtime
