// A region gets inputs that follow no protocol, as from faulty peers or rival coordinators. None
// may break an invariant, which would abort this program as it would a node.
#include <set>

#include "base/random.hpp"
#include "core/region/region.hpp"
#include "property/core/invariants/runs.hpp"

namespace shardbus::any_input {
namespace {

class RegionSubject {
 public:
  explicit RegionSubject(std::uint64_t seed) : random_(seed) {}

  void step() {
    // Drawn first, because compilers evaluate arguments in different orders.
    const NodeKey node = any_node();
    const Generation generation = any_generation();
    const std::uint64_t kind = random_.below(10);
    if (kind < 3) {
      command(node, generation);
    } else if (kind < 7) {
      traffic(node, generation);
    } else {
      event(node, generation);
    }
    for (const core::RegionOutput& output : std::exchange(out_, {})) observe(output);
  }

 private:
  // Values are near the region's own, or nearly all would be refused as stale. Nodes include
  // nobody and the region itself.
  NodeKey any_node() { return random_.chance(0.4) ? region_.other() : NodeKey{random_.below(5)}; }
  Generation any_generation() {
    Generation near = region_.generation();
    if (random_.chance(0.3)) return near;
    if (random_.chance(0.1)) return {};
    if (random_.chance(near.known() ? 0.04 : 0.8)) ++near.term.value;
    if (random_.chance(0.04)) near.claimant = any_node();
    near.counter = std::max<std::uint64_t>(near.counter + random_.below(6), 2) - 2;
    return near;
  }
  core::Parked any_message() {
    return {any_node().value,
            any_generation(),
            "",
            now_ + std::chrono::seconds(random_.below(9)),
            any_node(),
            ++messages_,
            any_generation()};
  }
  core::PassingFence any_fence() {
    return {random_.chance(0.5) ? own_fence_ : 1,
            any_node().value,
            any_generation(),
            any_node(),
            any_node(),
            any_generation()};
  }
  core::StreamItem any_item() {
    switch (random_.below(7)) {
      case 0:
        return core::StreamHead{{{any_node().value, any_generation()}}};
      case 1:
        return core::SavedEntity{"id", "state"};
      case 2:
        return any_fence();
      case 3:
        return core::StreamTail{};
      default:
        return any_message();
    }
  }

  void command(NodeKey node, Generation generation) {
    switch (random_.below(8)) {
      case 0:
        return region_.prepare(generation, node, out_);
      case 1:
        return region_.freeze(generation, out_);
      case 2:
        return region_.freeze(region_.generation(), out_);
      case 3:
        return region_.rehome(generation, any_generation(), out_);
      case 4:
        return region_.go_past(node, {any_node(), generation}, out_);
      case 5:
        return region_.on_stopped(
            {{"small", "state"}, {"large", "", false, std::make_shared<std::string>()}},
            {any_message()}, out_);
      default:
        return region_.begin(generation, node, out_);
    }
  }

  void traffic(NodeKey node, Generation generation) {
    switch (random_.below(8)) {
      case 0:
        return region_.on_fence(any_fence(), out_);
      case 1:
        return region_.on_ack(node, generation);
      case 2:
        return region_.on_own_fence(own_fence_ - random_.below(2), out_);
      case 3:
        return arrive(any_message());
      case 4: {
        const std::uint64_t index = random_.below(3);
        return region_.on_item(node, generation, index, any_item(), out_);
      }
      default:
        return continue_stream();
    }
  }

  // Tells have a limit of their own, so a node may park on `overflow` too.
  void arrive(const core::Parked& message) {
    using Verdict = core::Region::Verdict;
    const Verdict verdict = region_.arrive(message.sender, message.generation);
    if (verdict == Verdict::park || verdict == Verdict::overflow) region_.park(message, out_);
    if (!region_.may_keep()) return;
    region_.keep(message, out_);
    if (random_.below(4) == 0) region_.place_kept({any_node(), any_generation()}, out_);
    if (random_.below(4) == 0) region_.give_up_kept(out_);
  }

  void continue_stream() {
    if (region_.state() == RegionState::incoming && region_.generation() != stream_.generation) {
      stream_ = {region_.other(), region_.generation()};
      index_ = 0;
    }
    if (random_.chance(0.1)) index_ = random_.below(index_ + 2);
    region_.on_item(stream_.owner, stream_.generation, index_++, any_item(), out_);
  }

  void event(NodeKey node, Generation generation) {
    switch (random_.below(10)) {
      case 0:
        return region_.on_table({node, generation}, out_);
      case 1:
        return region_.on_dead(node, out_);
      case 2:
        return region_.on_link_reset(node, out_);
      case 3:
        return region_.on_term(generation.term);
      case 4:
        return region_.refuse(out_);
      case 5:
        return region_.resend_own_fence(out_);
      case 6:
        return region_.release_while_stopping(out_);
      case 7:
        return region_.forget_sender(node.value);
      case 8:
        return region_.on_sender_back(node.value);
      default:
        now_ += std::chrono::seconds(2);
        return region_.expire(now_, out_);
    }
  }

  void observe(const core::RegionOutput& output) {
    if (const auto* own = std::get_if<core::SendOwnFence>(&output)) own_fence_ = own->fence.id;
    if (const auto* failed = std::get_if<core::FailParked>(&output)) {
      EXPECT_TRUE(ended_.insert(failed->message.slot).second) << "a message ended twice";
    }
    if (const auto* delivered = std::get_if<core::DeliverParked>(&output)) {
      EXPECT_TRUE(ended_.insert(delivered->message.slot).second) << "a message ended twice";
      EXPECT_TRUE(region_.owns());
    }
  }

  Random random_;
  core::Region region_{NodeKey{1}, 8};
  core::Region::Outputs out_;
  Time now_{};
  TableEntry stream_;
  std::uint64_t index_ = 0;
  std::uint64_t own_fence_ = core::kOwnFenceIds;
  std::uint64_t messages_ = 0;
  std::set<std::uint64_t> ended_;
};

TEST(AnyInput, KeepsTheInvariantsOfARegion) {
  run_seeds<RegionSubject>(2000, 400);
}

}  // namespace
}  // namespace shardbus::any_input
