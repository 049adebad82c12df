// The moves that an owner was told to make and has not streamed yet (NODES.md "Handoff", rules 4,
// 5 and 24).
#pragma once

#include <optional>
#include <utility>

#include "base/ids.hpp"
#include "base/invariant.hpp"

namespace shardbus::core {

// It has the move for which the entities are stopping, and one that waits for the region's own
// fence. In both places the newest command wins. A move that was refused is never planned again.
class MovePlan {
 public:
  struct Move {
    Generation generation;
    NodeKey next;
  };

  void plan(const Move& move) {
    invariant(!refuses(move.generation), "a refused move never begins");
    if (active_ && move.generation <= move_.generation) return;
    move_ = move;
    active_ = true;
  }
  // Its stream has started, or it was called off.
  void end() { active_ = false; }
  void refuse() {
    invariant(active_, "only a planned move is refused");
    refused_ = move_.generation;
    end();
  }

  void defer(const Move& move) {
    if (deferred_.generation < move.generation) deferred_ = move;
  }
  [[nodiscard]] std::optional<Move> take_deferred() {
    if (!defers()) return std::nullopt;
    return std::exchange(deferred_, {});
  }

  // Nothing has left this node yet, so these simply call off the moves that they affect.
  void on_term(Term term) {
    if (move_.generation.term < term) end();
    if (deferred_.generation.term < term) deferred_ = {};
  }
  void on_dead(NodeKey node) {
    if (move_.next == node) end();
    if (deferred_.next == node) deferred_ = {};
  }

  [[nodiscard]] bool active() const { return active_; }
  // The last one that was planned, even if it has ended.
  [[nodiscard]] const Move& move() const { return move_; }
  [[nodiscard]] bool defers() const { return deferred_.generation != Generation{}; }
  [[nodiscard]] bool refuses(Generation generation) const { return generation <= refused_; }

 private:
  Move move_;
  Move deferred_;
  Generation refused_;
  bool active_ = false;
};

}  // namespace shardbus::core
