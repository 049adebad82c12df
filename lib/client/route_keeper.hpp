// Keeps a smart client's routes up to date with the tables and sessions that it has (ROUTING.md).
#pragma once

#include "client/client_router.hpp"

namespace shardbus::client {

// Guarantees that a route which was used changes only behind a fence, or once its session has been
// released or has broken.
class RouteKeeper {
 public:
  // `addresses` keep their sessions, whatever a table says.
  RouteKeeper(ClientSessions& sessions, ClientRouter& router, const Time& now,
              std::vector<std::string> addresses)
      : sessions_(sessions), router_(router), now_(now), addresses_(std::move(addresses)) {}

  void on_table(const wire::ClientTable& table, bool has_maps);
  void on_moved(const wire::Moved& moved);
  void on_fence_answer(NodeKey via, const wire::FenceOk& answer);
  void on_way_open(NodeKey node);
  void on_way_ended(NodeKey node);
  void check_fences();
  [[nodiscard]] Time next_deadline() const { return next_fence_check_; }
  [[nodiscard]] bool has_table() const { return has_table_; }

 private:
  using Type = ClientRouter::Type;
  using Shard = ClientRouter::Shard;
  static constexpr Duration kFenceRetry = std::chrono::seconds(1);

  void learn(Type& type, std::uint32_t index, const TableEntry& entry,
             const wire::ClientTable& table);
  void forget_owners();
  void learn_map(Type& type, const TypeTable& rows);
  void settle_split(Type& type, std::uint32_t index);
  void act(Type& type, std::uint32_t shard, core::Route::Step step);
  void send_fence(Type& type, std::uint32_t index);

  ClientSessions& sessions_;
  ClientRouter& router_;
  const Time& now_;
  std::vector<std::string> addresses_;
  wire::ClientTable table_;
  bool has_table_ = false;
  bool anew_ = false;  // no session has lasted since the last table: the next one may be older
  std::vector<std::pair<Type*, std::uint32_t>> fenced_;  // shards with an open fence
  Time next_fence_check_ = kNever;
  std::uint64_t split_fences_ = std::uint64_t{1} << 40;  // the last id; above those of any Route
};

}  // namespace shardbus::client
