#include "runtime/entity/handler_limit.hpp"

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
  if (queue.empty() || (full && (nested_.empty() || !all_wait_for_their_type()))) return nullptr;
  Work* const work = queue.begin()->second;
  forget(*work);
  granted_ = work;
  return work;
}

void HandlerLimit::drop_answered(std::vector<std::uint64_t>& slots) const {
  while (!slots.empty() && asks_->slots().find(slots.back()) == nullptr) slots.pop_back();
}

void HandlerLimit::on_asked(std::string_view headers, std::uint64_t slot, AskTable& asks) {
  asks_ = &asks;
  for (const wire::ChainLink& link : wire::parse_chain(wire::parse_headers(headers).chain)) {
    const auto turn = running_.find(link.turn);
    if (turn == running_.end()) continue;
    drop_answered(turn->second);
    turn->second.push_back(slot);
  }
}

bool HandlerLimit::all_wait_for_their_type() {
  // A call that came back by way of another node has no slot here, but its chain names the turn.
  const auto is_in_a_chain = [this](std::uint64_t turn) {
    std::size_t left = 4 * running_.size();
    for (const auto& [ticket, work] : nested_) {
      for (const Letter& letter : work->mailbox) {
        if (!letter.traits.nested) continue;
        const auto chain = wire::parse_chain(wire::parse_headers(letter.message().headers).chain);
        if (std::ranges::count(chain, turn, &wire::ChainLink::turn) > 0) return true;
        if (--left == 0) return false;
      }
    }
    return false;
  };
  return std::all_of(running_.rbegin(), running_.rend(), [&](auto& one) {
    drop_answered(one.second);
    return !one.second.empty() || is_in_a_chain(one.first);
  });
}

}  // namespace shardbus::runtime
