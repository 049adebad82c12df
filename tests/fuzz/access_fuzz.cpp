// The input is read as an access file and as a certificate. Mutation rarely makes a valid key, so
// the bytes 0xf8 to 0xfb, which UTF-8 never uses, stand for the keys below.
#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "fuzz/fuzz.hpp"
#include "security/access_file.hpp"
#include "security/certificate.hpp"
#include "wire/limits.hpp"
#include "wire/text.hpp"

namespace shardbus::fuzz {
namespace {

// Made up; they protect nothing.
constexpr std::string_view kSecret = "not.a+Real/secret-Key[for]fuzzing#only:1";
constexpr std::string_view kOwnKey = "own.key.of.the.node.00000000000000000001";
constexpr std::array kKeys{kSecret, kOwnKey,
                           std::string_view("first.pub#lic=key{}000000000000000000002"),
                           std::string_view("other.public.key.00000000000000000000003")};
constexpr std::string_view kName = "file";

std::set<std::string_view> outcomes;

// Without spare capacity, so that a read behind the end is noticed.
std::vector<char> with_keys(std::string_view input) {
  std::string text;
  for (const char c : input) {
    const std::size_t index = static_cast<unsigned char>(c) - std::size_t{0xf8};
    text += index < kKeys.size() ? kKeys[index] : std::string_view(&c, 1);
  }
  return {text.begin(), text.end()};
}

// From RFC 32, independent of the library's check.
void check_key(std::string_view key) {
  constexpr std::string_view kDigits =
      "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
  require(key.size() == 40 && key.find_first_not_of(kDigits) == std::string_view::npos,
          "a key is 40 digits of Z85");
  require(key != std::string(40, '0'), "a key is not zero");
  for (; !key.empty(); key.remove_prefix(5)) {
    std::uint64_t group = 0;
    for (const char digit : key.substr(0, 5)) group = group * 85 + kDigits.find(digit);
    require(group <= UINT32_MAX, "five digits are four bytes");
  }
}

void check_error(const Status& error) {
  constexpr std::size_t kSecretPart = 30;
  std::string_view text = error.text();
  require(error.code() == Errc::invalid_argument && !text.empty(), "a documented error");
  require(text.size() < (128U << 10) && wire::valid_utf8(text), "an error can be logged as JSON");
  for (std::size_t at = 0; at + kSecretPart <= kSecret.size(); ++at) {
    require(text.find(kSecret.substr(at, kSecretPart)) == std::string_view::npos,
            "no error repeats a secret key");
  }
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    require(line.starts_with("file:"), "each line of an error names the file");
    require(std::none_of(line.begin(), line.end(), [](unsigned char c) { return c < ' '; }),
            "an error has no control characters");
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

void check_type(std::string_view type) {
  require(!type.empty() && type.size() <= wire::kTypeBytesMax && !type.starts_with('$'),
          "rights name only types that an application can have");
}

void check_rights(const access::Rights& rights) {
  constexpr std::string_view kAllowed =
      "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._:-";
  require(!rights.name.empty() && rights.name.size() <= wire::kNodeNameBytesMax &&
              rights.name.find_first_not_of(kAllowed) == std::string::npos,
          "a client has a valid name");
  require(rights.monitor || !rights.admin, "admin includes monitor");
  for (const std::string& type : rights.host) check_type(type);
  for (const auto& [type, methods] : rights.call) {
    check_type(type);
    for (const std::string& method : methods)
      require(method.size() <= wire::kMethodBytesMax, "a method is within its limit");
  }
}

void check_access_file(std::string_view text) {
  const auto policy = security::parse_access_file(text, std::string(kName), std::string(kOwnKey));
  outcomes.insert(policy ? "access file" : "no access file");
  if (!policy) return check_error(policy.error());
  require(!policy->node_keys.empty() && policy->node_keys[0] == kOwnKey, "the own key is first");
  std::vector<std::string> keys = policy->node_keys;
  for (const auto& [key, rights] : policy->clients) {
    outcomes.insert("client");
    keys.push_back(key);
    check_rights(*rights);
    require(!rights->admin || text.find("true") != std::string_view::npos, "admin is not implied");
  }
  for (const std::string& key : keys) check_key(key);
  require(std::set(keys.begin(), keys.end()).size() == keys.size(), "keys are distinct");
}

bool is_certificate_of(std::string_view text, const KeyPair& expected) {
  const auto keys = security::parse_certificate(text, std::string(kName));
  return keys && keys->public_key == expected.public_key && keys->secret_key == expected.secret_key;
}

void check_certificate(std::string_view text) {
  const auto keys =
      within_budget(text, [&] { return security::parse_certificate(text, std::string(kName)); });
  outcomes.insert(keys ? "certificate" : "no certificate");
  if (!keys) return check_error(keys.error());
  check_key(keys->public_key);
  if (!keys->secret_key.empty()) check_key(keys->secret_key);
  require(text.find(keys->public_key) != std::string_view::npos &&
              text.find(keys->secret_key) != std::string_view::npos,
          "the keys are those of the text");
  require(is_certificate_of(security::format_certificate(*keys), *keys), "keys survive writing");
  std::string crlf;
  for (const char c : text) crlf += c == '\n' ? std::string_view("\r\n") : std::string_view(&c, 1);
  require(is_certificate_of(crlf, *keys), "line ends do not matter");
}

}  // namespace

void check_input(std::string_view input) {
  const std::vector<char> text = with_keys(input);
  check_access_file({text.data(), text.size()});
  check_certificate({text.data(), text.size()});
}

void check_reach() {
  for (const std::string_view key : kKeys) check_key(key);
  require(outcomes.size() == 5, "the inputs have valid and invalid files of both formats");
}

}  // namespace shardbus::fuzz
