// Receives from clients and workers, over the FRONT ROUTER.
//
// A client greets and gets credit; one that sends a bare envelope without greeting gets a small
// implicit session (PROTOCOL.md "Sessions"). What a client is owed but does not read is bounded;
// above the bound its session ends. Workers are sessions that also take messages to run.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "runtime/backends/remote_backend.hpp"
#include "runtime/routing/router.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

class FrontDoor {
 public:
  FrontDoor(DataContext& context, Catalog& catalog, const RoutingParts& parts, Router& router,
            RemoteBackend& remote)
      : context_(context),
        catalog_(catalog),
        links_(parts.links),
        sessions_(parts.sessions),
        asks_(parts.asks),
        shards_(parts.shards),
        router_(router),
        remote_(remote) {}

  // --- events of the transport ---
  void on_frame(std::uint32_t connection, bool delimited, std::string_view frame);
  // A message of a shape that the protocol does not know: `frames` says how many frames it had.
  void on_bad_frame(std::uint32_t connection, std::size_t frames);

  // No worker is taken any more.
  void refuse_workers() { refuses_workers_ = true; }
  // The node is about to stop: clients go elsewhere, and what they have asked is still answered.
  void say_goodbye();
  // Tells all who greeted that they have to again: workers begin nothing more.
  void end_sessions(std::string_view why);
  // Ends one session, of which its owner hears; nothing for a number that is none.
  void dismiss(std::uint64_t number, std::string_view why);
  // Nothing is open for them any more, and for a moment nothing new has come.
  [[nodiscard]] bool parted() const;

  void tick();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }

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
  wire::Reject objection(const wire::Hello& hello, const FrontSession* session);
  void on_message(FrontSession*& session, wire::Envelope& envelope);
  void refuse_message(FrontSession& session, const wire::Message& message, Errc code,
                      std::string_view text);
  void dispatch_after_commit(FrontSession& session, const wire::Message& message,
                             EntityShard& sender);
  void dispatch(FrontSession& session, wire::Message& message);
  void dispatch_tell(FrontSession& session, wire::Message& message, wire::Moved* moved);
  void dispatch_ask(FrontSession& session, wire::Message& message, wire::Moved* moved);
  bool over_credit(FrontSession*& session, const wire::Envelope& envelope);
  void close(FrontSession& session, bool kick);
  void offer(const FrontSession& session, const std::vector<HostedType>& types);
  void welcome(FrontSession& session);
  void send_here(std::uint32_t connection, bool delimited);
  void send_table(FrontSession& session);
  void send_error(FrontSession& session, const wire::Correlation& correlation, Errc code,
                  std::string_view text);
  void send_now(std::uint32_t connection, bool delimited, const std::string& frame);

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  Sessions& sessions_;
  AskTable& asks_;
  ShardTable& shards_;
  Router& router_;
  RemoteBackend& remote_;
  std::unordered_map<std::uint32_t, std::uint32_t> offenders_;  // bad frames per connection
  std::deque<std::pair<Time, std::uint32_t>> kicks_;            // connections to be cut
  wire::Moved moved_;            // what to tell the sender of the message that is being dispatched
  std::size_t gated_bytes_ = 0;  // of messages that wait for a commit
  bool leaving_ = false;
  bool refuses_workers_ = false;
  Time last_message_{};  // while leaving
  Time next_sweep_{};
};

}  // namespace shardbus::runtime
