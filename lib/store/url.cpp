#include "store/url.hpp"

#include <charconv>
#include <cstdlib>

#include "store/session.hpp"

namespace shardbus::store {
namespace {

constexpr auto kNowhere = std::string_view::npos;

std::string ascii_lower(std::string_view text) {
  std::string lower(text);
  for (char& one : lower) {
    if (one >= 'A' && one <= 'Z') one = static_cast<char>(one - 'A' + 'a');
  }
  return lower;
}

bool is_control_byte(char one) {
  return static_cast<unsigned char>(one) < 0x20 || one == 0x7f;
}

// URLs often come from a file, with its byte order mark and line end.
std::string_view trim_url(std::string_view url) {
  if (url.starts_with("\xEF\xBB\xBF")) url.remove_prefix(3);
  const auto first = url.find_first_not_of(" \t\r\n");
  if (first == kNowhere) return {};
  return url.substr(first, url.find_last_not_of(" \t\r\n") - first + 1);
}

[[noreturn]] void refuse_url(std::string_view url, const std::string& reason) {
  fail(Errc::invalid_argument, "the store URL '" + redact_store_url(url) + "' " + reason);
}

std::string sqlite_path(std::string_view url, std::string_view path) {
  path = trim_url(path);
  if (path.starts_with("//")) path.remove_prefix(2);
  const std::string lower = ascii_lower(path);
  if (path.empty() || path.ends_with('/') || lower.find(":memory:") != kNowhere) {
    refuse_url(url, "names no file, so nothing would be durable; use sqlite:PATH");
  }
  if (lower.starts_with("file:") || path.find('?') != kNowhere) {
    refuse_url(url, "takes neither options nor a file: URI; use sqlite:PATH");
  }
  // Shells do not expand a tilde in the middle of a word.
  const char* home = std::getenv("HOME");
  if (path.starts_with("~/") && home != nullptr) return home + std::string(path.substr(1));
  return std::string(path);
}

// Where the value of the first secret parameter begins. Its name may be percent-encoded.
std::size_t secret_parameter(std::string_view url) {
  std::string name;
  for (std::size_t i = 0; i < url.size(); ++i) {
    auto byte = static_cast<unsigned char>(url[i]);
    if (byte == '%' && i + 2 < url.size() &&
        std::from_chars(&url[i + 1], &url[i + 1] + 2, byte, 16).ptr == &url[i + 1] + 2) {
      i += 2;
    }
    if (byte == '=') {
      name = ascii_lower(name);
      for (const char* secret : {"password", "passwd", "pass", "pwd", "secret", "_key"}) {
        if (name.ends_with(secret)) return i + 1;
      }
      name.clear();
    } else if (byte != ' ') {
      name += static_cast<char>(byte);
    }
  }
  return kNowhere;
}

// Whether every colon in a list of hosts is followed by a port number.
bool ports_are_numbers(std::string_view hosts) {
  bool in_brackets = false;
  bool in_port = false;
  unsigned port = 0;
  for (const char one : hosts) {
    if (one == ',') {
      in_port = false;
      port = 0;
    } else if (in_port) {
      port = port * 10 + static_cast<unsigned>(one - '0');
      if (one < '0' || one > '9' || port > 65535) return false;
    } else if (one == '[' || one == ']') {
      in_brackets = one == '[';
    } else {
      in_port = one == ':' && !in_brackets;
    }
  }
  return true;
}

// libpq would take pieces of a badly escaped password for the host, port or database, look them up
// and print them.
void check_authority(std::string_view url, std::string_view rest) {
  const auto at = rest.find_first_of("@/");
  if (at != kNowhere && rest[at] == '@') {
    if (secret_parameter(rest.substr(0, at)) != kNowhere && rest.find('?') < at) {
      refuse_url(url, "is ambiguous; write @ as %40 in a parameter");
    }
    rest.remove_prefix(at + 1);
  }
  if (rest.substr(0, rest.find('=', rest.find('?'))).find('@') != kNowhere) {
    refuse_url(url, "is ambiguous; write @ as %40 and / as %2F in a name or password");
  }
  if (secret_parameter(rest.substr(0, rest.find('?'))) != kNowhere) {
    refuse_url(url, "has a parameter in its host or database name; begin the parameters with ?");
  }
  if (!ports_are_numbers(rest.substr(0, rest.find_first_of("/?")))) {
    refuse_url(url, "has an invalid port; use postgresql://USER:PASSWORD@HOST:PORT/DATABASE");
  }
}

// A malformed URL does not show where its password ends, so this hides too much, not too little.
std::string hide_secrets(std::string_view url) {
  const auto secret = secret_parameter(url);
  const auto scheme_end = url.find(':');
  const bool has_scheme = scheme_end != kNowhere && url.substr(scheme_end).starts_with("://");
  const std::size_t start = has_scheme ? scheme_end + 3 : 0;
  const auto colon = url.find(':', start);
  auto end = url.rfind('@');
  if (end == kNowhere && has_scheme &&
      !ports_are_numbers(url.substr(start, url.find_first_of("/?", start) - start))) {
    end = url.size();
  }
  std::string shown(url.substr(0, secret));
  if (end != kNowhere && colon < std::min(end, secret)) {
    shown.replace(colon + 1, end - colon - 1, "***");
    if (end >= secret) return shown;
  }
  return secret == kNowhere ? shown : shown + "***";
}

}  // namespace

StoreUrl parse_store_url(std::string_view url) {
  url = trim_url(url);
  if (std::any_of(url.begin(), url.end(), is_control_byte)) {
    refuse_url(url, "contains a control character; remove it");
  }
  const auto colon = url.find(':');
  const std::string scheme = ascii_lower(url.substr(0, colon));
  const std::string_view rest = colon == kNowhere ? "" : url.substr(colon + 1);
  if (scheme == "memory" && (rest.empty() || rest == "//")) return {Driver::memory};
  if (scheme == "sqlite" || scheme == "sqlite3") return {Driver::sqlite, sqlite_path(url, rest)};
  if ((scheme != "postgresql" && scheme != "postgres") || !rest.starts_with("//")) {
    refuse_url(url, "is not supported; use sqlite:PATH, postgresql://USER@HOST/DATABASE or memory");
  }
  check_authority(url, rest.substr(2));
  return {Driver::postgresql, "postgresql:" + std::string(rest)};
}

bool has_password(std::string_view url) {
  return hide_secrets(trim_url(url)) != trim_url(url) || url.find("***") != kNowhere;
}

}  // namespace shardbus::store

std::string shardbus::redact_store_url(std::string_view url) {
  url = store::trim_url(url);
  const bool plain_path = url.starts_with("sqlite:") && !url.starts_with("sqlite://") &&
                          url.find('=') == std::string_view::npos;
  std::string shown = plain_path ? std::string(url) : store::hide_secrets(url);
  std::replace_if(shown.begin(), shown.end(), store::is_control_byte, '?');
  return shown;
}
