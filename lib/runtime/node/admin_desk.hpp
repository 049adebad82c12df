// Answers the asks to `$node` that need the control plane's knowledge.
#pragma once

#include <functional>

#include "runtime/node/admin_history.hpp"
#include "runtime/node/admin_store.hpp"
#include "runtime/node/admin_views.hpp"
#include "runtime/node/discovery.hpp"
#include "runtime/node/link.hpp"

namespace shardbus::runtime {

class DatabasePilot;

// Guarantees one answer to each call. Threads: the control loop's.
class AdminDesk {
 public:
  struct Sources {
    std::function<std::shared_ptr<const ClusterView>()> view;
    DatabasePilot* databases = nullptr;  // may be null
    bool has_store = false;
  };
  AdminDesk(Link& link, Driver& driver, const Discovery& discovery, AdminHistory& history,
            Sources sources)
      : link_(link),
        driver_(driver),
        discovery_(discovery),
        history_(history),
        sources_(std::move(sources)) {}

  void take(AdminCall& input);
  // Once the control loop has ended.
  void stop() { admin_views_.stop(); }

 private:
  void down(const AdminCall& call);
  void answer_history(const AdminCall& call);
  void answer_database_plan(const AdminCall& call);
  bool refuse_on_copy(const AdminCall& call);
  bool refuse_outside(const AdminCall& call);

  Link& link_;
  Driver& driver_;
  const Discovery& discovery_;
  AdminHistory& history_;
  Sources sources_;
  AdminStore admin_store_{link_};
  AdminViews admin_views_{link_};
};

}  // namespace shardbus::runtime
