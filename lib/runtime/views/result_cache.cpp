#include "runtime/views/result_cache.hpp"

namespace shardbus::runtime {

std::unique_ptr<SortedResult> ResultCache::take(const Name& name) {
  const auto found = by_name_.extract(name);
  if (!found) return nullptr;
  const auto kept = found.mapped();
  Shelf& shelf = shelf_of(*kept->result);
  shelf.bytes -= kept->bytes();
  std::unique_ptr<SortedResult> result = std::move(kept->result);
  shelf.lists.at(kept->continued ? 1 : 0).erase(kept);
  return result;
}

bool ResultCache::keep(Time now, const Name& name, std::unique_ptr<SortedResult> result,
                       bool continued) {
  Shelf& shelf = shelf_of(*result);
  Kept kept{name, std::move(result), now, continued};
  while (shelf.lists[0].size() + shelf.lists[1].size() >= shelf.count_max ||
         shelf.bytes + kept.bytes() > shelf.bytes_max) {
    if (!drop_one(now, shelf)) return false;
  }
  shelf.bytes += kept.bytes();
  std::list<Kept>& list = shelf.lists.at(continued ? 1 : 0);
  by_name_[name] = list.insert(list.end(), std::move(kept));
  return true;
}

bool ResultCache::drop_one(Time now, Shelf& shelf) {
  for (const std::list<Kept>& list : shelf.lists) {
    for (const Kept& one : list) {
      if (!one.result->is_scanning() || now - one.used > std::chrono::seconds(10))
        return take(one.name) != nullptr;
    }
  }
  return false;
}

void ResultCache::expire(Time now) {
  for (Shelf* const shelf : {&small_, &large_}) {
    for (const std::list<Kept>& list : shelf->lists) {
      while (!list.empty() && now - list.front().used > std::chrono::minutes(1))
        take(list.front().name);
    }
  }
}

}  // namespace shardbus::runtime
