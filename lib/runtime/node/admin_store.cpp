#include "runtime/node/admin_store.hpp"

#include <condition_variable>
#include <mutex>

#include "runtime/node/admin.hpp"
#include "runtime/node/admin_parts.hpp"
#include "shardbus/store.hpp"
#include "transport/now.hpp"

namespace shardbus::runtime {

class AdminStore::Queries : public std::enable_shared_from_this<Queries> {
 public:
  explicit Queries(Link& link) : link_(&link) {}

  void start(const AdminCall& call, DataPlane& plane) {
    const ReplyAddress to{call.asker.value, call.slot};
    Store* const store = plane.config().store.custom.get();
    if (store == nullptr)
      return plane.answer(to, {Errc::config_mismatch,
                               "this node has no store; start it with --store, or ask another node",
                               {}});
    if (call.method == "store_part")
      return answer_result(plane, to, parts_.next(transport::now(), call.payload));
    // The status needs no database, and matters most while other queries are stuck.
    if (open_ >= kOpenMax && call.method != "store_status")
      return plane.answer(to, {Errc::overloaded, "too many queries wait for the store", {}});
    ++open_;
    query_store(*store, call.method, call.payload,
                [self = shared_from_this(), to, node = plane.config().self.key](
                    Result<std::string> result) { self->post(node, to, std::move(result)); });
  }

  void detach() {
    std::unique_lock lock(mutex_);
    link_ = nullptr;
    posted_.wait(lock, [this] { return posting_ == 0; });
  }

 private:
  static constexpr std::size_t kOpenMax = 16;

  // Posts rather than runs: a pass on the store's thread would delay commits.
  void post(NodeKey node, ReplyAddress to, Result<std::string> result) {
    std::unique_lock lock(mutex_);
    Link* const link = link_;
    if (link == nullptr) return;
    // A stopped link runs the task at once, under the lock that a pass holds when it calls this.
    ++posting_;
    lock.unlock();
    link->post([self = shared_from_this(), link, node, to, result = std::move(result)]() mutable {
      self->finish(link->plane(), node, to, std::move(result));
    });
    lock.lock();
    --posting_;
    posted_.notify_all();
  }

  void finish(DataPlane& plane, NodeKey node, ReplyAddress to, Result<std::string> result) {
    --open_;
    if (plane.config().self.key != node) return;  // the ask ended when the node rejoined
    if (!result) return answer_result(plane, to, result);
    answer_result(plane, to, parts_.first(transport::now(), std::move(*result)));
  }

  std::mutex mutex_;
  Link* link_;               // guarded by mutex_
  std::size_t posting_ = 0;  // likewise
  std::condition_variable posted_;
  // Within passes only.
  std::size_t open_ = 0;
  AdminParts parts_;
};

AdminStore::AdminStore(Link& link) : link_(link), queries_(std::make_shared<Queries>(link)) {}

AdminStore::~AdminStore() {
  queries_->detach();
}

void AdminStore::answer(AdminCall call) {
  link_.run([queries = queries_, call = std::move(call)](DataPlane& plane) {
    queries->start(call, plane);
  });
}

}  // namespace shardbus::runtime
