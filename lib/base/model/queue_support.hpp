// Whether the members of a cluster can keep stored tells, judged by their features.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shardbus {

// Every node that knows stored tells has this feature. One that can host their queues appends a
// space and a number that identifies its store.
inline constexpr std::string_view kEnqueueFeature = "enqueue";

enum class QueueSupport : std::uint8_t { unknown, able, older_member, no_store, several_stores };

// Combines the features of all members, which must outlive it.
class QueueCensus {
 public:
  void add(const std::vector<std::string>& features) {
    const auto found = std::ranges::find_if(features, [](std::string_view one) {
      return one.substr(0, one.find(' ')) == kEnqueueFeature;
    });
    older_ |= found == features.end();
    if (older_ || *found == kEnqueueFeature) return;
    several_ |= !store_.empty() && store_ != *found;
    store_ = *found;
  }
  void add_unheard() { unheard_ = true; }

  [[nodiscard]] QueueSupport support() const {
    if (older_) return QueueSupport::older_member;
    if (several_) return QueueSupport::several_stores;
    if (unheard_) return QueueSupport::unknown;
    return store_.empty() ? QueueSupport::no_store : QueueSupport::able;
  }

 private:
  std::string_view store_;
  bool older_ = false, several_ = false, unheard_ = false;
};

}  // namespace shardbus
