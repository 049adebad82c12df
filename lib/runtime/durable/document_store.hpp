// Reads and writes the cluster's own records, which are the states of a reserved type.
#pragma once

#include <functional>

#include "runtime/entity/completions.hpp"
#include "runtime/shared/context.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

// It has at most one call open. A write takes the type's only lease for one commit, and succeeds
// only if none of its documents has changed since it was read. Callbacks run within a pass.
class DocumentStore {
 public:
  using Loaded = Result<std::vector<store::StoredEntity>>;
  using Writes = std::vector<store::EntityWrite>;
  using Make = std::function<Writes(std::int64_t, std::uint64_t)>;

  DocumentStore(DataContext& context, std::shared_ptr<Completions> completions, std::string type);

  static store::EntityWrite replacement(const std::string& id, std::uint64_t revision,
                                        std::uint32_t format, std::string data);

  [[nodiscard]] bool busy() const { return busy_; }
  // May return only the first ones.
  void read(const std::vector<std::string>& ids, std::function<void(const Loaded&)> done);
  // `make` gets the store's time and timeline. Errors: the store's; `busy` if another node is
  // writing or has written.
  void write(Make make, std::function<void(Status)> done);

 private:
  void commit(Writes writes, const store::Lease& lease, std::function<void(Status)> done);

  DataContext& context_;
  std::shared_ptr<Completions> completions_;
  const std::string type_;
  store::Owner owner_;
  std::uint64_t commits_ = 0;
  bool busy_ = false;
};

}  // namespace shardbus::runtime
