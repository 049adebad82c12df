// Reads and writes the histories of releases, which are entities of the reserved type `$releases`.
#pragma once

#include <functional>
#include <map>

#include "runtime/catalog/type_releases.hpp"
#include "runtime/durable/document_store.hpp"

namespace shardbus::runtime {

inline constexpr const char* kReleasesType = "$releases";

// Its calls behave as those of DocumentStore.
class ReleaseStore {
 public:
  using Histories = std::map<std::string, TypeReleases::Stored>;  // by type
  using Read = std::map<std::string, Result<TypeReleases::Stored>>;

  ReleaseStore(DataContext& context, std::shared_ptr<Completions> completions);

  [[nodiscard]] bool busy() const { return documents_.busy(); }
  // May return only some of them. An unreadable one has store_corrupt or version_mismatch.
  void read(const std::vector<std::string>& types, std::function<void(Result<Read>)> done);
  // Each has the revision that it was read with, and gets the next. Errors: the store's; `busy` if
  // another node is writing or has written.
  void write(Histories histories, std::function<void(Status)> done);

  // Those of the types that have stored entities and of `types`, as far as they can be read. It
  // blocks.
  static Histories read_all(Store& store, std::vector<std::string> types = {});

 private:
  DocumentStore documents_;
};

}  // namespace shardbus::runtime
