// Negotiates the session of a client or worker (PROTOCOL.md "Sessions").
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/backends/remote_backend.hpp"
#include "runtime/data/front_access.hpp"
#include "runtime/routing/router.hpp"

namespace shardbus::runtime {

// A session gets only the features that its HELLO names, and a worker hosts only the types that
// its rights and the cluster's settings allow. A repeated HELLO changes nothing.
class FrontHandshake {
 public:
  FrontHandshake(DataContext& context, Catalog& catalog, const RoutingParts& parts, Router& router,
                 RemoteBackend& remote, FrontAccess& access)
      : context_(context),
        catalog_(catalog),
        links_(parts.links),
        sessions_(parts.sessions),
        shards_(parts.shards),
        gauge_(parts.gauge),
        router_(router),
        remote_(remote),
        access_(access) {}

  // `session` is the one that the connection has, or null.
  [[nodiscard]] static bool is_repeated(const wire::Hello& hello, const FrontSession* session);
  // Code 0: nothing stands against it. A time of 0 to retry after: the settings have to change.
  wire::Reject objection(std::uint32_t connection, const wire::Hello& hello,
                         const FrontSession* session, bool handed_over);
  // Sets up a new session and welcomes it. A worker's declarations are moved out of `hello`.
  void accept(FrontSession& session, wire::Hello& hello);
  void welcome(FrontSession& session);
  void offer(const FrontSession& session, const std::vector<HostedType>& types);
  // Sends as much of the table as the session's features let it use.
  void send_table(FrontSession& session);

 private:
  [[nodiscard]] core::CreditGrant first_credit(const FrontSession& session) const;

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  Sessions& sessions_;
  ShardTable& shards_;
  PressureGauge& gauge_;
  Router& router_;
  RemoteBackend& remote_;
  FrontAccess& access_;
};

}  // namespace shardbus::runtime
