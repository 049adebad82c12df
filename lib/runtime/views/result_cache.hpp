// The sorted results that wait for their callers' next pages.
#pragma once

#include <array>
#include <list>
#include <map>

#include "base/time.hpp"
#include "runtime/views/sorted_result.hpp"

namespace shardbus::runtime {

// It is bounded in count and bytes. Many callers want only a first page, so a result gives way at
// any time, but only to one of its own size. A scan in progress does not, or a crowd of queries
// could keep each other from ending.
class ResultCache {
 public:
  using Name = std::pair<std::uint64_t, std::string>;  // a cursor's number, and the query

  // Null if it is not kept.
  std::unique_ptr<SortedResult> take(const Name& name);
  // `continued`: its caller has asked for a further page, or for a full one. False: no room.
  bool keep(Time now, const Name& name, std::unique_ptr<SortedResult> result, bool continued);
  // Drops the results that nobody has read for a minute.
  void expire(Time now);

 private:
  struct Kept {
    Name name;
    std::unique_ptr<SortedResult> result;
    Time used;
    bool continued;

    [[nodiscard]] std::uint64_t bytes() const { return result->bytes() + 2 * name.second.size(); }
  };
  struct Shelf {
    std::size_t count_max;
    std::uint64_t bytes_max;
    std::uint64_t bytes = 0;
    std::array<std::list<Kept>, 2> lists{};  // by `continued`, each with the oldest first
  };

  Shelf& shelf_of(const SortedResult& result) { return result.is_large() ? large_ : small_; }
  bool drop_one(Time now, Shelf& shelf);

  Shelf small_{4096, std::uint64_t{64} << 20};
  Shelf large_{16, SortedResult::kFileBytesMax};
  std::map<Name, std::list<Kept>::iterator> by_name_;
};

}  // namespace shardbus::runtime
