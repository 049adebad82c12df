// The declared indexes of a type, and the keys that its views have in them.
#pragma once

#include "base/model/view_index.hpp"
#include "runtime/views/declared_view.hpp"

namespace shardbus::runtime {

// A key is the fields' sort keys, each made by `append_part`, and then the entity's id. So keys are
// distinct, sort as a query does, and have at most 2,608 bytes, which PostgreSQL can index.
struct ViewIndex {
  struct Field {
    std::string name;
    TextReading reading;
  };

  // Keeps the order of the parts, whatever follows them.
  static void append_part(std::string& key, std::string_view part);
  // `view` is packed.
  [[nodiscard]] std::string key_of(std::string_view entity, std::string_view view) const;
  [[nodiscard]] release::IndexFields names() const;

  // Whatever changes the keys changes the id, so that the index is built again.
  std::uint64_t id = 0;
  std::vector<Field> fields;
};

// Those of all releases that are not retired, so that a rollback finds its own. It never changes.
class ViewIndexes {
 public:
  static constexpr std::size_t kMax = 2 * release::Description::kIndexesMax;

  ViewIndexes() = default;
  ViewIndexes(const std::string& cluster, const std::string& type, const release::History& history);

  [[nodiscard]] const std::vector<ViewIndex>& all() const { return all_; }
  [[nodiscard]] std::vector<WantedIndex> wanted() const;
  // Turns the JSON `view` into a KeyedView. `former` is the JSON before it, or empty. `pending` is
  // the write of that one, if the result replaces it.
  void add_keys(std::string& view, std::string_view entity, std::string_view former,
                const std::optional<std::string>& pending) const;

 private:
  [[nodiscard]] bool may_be_indexed(std::string_view member) const;
  [[nodiscard]] bool may_differ(std::string_view former, std::string_view view) const;

  std::vector<ViewIndex> all_;
};

}  // namespace shardbus::runtime
