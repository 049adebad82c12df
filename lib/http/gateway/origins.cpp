#include "http/gateway/origins.hpp"

#include <algorithm>

#include "http/text.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::http {

namespace {

std::string_view authority_of(std::string_view origin) {
  const std::size_t end = origin.find("://");
  return end == std::string_view::npos || end == 0 ? "" : origin.substr(end + 3);
}

std::string_view name_in(std::string_view authority) {
  if (authority.starts_with('[')) return take_until(authority, ']').substr(1);
  return take_until(authority, ':');
}

}  // namespace

Result<Origins> Origins::parse(const std::vector<std::string>& texts) {
  Origins origins;
  for (const std::string& text : texts) {
    std::string origin = lower_case(text);
    if (origin.ends_with('/')) origin.pop_back();
    if (origin.ends_with(origin.starts_with("https:") ? ":443" : ":80"))
      origin.erase(origin.rfind(':'));
    const std::string_view authority = authority_of(origin);
    if (name_in(authority).empty() ||
        authority.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_:[]") !=
            std::string_view::npos) {
      return Status(Errc::invalid_argument, "'" + excerpt(text) +
                                                "' must be https://HOST[:PORT] or http://..., in "
                                                "ASCII and without a path or wildcard");
    }
    origins.listed_.push_back(std::move(origin));
  }
  return origins;
}

bool Origins::allows(std::string_view origin, std::string_view host) const {
  return (!host.empty() && authority_of(origin) == host) || lists(origin);
}

bool Origins::lists(std::string_view origin) const {
  return std::ranges::find(listed_, origin) != listed_.end();
}

bool Origins::is_internal_name(std::string_view host) {
  return name_in(host).find_first_of(".:") == std::string_view::npos;
}

bool Origins::knows_host(std::string_view host) const {
  const std::string name = lower_case(name_in(host));
  // Browsers always send a Host.
  if (host.empty() || name == "127.0.0.1" || name == "localhost" || name.ends_with(".localhost"))
    return true;
  return transport::is_literal(name) || std::ranges::any_of(listed_, [&](const std::string& one) {
           return name_in(authority_of(one)) == name;
         });
}

}  // namespace shardbus::http
