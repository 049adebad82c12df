// Applies the access rules and the rate and memory limits to clients and workers. It is the one
// check on a message's path: what other nodes forward has passed it there.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/catalog/catalog.hpp"
#include "runtime/net/sessions.hpp"

namespace shardbus::runtime {

class FrontAccess {
 public:
  FrontAccess(DataContext& context, const Catalog& catalog, Sessions& sessions)
      : context_(context), catalog_(catalog), sessions_(sessions) {}

  // False from when a connection's key is revoked until the connection is closed.
  [[nodiscard]] bool admits(std::uint32_t connection) const;
  // Gives a new session its rights and its rate, or an open one those of a new policy. False: its
  // key is not admitted.
  bool identify(FrontSession& session);
  // After a new policy, when all sessions have been identified again.
  void forget_removed_clients();

  // Code 0: none.
  [[nodiscard]] wire::Reject objection(std::uint32_t connection, const wire::Hello& hello);
  // Why the session may not host a type; empty if it may.
  [[nodiscard]] std::string objection(const FrontSession& session, const std::string& type);

  // False: the message has been refused, and its sender told.
  bool permits(FrontSession& session, const wire::Message& message) {
    return (!session.restricted && !context_.memory_full) || check(session, message);
  }
  // Why a worker may not get the events that its types subscribe to; empty if it may.
  std::string refuse_subscriptions(const access::Rights& rights,
                                   const std::map<std::string, Behaviour>& behaviours);

  // These two serve the PULL port too. A client's connections share one rate. Without keys, each
  // has its own, which is `before` if it has had one. Null: there is no limit.
  std::shared_ptr<access::RateLimit> rate_of(const access::Rights* rights,
                                             const std::shared_ptr<access::RateLimit>& before);
  void note_denial(const access::Rights& rights, const std::string& why);

 private:
  [[nodiscard]] std::shared_ptr<const access::Rights> rights_of(std::uint32_t connection) const;
  std::string refuse_host(const access::Rights& rights, const std::string& type);
  bool check(FrontSession& session, const wire::Message& message);
  bool within_limits(FrontSession& session, const wire::Message& message);
  void deny(FrontSession& session, const wire::Message& message, const std::string& why);

  DataContext& context_;
  const Catalog& catalog_;
  Sessions& sessions_;
  std::map<std::string, std::shared_ptr<access::RateLimit>> rates_;  // by client name
  access::RateLimit audited_denials_{20};  // so that a client cannot fill the disk
};

}  // namespace shardbus::runtime
