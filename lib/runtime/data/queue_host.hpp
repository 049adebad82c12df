// Decides when this node starts to host the queues of stored tells.
#pragma once

#include "base/model/queue_support.hpp"
#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/router.hpp"

namespace shardbus::runtime {

// The node's entry in NodeTraits::features. `store` may be null.
std::string enqueue_feature(const Store* store, bool proxy, std::string_view node);

// The type `$enqueue` is hosted once somebody enqueues, or the store has undelivered messages.
// Until then it has no shards and no leases, and appears in no list.
class QueueHost {
 public:
  QueueHost(DataContext& context, Catalog& catalog, Links& links, Router& router,
            EntityRuntime& entities)
      : context_(context), catalog_(catalog), links_(links), router_(router), entities_(entities) {}

  void set_support(QueueSupport support) { support_ = support; }
  // Why nothing may be enqueued now. Errors: version_mismatch, config_mismatch.
  [[nodiscard]] Status objection() const;
  void want() { wanted_ = true; }
  // A node that died may have stored messages before anybody heard that it hosted the queues.
  void on_death() { must_search_ = true; }
  void tick() {
    if (support_ != QueueSupport::unknown && next_ <= context_.now) review();
  }

 private:
  void review();
  void ask_others_to_host();
  void search_store();
  void host();

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  Router& router_;
  EntityRuntime& entities_;
  QueueSupport support_ = QueueSupport::unknown;
  bool wanted_ = false;
  bool must_search_ = true;
  bool searching_ = false;
  Time next_{};
  std::string failure_;  // of the last attempt to host
};

}  // namespace shardbus::runtime
