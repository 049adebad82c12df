#include "transport/seeds.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>
#include <set>

#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

constexpr std::string_view kName = "dns://";
constexpr std::string_view kFile = "file://";
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr std::size_t kEntriesMax = 256;
constexpr std::size_t kSeedFileBytesMax = 1U << 20;
constexpr std::size_t kTroubleBytesMax = 2048;

// A comment begins the line, or stands behind the address and a space.
std::string_view without_comment(std::string_view line) {
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool starts = i == 0 || line[i - 1] == ' ' || line[i - 1] == '\t';
    if (line[i] == '#' && starts) return line.substr(0, i);
  }
  return line;
}

// Removes the first line from `text`, whether LF, CRLF or CR ends it.
std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
  return line;
}

Result<SeedSource> parse_entry(std::string_view text) {
  Result<SeedSource> parsed = parse_seed(text);
  if (parsed && parsed->kind == SeedKind::file)
    return Status(Errc::bad_address, "a file of seeds names no other file");
  return parsed;
}

// An entry that is wrong costs that entry alone.
SeedFile parse_seed_file(const std::string& path, std::string_view text) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  SeedFile file;
  std::set<std::string> seen;
  for (int number = 1; !text.empty(); ++number) {
    for (const std::string& item : split_list(without_comment(take_line(text)))) {
      const Result<SeedSource> entry = parse_entry(item);
      if (entry && seen.size() < kEntriesMax && seen.insert(entry->text).second)
        file.entries.push_back(*entry);
      if (entry || file.trouble.size() > kTroubleBytesMax) continue;
      file.trouble += (file.trouble.empty() ? "" : "; ") + path + ":" + std::to_string(number) +
                      ": " + entry.error().text();
    }
  }
  return file;
}

}  // namespace

Result<SeedSource> parse_seed(std::string_view text) {
  std::string_view rest = trimmed(text);
  if (take_scheme(rest, kFile)) {
    const std::string path(rest);
    if (path.size() > 1 && path.front() == '/')
      return SeedSource{SeedKind::file, std::string(kFile) + path, {}, path};
    return Status(Errc::bad_address, "\"" + std::string(text) +
                                         "\": a file is written as file:///PATH, from the root");
  }
  const bool name = take_scheme(rest, kName);
  const auto parsed = parse_destination(name ? "tcp://" + std::string(rest) : std::string(rest));
  if (!parsed) return parsed.error();
  std::string normal = parsed->text();
  if (name) return SeedSource{SeedKind::name, normal.replace(0, kName.size(), kName), *parsed};
  return SeedSource{is_literal(parsed->host) ? SeedKind::address : SeedKind::host, normal, *parsed};
}

Result<std::vector<std::string>> normal_seeds(const std::vector<std::string>& configured) {
  std::vector<std::string> seeds;
  for (const std::string& list : configured) {
    std::vector<std::string> items = split_list(list);
    const auto valid = [](const std::string& item) { return parse_seed(item).has_value(); };
    // The path of a file may have commas.
    if (!std::ranges::all_of(items, valid) && valid(list)) items = {list};
    for (const std::string& item : items) {
      const Result<SeedSource> seed = parse_seed(item);
      if (!seed) return seed.error();
      seeds.push_back(seed->text);
    }
  }
  return seeds;
}

SeedFile read_seed_file(const std::string& path) {
  std::ifstream stream(path, std::ios::binary);
  if (!stream) return {{}, path + ": " + std::strerror(errno)};
  std::string text(kSeedFileBytesMax + 1, '\0');
  stream.read(text.data(), std::ssize(text));
  if (stream.bad()) return {{}, path + ": " + std::strerror(errno)};
  text.resize(static_cast<std::size_t>(stream.gcount()));
  if (text.size() > kSeedFileBytesMax) return {{}, path + ": is larger than 1 MiB; check the path"};
  if (text.find('\0') != std::string::npos)
    return {{}, path + ": has NUL bytes, as UTF-16 does; save it as UTF-8"};
  return parse_seed_file(path, text);
}

bool names_one_node(const std::vector<std::string>& addresses) {
  std::vector<std::string> ipv4;
  std::ranges::copy_if(addresses, std::back_inserter(ipv4),
                       [](const std::string& address) { return !address.starts_with("tcp://["); });
  if (ipv4.empty()) return addresses.size() == 1;
  return ipv4.size() == 1 || std::ranges::all_of(ipv4, [](const std::string& address) {
           return address.starts_with("tcp://127.");
         });
}

}  // namespace shardbus::transport
