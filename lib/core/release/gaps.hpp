// What a host of one release lacks of the other releases of its type.
#pragma once

#include <optional>

#include "base/model/changes.hpp"
#include "core/release/history.hpp"
#include "core/release/narrowing.hpp"

namespace shardbus::release {

// Something that a value uses, and that another release has.
struct Lack {
  std::string what;  // such as "the field `note` of add"
  Release release;
  bool later = false;  // than the host's
};

// Guarantees that a host gets no stored data or message that only another release can read, and
// that its writes lose nothing of a live release. It keeps the descriptions that it needs.
class Gaps {
 public:
  // The history must have that release.
  Gaps(const History& history, std::uint64_t digest);

  [[nodiscard]] bool empty() const { return messages_.empty() && data_.empty(); }
  [[nodiscard]] bool concerns_data() const { return !data_.empty(); }
  [[nodiscard]] bool concerns(std::string_view method) const { return messages_.contains(method); }

  // Nothing if the host can take it, or if no live release could.
  [[nodiscard]] std::optional<Lack> lack_in(std::string_view method,
                                            std::string_view payload) const;
  // Nothing if the host can load it. The release may be a retired one.
  [[nodiscard]] std::optional<Lack> lack_in(const Recovery& stored) const;

  // These two remove what the host does not know, and leave a value with a lack as it is.
  [[nodiscard]] std::string narrowed(std::string_view method, std::string_view payload) const;
  // Returns the fields to put back into each state that the host writes.
  HiddenFields narrow(Recovery& stored) const;

  // Whether a snapshot by the host would lack something that a later release gets from the events.
  [[nodiscard]] bool outdates_snapshots() const { return outdates_snapshots_; }

 private:
  // Stored data of `reader`'s version that `writer` may have written.
  struct DataGap {
    DescriptionPtr reader;
    Release writer;
  };

  void add_earlier_versions(const History& history);
  void add_saved_states(const Release& other);
  void add_messages(const Release& other, const std::vector<Difference>& found);
  void add_data(const DescriptionPtr& reader, const Release& other,
                const std::vector<Difference>& found);
  [[nodiscard]] ExtraFields for_state(const Release& other) const;
  [[nodiscard]] Lack lack_of(std::string what, const Release& other) const {
    return {std::move(what), other, other.number > own_.number};
  }

  Release own_;
  std::map<std::string, std::vector<Release>, std::less<>> messages_;  // by method, latest first
  std::vector<DataGap> data_;  // live ones before retired ones, so that hiding precedes dropping
  bool outdates_snapshots_ = false;
};

}  // namespace shardbus::release
