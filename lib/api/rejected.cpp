#include "shardbus/rejected.hpp"

#include <algorithm>

#include "transport/validate.hpp"

namespace shardbus {

Status Rejected::checked(std::string name, std::string_view details) {
  constexpr std::size_t kNameBytesMax = 128;
  const auto is_control = [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; };
  if (!transport::is_text(name, kNameBytesMax) || std::ranges::any_of(name, is_control)) {
    throw std::invalid_argument("a rejection's name has " + std::to_string(name.size()) +
                                " bytes; use 1 to 128 bytes of UTF-8 without control characters");
  }
  if (details.size() > wire::kDetailsBytesMax) {
    throw std::invalid_argument("the details of rejection " + name + " have " +
                                std::to_string(details.size()) + " bytes; allowed: 65536");
  }
  return {Errc::rejected, std::move(name), details};
}

void detail::throw_error(const Status& status) {
  if (status.code() == Errc::rejected) throw Rejected(status);
  throw ResultError(status);
}

}  // namespace shardbus
