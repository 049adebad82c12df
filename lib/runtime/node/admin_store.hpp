// Administrative asks that read the store. No pass waits for it.
#pragma once

#include <memory>
#include <string_view>

#include "runtime/node/link.hpp"

namespace shardbus::runtime {

// Lifetime: ends before its link. A store may outlive both; its late results are dropped.
class AdminStore {
 public:
  explicit AdminStore(Link& link);
  ~AdminStore();
  AdminStore(const AdminStore&) = delete;
  AdminStore& operator=(const AdminStore&) = delete;

  static bool answers(std::string_view method) { return method.starts_with("store_"); }
  // From any thread.
  void answer(AdminCall call);

 private:
  class Queries;
  Link& link_;
  std::shared_ptr<Queries> queries_;
};

}  // namespace shardbus::runtime
