#include "store/databases/direct_link.hpp"

#include "store/postgresql/schema.hpp"

namespace shardbus::store::databases {

DirectLink::DirectLink(DriverOptions options, Work work)
    : options_(std::move(options)), db_(connect_tool(options_, work)) {
  db_->set_grace(std::chrono::minutes(1));
  if (!db_->query("SELECT WHERE to_regclass('shardbus.meta') IS NOT NULL").next()) return;
  DriverOptions look = options_;
  look.read_only = true;
  identity_ = postgresql::prepare_database(*db_, look, {});
}

DirectoryRecord DirectLink::directory() {
  return postgresql::schema_version(*db_) > 1 ? load_directory(*db_, options_.cluster)
                                              : DirectoryRecord();
}

void DirectLink::lock_out_others() {
  lock_for_tool(*db_, options_);
}

}  // namespace shardbus::store::databases
