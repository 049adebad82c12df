#include "shardbus/detail/address.hpp"

#include "transport/endpoint.hpp"

namespace shardbus::detail {

bool split_address(std::string_view text, std::string& host, std::uint16_t& port) {
  const Result<transport::Endpoint> parsed = transport::parse_endpoint(text);
  if (!parsed) return false;
  host = parsed->host;
  port = parsed->port;
  return true;
}

}  // namespace shardbus::detail
