#include "shardbus/values/storing.hpp"

#include "api/values/tree.hpp"

namespace shardbus::detail {
namespace {

[[gnu::tls_model("initial-exec")]] thread_local bool storing = false;
[[gnu::tls_model("initial-exec")]] thread_local const CycleGuard* innermost_pointer = nullptr;

// Follows a value that was cut off, and ends with the path to the place of the cut.
class PathToCut : public msgpack::null_visitor {
 public:
  bool start_array(std::uint32_t /*size*/) { return open(false); }
  bool start_map(std::uint32_t /*size*/) { return open(true); }
  bool end_array() { return close(); }
  bool end_map() { return close(); }
  bool end_array_item() { return ++steps_.back().items > 0; }
  bool end_map_key() { return ++steps_.back().items > 0; }
  bool end_map_value() {
    steps_.back() = {true};
    return true;
  }
  bool visit_str(const char* text, std::uint32_t size) { return key(std::string_view(text, size)); }
  bool visit_positive_integer(std::uint64_t number) { return key(number); }
  bool visit_negative_integer(std::int64_t number) { return key(number); }

  [[nodiscard]] std::string path() const {
    std::string text;
    for (const Step& step : steps_) {
      if (!step.in_map) text += "[" + std::to_string(step.items) + "]";
      if (!step.key.is_nil()) text += (text.empty() ? "" : ".") + key_text(step.key);
    }
    return text;
  }

 private:
  struct Step {
    bool in_map = false;
    std::size_t items = 0;  // that are complete; in a map, of the current entry
    msgpack::object key{};
  };

  bool open(bool in_map) {
    steps_.push_back({in_map});
    return true;
  }
  bool close() {
    steps_.pop_back();
    return true;
  }
  template <class T>
  bool key(T value) {
    if (!steps_.empty() && steps_.back().in_map && steps_.back().items == 0)
      steps_.back().key = msgpack::object(value);
    return true;
  }

  std::vector<Step> steps_;
};

}  // namespace

StoredScope::StoredScope() noexcept : outer_(std::exchange(storing, true)) {}

StoredScope::~StoredScope() {
  storing = outer_;
}

bool StoredScope::active() noexcept {
  return storing;
}

void refuse_if_stored(std::string_view type, std::string_view problem) {
  if (storing) throw UnpackableValue(std::string(type) + " " + std::string(problem));
}

void throw_unstorable(const UnpackableValue& error, std::string_view written) {
  PathToCut cut;
  msgpack::parse(written.data(), written.size(), cut);
  const std::string path = cut.path();
  throw ResultError({Errc::invalid_argument,
                     "cannot store " + (path.empty() ? "the value" : path) + ": " + error.what()});
}

CycleGuard::CycleGuard(const void* pointer) : pointer_(pointer), outer_(innermost_pointer) {
  for (const CycleGuard* at = outer_; at != nullptr; at = at->outer_) {
    if (at->pointer_ == pointer)
      throw UnpackableValue("its pointers form a cycle; refer to the other value by an id");
  }
  innermost_pointer = this;
}

CycleGuard::~CycleGuard() {
  innermost_pointer = outer_;
}

}  // namespace shardbus::detail
