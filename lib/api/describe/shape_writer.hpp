// Writes outlines as the shapes of lib/wire/RELEASES.md.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "shardbus/values/outline.hpp"
#include "wire/writer.hpp"

namespace shardbus::detail {

// Each public function appends one packed shape. None fails: what is uncertain becomes `any`.
class ShapeWriter {
 public:
  explicit ShapeWriter(std::string& packed) : packed_(packed), out_(packed) {}

  // `is_new`: it is decoded into a new value, so a field that is left out has a known default.
  void value(OutlineOf of, bool is_new = true);
  // `strict`: only a record may be left out.
  void parameters(OutlineOf of, bool strict);
  void events(OutlineOf declared, std::span<const EventOutline> further);

 private:
  // Where a value comes from before it is decoded.
  enum class Origin : std::uint8_t {
    made,     // it is value-initialised, so all values of its type look alike
    field,    // it is part of such a value, and may have an initialiser of its own
    unknown,  // it is part of a value that has not been sampled
  };
  struct Enclosing {
    std::string_view type;  // empty unless it may be referred to
    std::string_view name;
    bool is_record = true;
  };

  void write(const Outline& outline, Origin origin);
  void write_container(const Outline& outline, Origin origin);
  void write_struct(const Outline& outline, Origin origin);
  void write_record(const Outline& record, Origin origin, Enclosing as);
  void write_labelled(const Outline& member, std::string_view name);
  void write_alternative(OutlineOf of);
  // Begins `[kind, ...]`; `close` ends it.
  void open(std::string_view kind, std::size_t operands);
  void close() { --depth_; }

  const std::string& packed_;
  wire::Writer out_;
  std::vector<Enclosing> enclosing_;
  int depth_ = 0;
};

}  // namespace shardbus::detail
