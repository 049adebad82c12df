// Inbound sessions from other nodes, over the PEER ROUTER.
//
// One session per incarnation of a node: a newer HELLO ends the older session, whose frames are
// refused from then on (NODES.md "Handoff", rule 25).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "core/delivery/credit.hpp"
#include "runtime/close/peer_closer.hpp"
#include "runtime/net/work_probes.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

class PeerDoor {
 public:
  static constexpr std::size_t kSessionsMax = 1024;

  PeerDoor(DataContext& context, const RoutingParts& parts, Router& router, Topology& topology,
           PeerCloser& closer, WorkProbes& probes)
      : context_(context),
        links_(parts.links),
        clients_(parts.sessions),
        asks_(parts.asks),
        regions_(parts.regions),
        gauge_(parts.gauge),
        router_(router),
        topology_(topology),
        closer_(closer),
        probes_(probes) {}

  void on_frame(std::uint32_t connection, std::string_view frame);
  // Ends the sessions of a dead node: nothing that it still sends counts.
  void close(NodeKey node);
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  // At the end of a pass: reports changes of pressure to the nodes whose tells met it.
  void review() {
    if (!pressed_.empty()) review_all();
  }
  [[nodiscard]] Time next_deadline() const {
    return pressed_.empty() ? kNever : context_.now + ReviewPace::kLatest;
  }

 private:
  struct Session {
    NodeInfo node;
    std::uint64_t number = 0;
    std::uint64_t expected = 1;  // number of the next envelope
    core::CreditGrant credit{0, 0};
    Time told{};  // the pass in which its traffic was last reported
    bool close = false;
    Time credited{};
    bool takes_reports = false;
    core::PressedTargets pressed{Pressure::high};
  };

  void on_hello(std::uint32_t connection, const wire::Envelope& envelope);
  // What stands against a session with this node; empty: nothing.
  [[nodiscard]] std::string objection(const NodeInfo& node) const;
  [[nodiscard]] bool make_room(NodeKey node);
  void open(std::uint32_t connection, const wire::Hello& hello);
  void refuse(std::uint32_t connection, Errc code, std::string text, std::uint32_t retry_ms);
  void no_session(std::uint32_t connection);
  void welcome(std::uint32_t connection, const Session& session);
  void on_envelopes(std::uint32_t connection, Session& session, std::string_view frame);
  void on_envelope(std::uint32_t connection, Session& session, const wire::Envelope& envelope);
  void on_node_envelope(NodeKey from, const wire::Envelope& envelope);
  void on_tell(std::uint32_t connection, const Session& session, const wire::Message& tell);
  void on_stream_message(std::uint32_t connection, const wire::Envelope& envelope);
  void note_pressure(std::uint32_t connection, const wire::Message& tell);
  void report(std::uint32_t connection, Session& session);
  void review_all();
  void end(std::uint32_t connection);
  void tell_credit(std::uint32_t connection, Session& session);

  DataContext& context_;
  Links& links_;
  const Sessions& clients_;
  AskTable& asks_;
  Regions& regions_;
  PressureGauge& gauge_;
  Router& router_;
  Topology& topology_;
  PeerCloser& closer_;
  WorkProbes& probes_;
  std::unordered_map<std::uint32_t, Session> sessions_;  // by connection; never iterated
  std::map<NodeKey, std::uint32_t> connections_;
  std::set<std::uint32_t> pressed_;  // connections, which may have ended
  ReviewPace pace_;
  std::uint64_t endings_ = 0;  // of sessions, so that not every envelope has to look for its own
};

}  // namespace shardbus::runtime
