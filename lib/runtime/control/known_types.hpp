// The types that members host, with the settings of the oldest host, and who differs from them.
#pragma once

#include <string>
#include <vector>

#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class KnownTypes {
 public:
  KnownTypes(ControlContext& context, Outbox& outbox, const Directory& directory,
             const Roster& roster, const OwnTypes& own_types);

  void learn();
  [[nodiscard]] std::vector<HostedType> agreeing(const std::vector<HostedType>& hosts) const;

  [[nodiscard]] const std::vector<HostedType>& types() const { return known_types_; }
  [[nodiscard]] const std::string& own_difference() const { return own_differences_; }

 private:
  void summarise_others(HostedType& type) const;

  ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  const OwnTypes& own_types_;

  std::vector<HostedType> known_types_;
  std::vector<std::string> differences_;  // of members' types from the known ones, told last
  std::string own_differences_;           // the first of this node's
};

}  // namespace shardbus::control
