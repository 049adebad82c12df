// Restores what JSON cannot express, by the declared shape of a value.
#pragma once

#include "core/release/shape.hpp"

namespace shardbus::release {

// For a value that was read from JSON. Where the shape does not take it as it is, a key becomes an
// integer, a whole float becomes an integer, and a number becomes a decimal. Whatever still does
// not fit is left for the host to refuse.
std::string as_declared(std::string_view value, const Shape& shape);

// An integer or a finite float in decimal digits, without an exponent; otherwise empty.
std::string number_text(std::string_view packed);

}  // namespace shardbus::release
