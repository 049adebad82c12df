#include "store/row_shapes.hpp"
#include "store/url.hpp"

namespace shardbus::store {

Result<std::unique_ptr<RowDatabase>> open_rows(const StoreOptions& options,
                                               const std::string& cluster, StoreAccess access) {
  try {
    check_store_url(options.url).check();
    const StoreUrl url = parse_store_url(options.url);
    [[maybe_unused]] const DriverOptions driver{.target = url.target,
                                                .location = redact_store_url(options.url),
                                                .cluster = cluster,
                                                .timeout = options.timeout,
                                                .read_only = access == StoreAccess::read_only};
#ifdef SHARDBUS_WITH_SQLITE
    if (url.driver == Driver::sqlite) return open_sqlite_rows(driver);
#endif
#ifdef SHARDBUS_WITH_POSTGRESQL
    if (url.driver == Driver::postgresql) return open_postgresql_rows(driver);
#endif
    return Status(
        Errc::invalid_argument,
        "the memory store exists only inside a node; use sqlite:PATH or postgresql://...");
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::unknown_outcome) return error.status();
    return Status(Errc::store_unavailable, error.status().text());
  }
}

}  // namespace shardbus::store
