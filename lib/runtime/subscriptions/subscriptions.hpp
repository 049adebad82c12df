// The subscriptions of one node. SUBSCRIPTIONS.md has the rules. Threads: within a pass.
#pragma once

#include "runtime/durable/durable_runtime.hpp"
#include "runtime/subscriptions/host_verdict.hpp"

namespace shardbus::runtime {

// What the data plane needs beyond the durable runtime's port.
class Subscriptions : public SubscriptionPort {
 public:
  // Attaches the result to `durable`. `ask` is as for the outbox.
  static std::unique_ptr<Subscriptions> create(DurableRuntime& durable, Catalog& catalog,
                                               Links& links, Outbox::Ask ask);

  // For a host that wants to attach, and for one that has; see Confirmations.
  virtual HostVerdict admit_host(const std::string& type,
                                 const release::Description& description) = 0;
  [[nodiscard]] virtual HostVerdict judge_host(const std::string& type,
                                               const release::Description& description) const = 0;

  // After the handlers of a pass, and before its commit.
  virtual void step() = 0;
  [[nodiscard]] virtual Time next_deadline() const = 0;
  // The node stops. It still marks its sources, and leaves the sending to the next owner.
  virtual void stop_sending() = 0;
  // No further handler starts for an event or a notice. Their sources send them again later.
  virtual void stop_receiving() = 0;
  // For a new incarnation of the node.
  virtual void succeed(const Subscriptions& former) = 0;
  // For a testing node; see DurableRuntime.
  [[nodiscard]] virtual bool is_busy() const = 0;
  [[nodiscard]] virtual Time next_due() const = 0;

  // See SubscriptionAdmin.
  virtual void on_call(std::string_view method, std::string_view payload,
                       const ReplyAddress& to) = 0;
  [[nodiscard]] virtual const std::string& recent_lag() const = 0;
};

}  // namespace shardbus::runtime
