// Loads the entities that have work without a message: an outbox, or a reminder that is due soon.
// It runs whenever a lease is granted, and often enough to stay ahead of the reminders' horizon.
#pragma once

#include <vector>

#include "runtime/durable/loader.hpp"

namespace shardbus::runtime {

class DueScan {
 public:
  DueScan(Loader::Parts parts, Loader& loader, std::uint32_t database)
      : context_(parts.entities.context), parts_(parts), loader_(loader), database_(database) {}

  void step();
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Scan {
    EntityKind* kind = nullptr;
    store::DueQuery query;
  };

  void plan();
  void on_page(const std::vector<std::string>& ids);

  DataContext& context_;
  Loader::Parts parts_;
  Loader& loader_;
  std::uint32_t database_;   // each has its own scan
  std::vector<Scan> scans_;  // the last is in progress
  bool busy_ = false;
  Time next_{};
  std::uint64_t grants_ = 0;  // when it was planned
};

}  // namespace shardbus::runtime
