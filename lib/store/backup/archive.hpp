// The records of a backup: a header, rows, the inventory and an end mark.
// lib/docs/database/backup.md has the format. Errors are thrown as ResultError.
#pragma once

#include "store/backup/archive_file.hpp"
#include "store/backup/inventory.hpp"

namespace shardbus::store::backup {

class ArchiveWriter {
 public:
  // Takes the cluster, time and databases from `info`, and what read_backup_settings gives from
  // `settings`.
  ArchiveWriter(BlockWriter& file, BackupInfo info, const Directory& settings = {});

  void add(const Row& row);
  // Publishes the file.
  BackupInfo finish();

 private:
  void end_record();

  BlockWriter& file_;
  BackupInfo info_;
  Inventory inventory_;
  std::string block_;
};

// Reads the file from its start. The rows are known to be right and complete only once it returns.
BackupInfo read_archive(BlockReader& file, const RowDatabase::Sink& sink);
// Reads only the start of the file.
Directory read_settings(BlockReader& file);

}  // namespace shardbus::store::backup
