#include "runtime/net/work_probes.hpp"

#include "wire/work_probe_codec.hpp"

namespace shardbus::runtime {

std::vector<NodeKey> WorkProbes::peers() {
  std::vector<NodeKey> peers = links_.members();
  std::erase_if(peers, [this](NodeKey peer) {
    const auto& features = links_.at(peer).features();
    return !links_.is_ready(peer) || !features || !features->close;
  });
  return peers;
}

// If the link refuses it, the probe is repeated.
template <class Body>
void WorkProbes::send(NodeKey to, const Body& body) {
  std::string envelope;
  wire::encode(envelope, body);
  (void)links_.send_raw(to, envelope);
}

void WorkProbes::poll(const Detector& detector) {
  std::erase_if(detectors_,
                [&detector](const auto& one) { return one.expired() || one.lock() == detector; });
  detectors_.push_back(detector);
  std::vector<NodeKey> members = peers();
  members.insert(members.begin(), context_.self());
  detector->set_members(members);
  for (const NodeKey member : members) {
    const std::optional<WorkProbe> probe = detector->next_probe(member, ++last_id_, context_.now);
    if (!probe) continue;
    if (member == context_.self()) {
      detector->on_report(member, answer_(*probe), context_.now);
    } else {
      send(member, *probe);
    }
  }
}

void WorkProbes::on_envelope(NodeKey from, const wire::Envelope& envelope) {
  if (envelope.kind == wire::Kind::work_probe) {
    WorkProbe probe;
    if (wire::decode(envelope, probe) != Errc::ok) return context_.count(Count::malformed_frames);
    return send(from, answer_(probe));
  }
  WorkReport report;
  if (wire::decode(envelope, report) != Errc::ok) return context_.count(Count::malformed_frames);
  for (const auto& one : detectors_) {
    if (const Detector detector = one.lock()) detector->on_report(from, report, context_.now);
  }
}

}  // namespace shardbus::runtime
