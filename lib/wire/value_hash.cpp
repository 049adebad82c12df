#include "wire/value_hash.hpp"

#include <array>
#include <bit>
#include <msgpack.hpp>
#include <vector>

#include "base/hash.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::wire {
namespace {

// Hashes the shortest form of each value that the parser reports. It is its own packer's stream.
class ValueHasher : public msgpack::null_visitor {
 public:
  explicit ValueHasher(std::uint64_t seed) : hash_(seed) {}
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  void write(const char* bytes, std::size_t size) { hash_ = fnv1a64({bytes, size}, hash_); }

  bool visit_nil() { return done(packer().pack_nil()); }
  bool visit_boolean(bool value) { return done(packer().pack(value)); }
  bool visit_positive_integer(std::uint64_t value) { return done(packer().pack_uint64(value)); }
  bool visit_negative_integer(std::int64_t value) { return done(packer().pack_int64(value)); }
  bool visit_float32(float value) { return visit_float64(value); }
  // The packer would write a whole float as an integer.
  bool visit_float64(double value) {
    write("\xcb", 1);
    write_number(std::bit_cast<std::uint64_t>(value));
    return true;
  }
  bool visit_str(const char* text, std::uint32_t size) {
    return done(packer().pack_str(size).pack_str_body(text, size));
  }
  bool visit_bin(const char* bytes, std::uint32_t size) {
    return done(packer().pack_bin(size).pack_bin_body(bytes, size));
  }
  // The first byte is the type.
  bool visit_ext(const char* bytes, std::uint32_t size) {
    const auto type = static_cast<std::int8_t>(bytes[0]);
    return done(packer().pack_ext(size - 1, type).pack_ext_body(bytes + 1, size - 1));
  }

  bool start_array(std::uint32_t size) { return done(packer().pack_array(size)) && open(false); }
  bool end_array() { return close(); }
  bool start_map(std::uint32_t size) { return done(packer().pack_map(size)) && open(size > 1); }
  bool start_map_key() {
    if (open_.back().unordered) hash_ = kFnvStart;
    return true;
  }
  bool end_map_value() {
    if (open_.back().unordered) open_.back().entries += mixed(hash_);
    return true;
  }
  bool end_map() { return close(); }

 private:
  using Packer = msgpack::packer<ValueHasher>;
  static constexpr std::size_t kDepthMax = 1024;

  struct Container {
    bool unordered;
    std::uint64_t hash_before;
    std::uint64_t entries = 0;  // the sum of their hashes
  };

  // The finaliser of SplitMix64. Without it, two keys could often swap values and keep the sum.
  static std::uint64_t mixed(std::uint64_t hash) {
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9ULL;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111ebULL;
    return hash ^ (hash >> 31);
  }
  static bool done(const Packer& /*packer*/) { return true; }
  Packer packer() { return {*this}; }

  void write_number(std::uint64_t number) {
    std::array<char, sizeof number> bytes{};
    store_big_endian(bytes.data(), number, sizeof number);
    write(bytes.data(), bytes.size());
  }
  bool open(bool unordered) {
    open_.push_back({unordered, hash_});
    return open_.size() <= kDepthMax;
  }
  bool close() {
    if (open_.back().unordered) {
      hash_ = open_.back().hash_before;
      write_number(open_.back().entries);
    }
    open_.pop_back();
    return true;
  }

  std::uint64_t hash_;
  std::vector<Container> open_;
};

}  // namespace

std::uint64_t hash_value(std::string_view payload, std::uint64_t seed) {
  ValueHasher hasher(seed);
  std::size_t end = 0;
  const bool whole =
      msgpack::parse(payload.data(), payload.size(), end, hasher) && end == payload.size();
  return whole ? hasher.hash() : fnv1a64(payload, seed);
}

}  // namespace shardbus::wire
