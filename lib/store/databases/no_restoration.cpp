// restore_database in a build without PostgreSQL.
#include "shardbus/store_backup.hpp"

namespace shardbus {

Result<BackupInfo> restore_database(const std::string& /*path*/, const StoreOptions& /*options*/,
                                    const LostDatabase& /*lost*/, const std::string& /*cluster*/,
                                    const BackupProgress& /*progress*/) {
  return Status(Errc::invalid_argument,
                "several databases need the PostgreSQL driver; rebuild shardbus with "
                "-D SHARDBUS_WITH_POSTGRESQL=ON");
}

}  // namespace shardbus
