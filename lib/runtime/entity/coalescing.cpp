#include "runtime/entity/coalescing.hpp"

#include "wire/headers.hpp"

namespace shardbus::runtime {

namespace {

std::pair<std::string_view, bool> adaptation_of(const Letter& letter) {
  if (!letter.traits.adaptable) return {};
  const wire::Headers headers = wire::parse_headers(letter.message().headers);
  return {headers.unset, headers.json};
}

bool is_same_read(const Letter& one, const Letter& other) {
  return other.traits.coalesce && one.message().method == other.message().method &&
         one.message().payload == other.message().payload &&
         adaptation_of(one) == adaptation_of(other);
}

std::vector<Letter*> same_reads(const Work& work, const Letter& letter) {
  std::size_t others_left = 256;  // or a mailbox of different reads would take quadratic time
  std::vector<Letter*> same;
  for (Letter& queued : work.mailbox) {
    if (queued.traits.access != MethodAccess::read_only || others_left == 0) break;
    is_same_read(letter, queued) ? same.push_back(&queued) : (void)--others_left;
  }
  return same;
}

bool awaits_same_read(const Work& work, const Letter& letter) {
  return std::ranges::any_of(work.turns, [&](const std::shared_ptr<Turn>& turn) {
    return !turn->letters.empty() && is_same_read(letter, *turn->letters.front());
  });
}

}  // namespace

Letter* first_unshared(const Work& work) {
  std::size_t left = 1024;
  Letter* const first = work.mailbox.find([&](const Letter& letter) {
    return --left == 0 || !letter.traits.coalesce || !awaits_same_read(work, letter);
  });
  if (first == nullptr || first == work.mailbox.front()) return first;
  return left > 0 && first->traits.access == MethodAccess::read_only ? first : nullptr;
}

Letter& most_patient_read(const Work& work, Letter& letter) {
  Letter* patient = &letter;
  for (Letter* const one : same_reads(work, letter)) {
    if (one->kept.deadline() > patient->kept.deadline()) patient = one;
  }
  return *patient;
}

Letters share_read(Work& work, const Letter& leader, Time now) {
  Letters sharers;
  for (Letter* const one : same_reads(work, leader)) {
    if (one->expired(now)) continue;
    leader.call->repeats.push_back(one->caller());
    sharers.push(work.mailbox.take(*one));
  }
  return sharers;
}

}  // namespace shardbus::runtime
