#include "base/guarded_log.hpp"
#include "shardbus/store.hpp"
#include "store/remember_file.hpp"
#include "store/remember_memory.hpp"

namespace shardbus {

Result<std::shared_ptr<RememberStore>> open_remember_store(const RememberOptions& options,
                                                           const std::string& cluster,
                                                           LogSink log) {
  constexpr std::string_view kScheme = "file:";
  const std::string& url = options.url;
  if (options.custom) return options.custom;
  if (url == "memory") return {std::make_shared<RememberedInMemory>()};
  // In file://data, "data" is a host. Taking it for /data would write to an unexpected place.
  const bool has_host = url.starts_with("file://") && !url.starts_with("file:///");
  if (!url.starts_with(kScheme) || url == kScheme || has_host ||
      url.find('\0') != std::string::npos) {
    return Status(
        Errc::invalid_argument,
        "the remember store is '" + redact_store_url(url) +
            "'; use file:DIRECTORY or memory, or leave it out to use the node's database");
  }
  return remember_files::open_directory(url.substr(kScheme.size()), cluster, options.fsync,
                                        guarded_log(std::move(log)));
}

}  // namespace shardbus
