// Names and ids, most of which are short: what costs less than a call for each of them.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/load_word.hpp"

namespace shardbus {

// As `a == b`. Up to sixteen bytes are two words, which may have bytes in common.
[[gnu::always_inline]] inline bool same_text(std::string_view a, std::string_view b) noexcept {
  const std::size_t size = a.size();
  if (size != b.size()) return false;
  if (size > 16 || size == 0) return a == b;
  if (size < 4) return a[0] == b[0] && a[size / 2] == b[size / 2] && a[size - 1] == b[size - 1];
  const auto ends_alike = [&]<class Word>(Word) {
    const std::size_t last = size - sizeof(Word);
    return ((load_word<Word>(a.data()) ^ load_word<Word>(b.data())) |
            (load_word<Word>(a.data() + last) ^ load_word<Word>(b.data() + last))) == 0;
  };
  return size >= 8 ? ends_alike(std::uint64_t{}) : ends_alike(std::uint32_t{});
}

}  // namespace shardbus
