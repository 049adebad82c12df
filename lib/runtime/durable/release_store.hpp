// Reads and writes the histories of releases, which are entities of the reserved type `$releases`.
#pragma once

#include <functional>
#include <map>

#include "runtime/catalog/type_releases.hpp"
#include "runtime/entity/completions.hpp"
#include "runtime/shared/context.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

// It has at most one call open. A write takes the type's only lease for one commit, and succeeds
// only if none of its histories has changed since it was read. Callbacks run within a pass.
class ReleaseStore {
 public:
  using Histories = std::map<std::string, TypeReleases::Stored>;  // by type
  using Read = std::map<std::string, Result<TypeReleases::Stored>>;

  ReleaseStore(DataContext& context, std::shared_ptr<Completions> completions);

  [[nodiscard]] bool busy() const { return busy_; }
  // May return only some of them. An unreadable one has store_corrupt or version_mismatch.
  void read(std::vector<std::string> types, std::function<void(Result<Read>)> done);
  // Each has the revision that it was read with, and gets the next. Errors: the store's; `busy` if
  // another node is writing or has written.
  void write(Histories histories, std::function<void(Status)> done);

  // Those of the types that have stored entities, as far as they can be read. It blocks.
  static Histories read_all(Store& store);

 private:
  void commit(const Histories& histories, const store::Lease& lease,
              std::function<void(Status)> done);

  DataContext& context_;
  std::shared_ptr<Completions> completions_;
  store::Owner owner_;
  std::uint64_t commits_ = 0;
  bool busy_ = false;
};

}  // namespace shardbus::runtime
