#include "http/server/request_head.hpp"

#include <microhttpd.h>
#include <strings.h>

#include <array>
#include <string_view>
#include <utility>

#include "transport/endpoint.hpp"

namespace shardbus::http {
namespace {

bool is_named(std::string_view text, std::string_view name) {
  return text.size() == name.size() && ::strncasecmp(text.data(), name.data(), name.size()) == 0;
}

struct HeadSurvey {
  // A proxy may read another one of two than this server does.
  static constexpr std::array<std::string_view, 5> kSingle{
      "Host", "Content-Length", "Transfer-Encoding", "Authorization", "Idempotency-Key"};

  void note_header(std::string_view name, std::string_view value) {
    using Fault = RequestHead::Fault;
    if (name.empty() || name.find_first_of(" \t") != std::string_view::npos)
      head.fault = Fault::malformed;
    for (std::size_t i = 0; i < kSingle.size(); ++i) {
      if (is_named(name, kSingle[i]) && std::exchange(seen[i], true)) head.fault = Fault::malformed;
    }
    if (is_named(name, "Transfer-Encoding") && !is_named(transport::trimmed(value), "chunked") &&
        head.fault == Fault::none)
      head.fault = Fault::transfer_coding;
    // Cookies are copied to be parsed, and the others return in the headers of CORS.
    if (is_named(name, "Cookie") || is_named(name, "Origin") ||
        is_named(name, "Access-Control-Request-Headers"))
      head.bytes += value.size();
  }

  RequestHead head;
  std::array<bool, kSingle.size()> seen{};
};

}  // namespace

RequestHead RequestHead::of(MHD_Connection* connection) {
  constexpr std::size_t kBytesPerValue = 64;  // libmicrohttpd's entry in its list
  const auto visit = [](void* context, MHD_ValueKind kind, const char* key, std::size_t key_size,
                        const char* value, std::size_t value_size) {
    HeadSurvey& survey = *static_cast<HeadSurvey*>(context);
    survey.head.bytes += kBytesPerValue + (kind == MHD_FOOTER_KIND ? key_size + value_size : 0);
    if (kind == MHD_HEADER_KIND) survey.note_header({key, key_size}, {value, value_size});
    return MHD_YES;
  };
  HeadSurvey survey;
  const auto kinds = static_cast<MHD_ValueKind>(MHD_HEADER_KIND | MHD_COOKIE_KIND |
                                                MHD_GET_ARGUMENT_KIND | MHD_FOOTER_KIND);
  MHD_get_connection_values_n(connection, kinds, visit, &survey);
  if (const auto* size =
          MHD_get_connection_info(connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE))
    survey.head.bytes += size->header_size;
  return survey.head;
}

}  // namespace shardbus::http
