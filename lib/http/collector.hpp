// The connection to an OTLP collector.
#pragma once

#include <curl/curl.h>

#include <chrono>
#include <memory>
#include <string>

#include "shardbus/http.hpp"

namespace shardbus::http {

// Returns the whole URL. Errors: bad_address.
Result<std::string> parse_collector(const std::string& endpoint);

struct ExportOutcome {
  std::string failure{};  // why the batch was not taken; empty: it was
  bool retryable = false;
  std::chrono::seconds retry_after{0};
  // Of a partial success.
  std::uint64_t rejected = 0;
  std::string message{};
};

// Threads: one at a time, which blocks SIGPIPE.
class Collector {
 public:
  Collector(const std::string& url, const OtlpOptions& options);

  ExportOutcome post(std::string request);

 private:
  bool gzip_;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_{nullptr,
                                                                       curl_slist_free_all};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace shardbus::http
