// Remembered ids in a directory, with one log for each type and shard.
#pragma once

#include "shardbus/remember_store.hpp"

namespace shardbus::remember_files {

// Creates the directory, and checks every log of the cluster.
Result<std::shared_ptr<RememberStore>> open_directory(const std::string& directory,
                                                      const std::string& cluster, FsyncPolicy fsync,
                                                      LogSink log);

}  // namespace shardbus::remember_files
