// The members as the coordinator was last told, and which of them have not reported in this term.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

class Members {
 public:
  void expect_reports();
  void excuse_dead();
  [[nodiscard]] const Peer* find(NodeKey key) const;
  [[nodiscard]] const Peer* find_named(const std::string& name) const;
  [[nodiscard]] bool alive(NodeKey key) const;
  [[nodiscard]] bool usable(NodeKey key) const;
  [[nodiscard]] bool unheard(NodeKey key) const;
  [[nodiscard]] bool somebody_is_missing() const;
  [[nodiscard]] bool somebody_stays() const;
  [[nodiscard]] bool is_durable(const std::string& type) const;
  void set(const View& view) { view_ = view; }
  // False if its report was not missing.
  bool note_reported(NodeKey key) { return erase(missing_, key); }
  [[nodiscard]] const View& view() const { return view_; }
  [[nodiscard]] const std::vector<Peer>& peers() const { return view_.peers; }
  [[nodiscard]] const KeySet& missing() const { return missing_; }

 private:
  View view_;
  KeySet missing_;
};

}  // namespace shardbus::coordinator
