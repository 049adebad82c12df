#include "http/collector.hpp"

#include <algorithm>
#include <protozero/pbf_reader.hpp>

#include "http/gzip.hpp"
#include "http/text.hpp"
#include "transport/endpoint.hpp"

namespace shardbus::http {

namespace {

std::size_t keep_answer(const char* data, std::size_t /*one*/, std::size_t size, void* into) {
  constexpr std::size_t kAnswerBytesMax = std::size_t{64} << 10;
  auto& answer = *static_cast<std::string*>(into);
  return answer.append(data, size).size() <= kAnswerBytesMax ? size : 0;
}

// Reads an ExportTraceServiceResponse. Any other answer counts as a full success.
ExportOutcome partial_success(const std::string& answer) try {
  using Wire = protozero::pbf_wire_type;
  ExportOutcome outcome;
  protozero::pbf_reader response(answer);
  if (!response.next(1, Wire::length_delimited)) return outcome;
  protozero::pbf_reader count = response.get_message(), text = count;
  if (count.next(1, Wire::varint)) outcome.rejected = count.get_uint64();
  if (text.next(2, Wire::length_delimited)) outcome.message = excerpt(text.get_string());
  return outcome;
} catch (const protozero::exception&) {
  return {};
}

}  // namespace

Result<std::string> parse_collector(const std::string& endpoint) {
  // It is not repeated, because it may hold a password.
  const Status bad(Errc::bad_address,
                   "the collector's address must be http://HOST[:PORT][/PATH] or https://...");
  const std::size_t colon = endpoint.find("://");
  if (colon == std::string::npos) return bad;
  const std::string scheme = lower_case(endpoint.substr(0, colon));
  const bool printable = std::ranges::all_of(endpoint, [](char c) { return c > ' ' && c <= '~'; });
  if ((scheme != "http" && scheme != "https") || !printable) return bad;
  const std::size_t slash = std::min(endpoint.find('/', colon + 3), endpoint.size());
  std::string authority = endpoint.substr(colon + 3, slash - colon - 3);
  if (authority.ends_with(']') || authority.find(':') == std::string::npos)
    authority += scheme == "http" ? ":80" : ":443";
  const auto parsed = transport::parse_endpoint(authority);
  if (!parsed || parsed->port == 0 || parsed->host == "*") return bad;
  const std::string path = endpoint.substr(slash);
  return scheme + "://" + authority + (path.size() > 1 ? path : "/v1/traces");
}

Collector::Collector(const std::string& url, const OtlpOptions& options) : gzip_(options.gzip) {
  const auto add_header = [this](const std::string& name, const std::string& value) {
    headers_.reset(curl_slist_append(headers_.release(), (name + ": " + value).c_str()));
  };
  add_header("Content-Type", "application/x-protobuf");
  add_header("Expect", "");  // removes it
  if (gzip_) add_header("Content-Encoding", "gzip");
  for (const auto& [name, value] : options.headers) add_header(name, value);
  CURL* const curl = curl_.get();
  const auto timeout_ms = static_cast<long>(options.timeout.count());
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers_.get());
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, timeout_ms > 0 ? timeout_ms : 10'000L);
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PROXY, "");  // whatever the environment says
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &keep_answer);
  const auto set_file = [curl](CURLoption option, const char* path) {
    if (path != nullptr && *path != '\0') curl_easy_setopt(curl, option, path);
  };
  // OpenSSL's variables, which libcurl does not read.
  set_file(CURLOPT_CAINFO, std::getenv("SSL_CERT_FILE"));
  set_file(CURLOPT_CAPATH, std::getenv("SSL_CERT_DIR"));
  set_file(CURLOPT_CAINFO, options.ca_file.c_str());
  if (!options.ca_file.empty()) curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  set_file(CURLOPT_SSLCERT, options.client_certificate.c_str());
  set_file(CURLOPT_SSLKEY, options.client_key.c_str());
}

ExportOutcome Collector::post(std::string request) {
  if (gzip_ && !gzip_in_place(request)) return {"no memory to compress"};
  CURL* const curl = curl_.get();
  std::string answer;
  curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.data());
  curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, static_cast<long>(request.size()));
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &answer);
  const CURLcode result = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  if (status < 200) return {std::string("no answer (") + curl_easy_strerror(result) + ")", true};
  if (status < 300) return partial_success(answer);
  curl_off_t retry_after = 0;
  curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry_after);
  return {"HTTP status " + std::to_string(status),
          status == 429 || (status >= 502 && status <= 504),
          std::chrono::seconds(std::clamp<curl_off_t>(retry_after, 0, 3600))};
}

}  // namespace shardbus::http
