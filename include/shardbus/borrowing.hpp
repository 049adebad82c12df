// Finds out whether a decoded value points into the decoder's memory. A detail of codec.hpp.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <msgpack.hpp>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace shardbus::detail {

// A msgpack stream that writes nothing, and notes whether it is given a part of `payload`.
struct ViewSink {
  std::string_view payload;
  bool found = false;

  void write(const char* bytes, std::size_t size) {
    const std::less<const void*> before;
    found = found || (size > 0 && !before(bytes, payload.data()) &&
                      before(bytes, payload.data() + payload.size()));
  }
};

// C++ cannot list the fields of a struct, but MSGPACK_DEFINE* hands each one to a packer. This one
// walks through them. It passes over types that it does not know: they may be impossible to pack,
// or packing may change them (ReplyPort).
class ViewFinder : public msgpack::packer<ViewSink> {
 public:
  explicit ViewFinder(ViewSink& sink) : msgpack::packer<ViewSink>(sink), sink_(sink) {}

  template <class T>
  ViewFinder& pack(const T& value) {
    visit(value);
    return *this;
  }

 private:
  void visit(std::string_view view) { sink_.write(view.data(), view.size()); }
  void visit(const msgpack::type::raw_ref& view) { sink_.write(view.ptr, view.size); }
  void visit(const msgpack::object& object) {
    const bool filled = (object.type == msgpack::type::ARRAY && object.via.array.size > 0) ||
                        (object.type == msgpack::type::MAP && object.via.map.size > 0);
    sink_.found = sink_.found || filled;  // its elements are in the zone
    if (!filled) msgpack::packer<ViewSink>::pack(object);
  }
  template <class T, std::size_t Size>
  void visit(const std::span<T, Size>& view) {
    sink_.write(reinterpret_cast<const char*>(view.data()), view.size());
  }
  template <class T>
  void visit(const std::optional<T>& value) {
    if (value) visit(*value);
  }
  template <class T>
  void visit(const std::unique_ptr<T>& value) {
    if (value) visit(*value);
  }
  template <class T>
  void visit(const std::shared_ptr<T>& value) {
    if (value) visit(*value);
  }
  template <class... T>
  void visit(const std::variant<T...>& value) {
    std::visit([this](const auto& held) { this->visit(held); }, value);
  }
  template <class First, class Second>
  void visit(const std::pair<First, Second>& pair) {
    visit(pair.first);
    visit(pair.second);
  }
  template <class... T>
  void visit(const std::tuple<T...>& tuple) {
    std::apply([this](const auto&... element) { (this->visit(element), ...); }, tuple);
  }
  template <class T>
  void visit(const T& value) {
    if constexpr (requires(msgpack::object object, msgpack::zone zone) {
                    value.msgpack_object(&object, zone);
                    value.msgpack_pack(*this);
                  }) {
      value.msgpack_pack(*this);
    } else if constexpr (requires { std::begin(value) != std::end(value); }) {
      // Some ranges, such as a JSON number or a path, yield themselves without end.
      using Element = std::remove_cvref_t<decltype(*std::begin(value))>;
      if constexpr (!std::is_scalar_v<Element> && !std::is_same_v<Element, T>) {
        for (const auto& element : value) visit(element);
      }
    }
  }

  ViewSink& sink_;
};

// `value` is a T that was decoded in place from `payload`.
template <class T>
bool has_views_into(std::string_view payload, const void* value) {
  ViewSink sink{payload};
  ViewFinder(sink).pack(*static_cast<const T*>(value));
  return sink.found;
}

}  // namespace shardbus::detail
