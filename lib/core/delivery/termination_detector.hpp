// Finds out when the work that a cluster has accepted, and all that follows from it, is done.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "base/ids.hpp"
#include "base/model/work_probe.hpp"
#include "base/time.hpp"

namespace shardbus::core {

// It asks the members in waves. In each, a member handles the messages that it has, and then sees
// to it that what their handlers sent has arrived. If no member has received anything between the
// starts of two waves, nothing is queued or on its way, however slow the links are.
//
// A cluster that goes on serving is never that quiet. After kWavesForCalls waves, it is therefore
// enough that no entity has told a stopping host, or a caller that it awaits, anything. Callers
// that have had new input in as many waves will always have more to do, so their tells no longer
// count.
class TerminationDetector {
 public:
  static constexpr std::uint32_t kWavesForCalls = 8;
  static constexpr std::size_t kUpstreamMax = 256;  // all types of a cluster

  // The detector sets the fields of `question` that differ between waves, and adds the direct and
  // indirect callers to `upstream`. A change starts the waves again.
  void ask(WorkProbe question);
  void set_members(const std::vector<NodeKey>& members);
  // Call it after anything that may send messages without having received one, such as a hook.
  void restart();

  // The probe that is due for a member, if any. `id` must be new, and not 0.
  std::optional<WorkProbe> next_probe(NodeKey member, std::uint64_t id, Time now);
  // Ignores a report that answers none of its open probes.
  void on_report(NodeKey member, const WorkReport& report, Time now);

  // As of the last complete wave.
  [[nodiscard]] bool settled() const { return settled_; }
  // Settled, and no member has hooks to run, which could send more.
  [[nodiscard]] bool finished() const { return settled_ && waves_without_hooks_ >= 2; }
  // Whether the tells from entities to stopping hosts keep it from settling.
  [[nodiscard]] bool follows_chains() const {
    return !settled_ && waves_ >= kWavesForCalls && was_told_;
  }
  // Whether only those among their callers do.
  [[nodiscard]] bool follows_only_callers() const {
    return !settled_ && waves_ >= kWavesForCalls && !was_told_;
  }
  [[nodiscard]] bool hooks_due() const;
  // Nothing if a member has yet to answer, and none has such a host.
  [[nodiscard]] std::optional<bool> has_staying_host(const std::string& type) const;

 private:
  struct Member {
    std::uint64_t open = 0;  // the id of its unanswered probe
    Time due{};
    std::optional<WorkReport> last, at_cut, at_earlier_cut;
  };

  void begin_wave();
  void end_wave();

  WorkProbe question_;
  std::set<std::string> upstream_;
  std::map<NodeKey, Member> members_;
  std::uint32_t waves_ = 0, waves_without_hooks_ = 0;  // complete ones, since the restart
  std::uint32_t waves_with_input_ = 0;                 // also before the restart
  bool settled_ = false, was_settled_ = false;
  bool was_told_ = false;  // a stopping host, in the last complete wave
};

}  // namespace shardbus::core
