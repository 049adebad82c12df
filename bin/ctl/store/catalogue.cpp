#include "ctl/store/catalogue.hpp"

#include <unistd.h>

#include <nlohmann/json.hpp>
#include <set>

#include "ctl/store/open_file.hpp"

namespace shardbusctl {
namespace {

constexpr std::uint64_t kCatalogueFormat = 1;
constexpr const char* kCatalogueName = "catalogue.json";
constexpr std::array kEntryTexts{std::pair{"file", &CatalogueEntry::file},
                                 std::pair{"cluster", &CatalogueEntry::cluster},
                                 std::pair{"store", &CatalogueEntry::store}};
constexpr std::array kEntryNumbers{std::pair{"time_ms", &CatalogueEntry::time_ms},
                                   std::pair{"verified_ms", &CatalogueEntry::verified_ms},
                                   std::pair{"bytes", &CatalogueEntry::bytes},
                                   std::pair{"entities", &CatalogueEntry::entities},
                                   std::pair{"damaged", &CatalogueEntry::damaged}};

// No catalogue, however it was edited, may lead the pruning to another file.
bool is_archive_name(const std::string& name) {
  const auto digit = [](char c) { return c >= '0' && c <= '9'; };
  return std::ranges::equal(name, archive_name(0), [&](char c, char model) {
    return digit(model) ? digit(c) : c == model;
  });
}

std::uint64_t catalogue_number(const Json& object, const std::string& key) {
  if (!object.at(key).is_number_unsigned())
    throw std::runtime_error("`" + key + "` is not a whole number");
  return object.at(key).get<std::uint64_t>();
}

Catalogue decode_catalogue(const Json& archives) {
  if (!archives.is_array()) throw std::runtime_error("`archives` is not a list");
  Catalogue catalogue;
  std::set<std::string> names;
  for (const Json& one : archives) {
    CatalogueEntry& entry = catalogue.emplace_back();
    for (const auto& [key, member] : kEntryTexts) entry.*member = one.at(key).get<std::string>();
    for (const auto& [key, member] : kEntryNumbers) entry.*member = catalogue_number(one, key);
    if (!is_archive_name(entry.file))
      throw std::runtime_error("`store backup` names no archive '" + entry.file + "'");
    if (!names.insert(entry.file).second) throw std::runtime_error(entry.file + " is listed twice");
  }
  return catalogue;
}

}  // namespace

std::string archive_name(std::uint64_t unix_ms) {
  const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 40> text{};
  std::strftime(text.data(), text.size(), "backup-%Y%m%dT%H%M%S.", &parts);
  return text.data() + std::to_string(1000 + unix_ms % 1000).substr(1) + "Z.sbb";
}

Json catalogue_json(const Catalogue& catalogue) {
  Json archives = Json::array();
  for (const CatalogueEntry& entry : catalogue) {
    Json& one = archives.emplace_back();
    for (const auto& [key, member] : kEntryTexts) one[key] = entry.*member;
    for (const auto& [key, member] : kEntryNumbers) one[key] = entry.*member;
  }
  return {{"format", kCatalogueFormat}, {"archives", archives}};
}

Catalogue read_catalogue(const std::filesystem::path& folder) {
  const std::string path = folder / kCatalogueName;
  const OpenFile file(std::fopen(path.c_str(), "rb"));
  if (!file && errno == ENOENT) return {};
  if (!file) fail_on_file("read", path);
  try {
    const Json stored = Json::parse(file.get());
    if (const std::uint64_t format = catalogue_number(stored, "format");
        format != kCatalogueFormat) {
      fail(Exit::failed, path + " has format " + std::to_string(format) +
                             ", and this release reads format 1; upgrade shardbus");
    }
    return decode_catalogue(stored.at("archives"));
  } catch (const std::exception& error) {
    fail(Exit::failed,
         path + " is not a valid catalogue (" + error.what() +
             "); correct it and save it as UTF-8, or move it away to start a new one");
  }
}

void write_catalogue(const std::filesystem::path& folder, const Catalogue& catalogue) {
  const std::string path = folder / kCatalogueName;
  const std::string text = catalogue_json(catalogue).dump(2) + "\n";
  std::string partial = path + ".partial-XXXXXX";
  const int descriptor = ::mkstemp(partial.data());
  if (descriptor < 0) fail_on_file("write", path);
  const OpenFile file(::fdopen(descriptor, "wb"));
  if (!file || std::fputs(text.c_str(), file.get()) < 0 || std::fflush(file.get()) != 0 ||
      ::fsync(descriptor) != 0 || std::rename(partial.c_str(), path.c_str()) != 0) {
    const int error = errno;
    ::unlink(partial.c_str());
    errno = error;
    fail_on_file("write", path);
  }
  const OpenFile parent(std::fopen(folder.c_str(), "r"));
  if (!parent || (::fsync(::fileno(parent.get())) != 0 && errno != EINVAL))
    fail_on_file("sync", folder);
}

}  // namespace shardbusctl
