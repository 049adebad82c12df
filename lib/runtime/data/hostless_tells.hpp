// Collects the tells to durable types that would end with a stopping node for lack of a host.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "base/time.hpp"

namespace shardbus::runtime {

struct DataParts;
class UndeliveredTells;

// Each such tell is either stored as a dead letter or counted in `unstored`. On a node without a
// store it does nothing, and the tells are dropped and counted like any others.
class HostlessTells {
 public:
  explicit HostlessTells(DataParts& parts);
  ~HostlessTells();
  HostlessTells(const HostlessTells&) = delete;
  HostlessTells& operator=(const HostlessTells&) = delete;

  // Call it throughout a stop. From the first call, it gets what the buffers give up.
  void step(Time deadline);
  // Ends the wait of the tells whose type has no host on a node that stays.
  void give_up();
  // Takes over from this node's former incarnation.
  void succeed(const HostlessTells& former);
  // The node stops now, so those that are not stored yet are logged as dropped.
  void abandon();

  // Whether the buffers should keep their messages for now.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] std::uint64_t stored() const;
  [[nodiscard]] std::uint64_t unstored() const;

 private:
  void begin();
  void take_from_mailboxes();
  void take_from_buffers(const std::function<bool(std::string_view)>& of_type);

  DataParts& parts_;
  Time waits_until_ = kNever;
  std::unique_ptr<UndeliveredTells> letters_;  // null before the stop, and without a store
};

}  // namespace shardbus::runtime
