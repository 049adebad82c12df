#include "shardbus/codec.hpp"

#include <cmath>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/values/tree.hpp"

namespace shardbus::detail {
namespace {

// One for each piece of user code on the thread's stack.
using Buffers = std::vector<std::unique_ptr<msgpack::sbuffer>>;

// Neither has a destructor: static objects, such as a node, end after what has one.
[[gnu::tls_model("initial-exec")]] thread_local Buffers* buffers = nullptr;
[[gnu::tls_model("initial-exec")]] thread_local std::size_t buffer_level = 0;

struct ThreadEnd {
  ThreadEnd() = default;
  ThreadEnd(const ThreadEnd&) = delete;
  ThreadEnd& operator=(const ThreadEnd&) = delete;
  ~ThreadEnd() { delete std::exchange(buffers, nullptr); }
};

void make_buffers() {
  thread_local ThreadEnd end;
  (void)end;
  buffers = new Buffers;
}

}  // namespace

msgpack::sbuffer& pack_buffer() {
  if (buffers == nullptr) make_buffers();
  while (buffers->size() <= buffer_level) buffers->push_back(std::make_unique<msgpack::sbuffer>());
  return *(*buffers)[buffer_level];
}

bool round_whole_floats(msgpack::object& object) {
  bool any = false;
  for (std::vector<msgpack::object*> open{&object}; !open.empty();) {
    msgpack::object& at = *open.back();
    open.pop_back();
    if (at.type == msgpack::type::ARRAY) {
      for (msgpack::object& element : at.via.array) open.push_back(&element);
    } else if (at.type == msgpack::type::MAP) {
      for (msgpack::object_kv& pair : at.via.map) open.insert(open.end(), {&pair.key, &pair.val});
    } else if (at.type == msgpack::type::FLOAT32 || at.type == msgpack::type::FLOAT64) {
      const double value = at.via.f64;
      if (value != std::trunc(value) || value < -0x1p63 || value >= 0x1p64) continue;
      at = value < 0 ? msgpack::object(static_cast<std::int64_t>(value))
                     : msgpack::object(static_cast<std::uint64_t>(value));
      any = true;
    }
  }
  return any;
}

std::string shown(std::string_view payload) {
  constexpr std::size_t kShown = 80;
  const msgpack::object_handle handle = msgpack::unpack(payload.data(), payload.size());
  const msgpack::object& object = handle.get();
  if (object.type != msgpack::type::MAP) return kind_of(object);
  std::string text;
  for (std::uint32_t i = 0; i < object.via.map.size && text.size() < kShown; ++i) {
    const msgpack::object_kv& pair = object.via.map.ptr[i];
    const bool named = pair.key.type == msgpack::type::STR;
    text += (i == 0 ? "" : ", ") +
            (named ? std::string(pair.key.via.str.ptr, pair.key.via.str.size) : kind_of(pair.key)) +
            ": " + kind_of(pair.val);
  }
  return "{" + (text.size() < kShown ? text : text.substr(0, kShown) + "...") + "}";
}

OwnPackBuffer::OwnPackBuffer() noexcept {
  ++buffer_level;
}

OwnPackBuffer::~OwnPackBuffer() {
  --buffer_level;
}

}  // namespace shardbus::detail
