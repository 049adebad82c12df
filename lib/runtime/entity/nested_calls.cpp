#include "runtime/entity/nested_calls.hpp"

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

void NestedCalls::drop_answered(std::vector<std::uint64_t>& slots) const {
  while (!slots.empty() && asks_->slots().find(slots.back()) == nullptr) slots.pop_back();
}

void NestedCalls::on_asked(std::string_view headers, std::uint64_t slot, AskTable& asks) {
  asks_ = &asks;
  for (const wire::ChainLink& link : wire::parse_chain(wire::parse_headers(headers).chain)) {
    const auto turn = running_.find(link.turn);
    if (turn == running_.end()) continue;
    drop_answered(turn->second);
    turn->second.push_back(slot);
  }
}

std::shared_ptr<const void> NestedCalls::outlive(std::uint64_t turn) {
  const auto found = running_.find(turn);
  if (found == running_.end()) return nullptr;
  // It must not keep the place that the call which it awaits needs.
  drop_answered(found->second);
  if (!found->second.empty() || is_in_a_chain(turn)) return nullptr;
  return std::make_shared<std::shared_ptr<int>>(abandoned_);
}

// A call that came back by way of another node has no slot here, but its chain names the turn.
bool NestedCalls::is_in_a_chain(std::uint64_t turn) const {
  std::size_t left = 4 * running_.size();
  bool found = false;
  awaited_.visit_while([&](const Work& work) {
    for (const Letter& letter : work.mailbox) {
      if (!letter.traits.nested) continue;
      const auto chain = wire::parse_chain(wire::parse_headers(letter.message().headers).chain);
      found = std::ranges::count(chain, turn, &wire::ChainLink::turn) > 0;
      if (found || --left == 0) return false;
    }
    return true;
  });
  return found;
}

bool NestedCalls::all_wait_for_their_type() {
  return std::all_of(running_.rbegin(), running_.rend(), [&](auto& one) {
    drop_answered(one.second);
    return !one.second.empty() || is_in_a_chain(one.first);
  });
}

}  // namespace shardbus::runtime
