// The order in which every language writes the items of a set.
#include <algorithm>
#include <compare>

#include "api/values/tree.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::detail {

std::string sorted_items(std::string_view array) {
  struct Item {
    int group;  // numbers, texts, others
    long double number;
    std::string_view text, packed;
    auto operator<=>(const Item&) const = default;
  };
  std::size_t offset = array[0] == '\xdd' ? 5 : array[0] == '\xdc' ? 3 : 1;
  std::string sorted(array.substr(0, offset));
  std::vector<Item> items;
  msgpack::zone zone(kUnpackZone);
  while (offset < array.size()) {
    const std::size_t begin = offset;
    const msgpack::object value =
        msgpack::unpack(zone, array.data(), array.size(), offset, decode_in_place);
    Item item{value.type == msgpack::type::STR ? 1 : 2, 0, text_of(value),
              array.substr(begin, offset - begin)};
    if (is_integer(value) || (is_float(value) && !std::isnan(value.via.f64))) {
      item.group = 0;
      item.number = is_float(value) ? value.via.f64 : static_cast<long double>(integer_of(value));
    }
    items.push_back(item);
  }
  std::sort(items.begin(), items.end());
  for (const Item& item : items) sorted += item.packed;
  return sorted;
}

}  // namespace shardbus::detail
