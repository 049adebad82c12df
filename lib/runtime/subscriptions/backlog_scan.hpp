// Finds the marked sources of one flow in one database, oldest first.
#pragma once

#include "runtime/subscriptions/flow.hpp"

namespace shardbus::subscription {

// It starts after each new lease and every few seconds, and goes on only as the flow has room. It
// loads no source of another node, and few parked ones before their retry. After a new lease, it
// also looks among the marks that were written while the registry was damaged.
class BacklogScan : public std::enable_shared_from_this<BacklogScan> {
 public:
  // The flow must outlive it.
  BacklogScan(const Parts& parts, Flow& flow, std::uint32_t database)
      : parts_(parts), flow_(flow), database_(database) {}

  void hurry() { next_ = {}; }
  void step();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] bool is_busy() const { return query_ || next_deadline() <= parts_.context.now; }

 private:
  void begin(std::uint32_t number);
  void on_page(const std::vector<BacklogRow>& rows);

  const Parts& parts_;
  Flow& flow_;
  const std::uint32_t database_;
  std::optional<BacklogQuery> query_;  // for the next page
  bool reading_ = false;
  bool lists_presumed_ = false, may_have_presumed_ = true;
  std::uint64_t grants_ = 0;
  Duration spent_{};  // on the reads of this scan
  Time next_{}, not_before_{};
};

}  // namespace shardbus::subscription
