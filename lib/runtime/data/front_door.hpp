// Receives from clients and workers, over the FRONT ROUTER.
//
// A client greets and gets credit; one that sends a bare envelope without greeting gets a small
// implicit session (PROTOCOL.md "Sessions"). A session ends if it is owed too much and does not
// read. Workers are sessions that also take messages to run.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "runtime/data/front_access.hpp"
#include "runtime/data/front_dispatch.hpp"
#include "runtime/data/front_handshake.hpp"
#include "runtime/data/held_hellos.hpp"
#include "runtime/data/withdrawals.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

class FrontDoor {
 public:
  FrontDoor(DataContext& context, Catalog& catalog, const RoutingParts& parts, Router& router,
            RemoteBackend& remote, WatchHub& watchers)
      : context_(context),
        catalog_(catalog),
        links_(parts.links),
        sessions_(parts.sessions),
        asks_(parts.asks),
        shards_(parts.shards),
        router_(router),
        remote_(remote),
        watchers_(watchers),
        access_(context, catalog, parts.sessions),
        handshake_(context, catalog, parts, router, remote, access_),
        dispatch_(context, parts, router, remote, watchers) {}

  // --- events of the transport ---
  void on_frame(std::uint32_t connection, bool delimited, std::string_view frame);
  // A message of a shape that the protocol does not know: `frames` says how many frames it had.
  void on_bad_frame(std::uint32_t connection, std::size_t frames);
  // Before the first frame of a connection with a key: it must not inherit a session.
  void on_new_connection(std::uint32_t connection);
  // The connection's key is no longer admitted.
  void on_revoked(std::uint32_t connection);

  // Applies new rules to the open sessions too.
  void set_policy(std::shared_ptr<const access::Policy> policy);
  [[nodiscard]] FrontAccess& access() { return access_; }
  // The node has handed over its shards. Sessions without the `close` feature get GOODBYE.
  void say_goodbye();
  // Tells all who greeted that they have to again: workers begin nothing more.
  void end_sessions(std::string_view why);
  // Ends one session, of which its owner hears; nothing for a number that is none.
  void dismiss(std::uint64_t number, std::string_view why, Errc code = Errc::no_session);

  [[nodiscard]] HeldHellos& held_hellos() { return held_hellos_; }
  [[nodiscard]] Withdrawals& withdrawals() { return withdrawals_; }
  [[nodiscard]] FrontDispatch& dispatch() { return dispatch_; }
  void tick();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  // Counts the tells and asks of clients.
  [[nodiscard]] std::uint64_t client_calls() const { return client_calls_; }

 private:
  void on_envelope(std::uint32_t connection, bool delimited, FrontSession*& session,
                   wire::Envelope& envelope);
  void on_session_envelope(FrontSession*& session, wire::Envelope& envelope);
  void refuse_bytes(std::uint32_t connection, bool delimited, FrontSession* session,
                    const wire::Envelope& envelope, Errc outcome, std::string_view bytes);
  void on_stranger(std::uint32_t connection, bool delimited, FrontSession*& session,
                   wire::Envelope& envelope);
  void on_hello(std::uint32_t connection, bool delimited, FrontSession*& session,
                const wire::Envelope& envelope);
  void on_message(FrontSession*& session, wire::Envelope& envelope);
  void on_reply(FrontSession& session, const wire::Envelope& envelope);
  bool is_too_late(FrontSession& session, const wire::Envelope& envelope);
  bool over_credit(FrontSession*& session, const wire::Envelope& envelope);
  void close(FrontSession& session, bool kick, std::string_view cause = {});
  [[nodiscard]] bool is_deaf(const FrontSession& session) const;
  void send_here(std::uint32_t connection, bool delimited);
  void send_now(std::uint32_t connection, bool delimited, const std::string& frame);

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  Sessions& sessions_;
  AskTable& asks_;
  ShardTable& shards_;
  Router& router_;
  RemoteBackend& remote_;
  WatchHub& watchers_;
  FrontAccess access_;
  FrontHandshake handshake_;
  FrontDispatch dispatch_;
  HeldHellos held_hellos_{catalog_};
  Withdrawals withdrawals_{context_, sessions_, asks_, router_, watchers_};
  std::unordered_map<std::uint32_t, std::uint32_t> offenders_;  // bad frames per connection
  std::deque<std::pair<Time, std::uint32_t>> kicks_;            // connections to be cut
  std::uint64_t client_calls_ = 0;
  bool leaving_ = false;
  Time next_sweep_{};
};

}  // namespace shardbus::runtime
