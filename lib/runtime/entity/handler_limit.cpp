#include "runtime/entity/handler_limit.hpp"

#include <set>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

bool HandlerLimit::admit(Work& work, std::uint32_t limit) {
  if (granted_ == &work || (running_.size() < limit && nested_.empty() && waiting_.empty()))
    return true;
  std::uint64_t& ticket = work.hints.ticket;
  if (ticket == 0) ticket = ++tickets_;
  work.involved = true;
  const auto is_nested = [](const Letter& letter) { return letter.traits.nested; };
  if (work.hints.may_have_nested)
    work.hints.may_have_nested = work.mailbox.find(is_nested) != nullptr;
  (work.hints.may_have_nested ? waiting_ : nested_).erase(ticket);
  (work.hints.may_have_nested ? nested_ : waiting_)[ticket] = &work;
  return false;
}

void HandlerLimit::forget(Work& work) {
  nested_.erase(work.hints.ticket);
  waiting_.erase(std::exchange(work.hints.ticket, 0));
}

Work* HandlerLimit::next(std::uint32_t limit) {
  const auto& queue = nested_.empty() ? waiting_ : nested_;
  const bool full = limit > 0 && running_.size() >= limit;
  if (queue.empty() || (full && (nested_.empty() || !all_wait_for_a_place()))) return nullptr;
  Work* const work = queue.begin()->second;
  forget(*work);
  granted_ = work;
  return work;
}

// A call to an entity on another node is not seen here, so two nodes can wait for each other until
// their asks expire.
bool HandlerLimit::all_wait_for_a_place() const {
  std::set<std::uint64_t> blocked;
  for (const auto* const works : {&nested_, &running_}) {
    for (const auto& [key, work] : *works) {
      if (!work->hints.may_have_nested) continue;
      for (const Letter& letter : work->mailbox) {
        if (!letter.traits.nested) continue;
        for (const auto& link :
             wire::parse_chain(wire::parse_headers(letter.message().headers).chain))
          blocked.insert(link.turn);
      }
    }
  }
  return std::ranges::all_of(running_,
                             [&](const auto& one) { return blocked.contains(one.first); });
}

}  // namespace shardbus::runtime
