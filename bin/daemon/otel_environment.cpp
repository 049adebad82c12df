#include "daemon/otel_environment.hpp"

#include <algorithm>
#include <charconv>

#include "common/address.hpp"
#include "common/words.hpp"
#include "daemon/http_options.hpp"

namespace shardbusd {
namespace {

struct OtelVariable {
  std::string name, value;  // an empty value counts as unset
};

std::string url_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const char* const digits = text.data() + i + 1;
    const bool escape = text[i] == '%' && i + 2 < text.size() &&
                        std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    bytes += escape ? static_cast<char>(byte) : text[i];
    if (escape) i += 2;
  }
  return bytes;
}

class OtelReader {
 public:
  OtelReader(const Environment& environment, Config& config)
      : environment_(environment), config_(config) {}

  void read() {
    read_resource();
    set_option("otlp_service_name", find("OTEL_SERVICE_NAME"));
    read_endpoint();
    read_headers();
    shardbus::OtlpOptions& otlp = config_.options.otlp;
    otlp.ca_file = setting("CERTIFICATE").value;
    otlp.client_certificate = setting("CLIENT_CERTIFICATE").value;
    otlp.client_key = setting("CLIENT_KEY").value;
    const OtelVariable compression = setting("COMPRESSION");
    otlp.gzip = says(compression, "gzip");
    if (!otlp.gzip && !says(compression, "none")) ignore(compression, "use gzip or none");
    const OtelVariable timeout = setting("TIMEOUT");
    const char* const end = timeout.value.data() + timeout.value.size();
    std::uint32_t count = 0;
    if (std::from_chars(timeout.value.data(), end, count).ptr != end)
      return ignore(timeout, "use a number of milliseconds");
    otlp.timeout = milliseconds(count);
  }

 private:
  static bool says(const OtelVariable& variable, std::string_view word) {
    return shardbus_tools::normal_word(variable.value) == word;
  }
  [[nodiscard]] OtelVariable find(const std::string& name) const {
    for (const auto& [key, value] : environment_) {
      if (key == name) return {name, std::string(shardbus_tools::trimmed(value))};
    }
    return {name, ""};
  }
  [[nodiscard]] OtelVariable setting(const std::string& suffix) const {
    const OtelVariable specific = find("OTEL_EXPORTER_OTLP_TRACES_" + suffix);
    return specific.value.empty() ? find("OTEL_EXPORTER_OTLP_" + suffix) : specific;
  }
  // The value may be a secret.
  void ignore(const OtelVariable& variable, const std::string& why) {
    if (!variable.value.empty()) config_.warnings.push_back(variable.name + " is ignored: " + why);
  }

  void set_option(std::string_view key, const OtelVariable& variable) {
    if (variable.value.empty()) return;
    const auto option = std::ranges::find(option_table(), key, &Option::key);
    DaemonOptions changed = config_.options;
    if (!assign(*option, {variable.value}, changed).empty())
      return ignore(variable, "use " + describe_values(*option));
    if (const auto problems = check_http_options(changed); !problems.empty())
      return ignore(variable, problems.front().text);
    config_.options = std::move(changed);
    config_.origins[static_cast<std::size_t>(option - option_table().begin())] =
        "environment " + variable.name;
  }

  void read_endpoint() {
    OtelVariable endpoint = setting("ENDPOINT");
    std::string& url = endpoint.value;
    if (url.empty() || says(find("OTEL_SDK_DISABLED"), "true") ||
        says(find("OTEL_TRACES_EXPORTER"), "none"))
      return;
    if (const OtelVariable protocol = setting("PROTOCOL"); says(protocol, "grpc"))
      return ignore(endpoint, protocol.name + " is grpc; use http/protobuf");
    if (endpoint.name == "OTEL_EXPORTER_OTLP_ENDPOINT") {
      url += url.ends_with('/') ? "v1/traces" : "/v1/traces";
    } else if (url.find('/', url.find("//") + 2) >= url.size() - 1) {
      url += url.ends_with('/') ? "." : "/.";  // the root, to which no default path is appended
    }
    set_option("otlp_endpoint", endpoint);
  }

  // OTEL_SERVICE_NAME wins over a service.name here.
  void read_resource() {
    const OtelVariable list = find("OTEL_RESOURCE_ATTRIBUTES");
    std::map<std::string, std::string> attributes;
    for (const std::string& item : shardbus_tools::split_list(list.value)) {
      const std::size_t equals = item.find('=');
      if (equals == std::string::npos || equals == 0)
        return ignore(list, "write NAME=VALUE,NAME=VALUE");
      attributes[url_decoded(shardbus_tools::trimmed(item.substr(0, equals)))] =
          url_decoded(shardbus_tools::trimmed(item.substr(equals + 1)));
    }
    if (const auto name = attributes.extract("service.name"))
      set_option("otlp_service_name", {list.name, name.mapped()});
    config_.options.otlp_resource = std::move(attributes);
  }

  void read_headers() {
    const OtelVariable list = setting("HEADERS");
    std::map<std::string, std::string> headers;
    for (const std::string& item : shardbus_tools::split_list(list.value)) {
      const std::size_t equals = item.find('=');
      const std::string name(shardbus_tools::trimmed(item.substr(0, equals)));
      const std::string value = url_decoded(shardbus_tools::trimmed(item.substr(equals + 1)));
      const bool printable =
          std::ranges::all_of(name + value, [](char c) { return c >= ' ' && c <= '~'; });
      if (equals == std::string::npos || name.empty() || !printable ||
          name.find_first_of(" :") != std::string::npos)
        return ignore(list, "write NAME=VALUE,NAME=VALUE in printable ASCII");
      headers[name] = value;
    }
    config_.options.otlp.headers = std::move(headers);
  }

  const Environment& environment_;
  Config& config_;
};

}  // namespace

void apply_otel_environment(const Environment& environment, Config& config) {
  OtelReader(environment, config).read();
}

}  // namespace shardbusd
