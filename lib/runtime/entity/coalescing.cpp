#include "runtime/entity/coalescing.hpp"

namespace shardbus::runtime {

namespace {

bool is_same_read(const Letter& one, const Letter& other) {
  return other.traits.coalesce && one.message().method == other.message().method &&
         one.message().payload == other.message().payload;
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

}  // namespace

bool awaits_same_read(const Work& work, const Letter& letter) {
  return std::ranges::any_of(work.turns, [&](const std::shared_ptr<Turn>& turn) {
    return !turn->letters.empty() && is_same_read(letter, *turn->letters.front());
  });
}

Letter& most_patient_read(const Work& work) {
  return *std::ranges::max(same_reads(work, *work.mailbox.front()), {},
                           [](const Letter* one) { return one->kept.deadline(); });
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
