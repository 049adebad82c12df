// Carries the probes of this node's termination detectors to all members, itself included.
#pragma once

#include <functional>
#include <memory>

#include "core/delivery/termination_detector.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

// Members that lack the `close` feature, or whose link has failed, take no part.
class WorkProbes {
 public:
  using Detector = std::shared_ptr<core::TerminationDetector>;
  using Answer = std::function<WorkReport(const WorkProbe&)>;

  WorkProbes(DataContext& context, Links& links, Answer answer)
      : context_(context), links_(links), answer_(std::move(answer)) {}

  // Sends the probes that are due. The detector then gets their reports for as long as it lives.
  void poll(const Detector& detector);
  [[nodiscard]] bool reaches_all() { return peers().size() == links_.members().size(); }
  // For work_probe and work_report.
  void on_envelope(NodeKey from, const wire::Envelope& envelope);

 private:
  std::vector<NodeKey> peers();
  template <class Body>
  void send(NodeKey to, const Body& body);

  DataContext& context_;
  Links& links_;
  Answer answer_;
  std::vector<std::weak_ptr<core::TerminationDetector>> detectors_;  // one for each stopping host
  std::uint64_t last_id_ = 0;
};

}  // namespace shardbus::runtime
