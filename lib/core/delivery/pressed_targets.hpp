// The entities under pressure that one sender has told, until their pressure has passed.
//
// It keeps a bounded number of them. Those beyond are represented by their types, for as long as
// many of the kept ones are under the same pressure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/model/pressure.hpp"

namespace shardbus::core {

class PressedTargets {
 public:
  static constexpr std::size_t kEntitiesMax = 64;
  static constexpr std::size_t kTypesMax = 64;
  using Read = std::function<Pressure(std::string_view type, std::string_view id, Pressure before)>;

  // Pressure below `floor` does not concern this sender.
  explicit PressedTargets(Pressure floor = Pressure::slow) : floor_(floor) {}

  void note(std::string_view type, std::string_view id, Pressure level);
  // Reads the pressure of each entity again.
  void review(const Read& read);

  [[nodiscard]] std::size_t size() const { return entities_.size(); }
  [[nodiscard]] Pressure level() const { return level_; }
  [[nodiscard]] PressureNotices notices() const;
  // Whether `notices` has changed since the last call of `reported`.
  [[nodiscard]] bool changed() const { return changed_; }
  void reported() { changed_ = false; }

 private:
  void raise(Pressure& known, Pressure level);
  void note_type(std::string_view type, Pressure level);

  Pressure floor_;
  Pressure level_ = Pressure::none;
  bool changed_ = false;
  PressureNotices entities_;
  std::map<std::string, Pressure, std::less<>> types_;
};

}  // namespace shardbus::core
