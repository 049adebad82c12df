#include "http/protocol.hpp"

#include <httplib.h>
#include <strings.h>

#include <csignal>
#include <sstream>
#include <utility>

namespace shardbus::http {

namespace {

class MemoryStream final : public httplib::Stream {
 public:
  explicit MemoryStream(std::string input) : input_(std::move(input)) {}

  [[nodiscard]] bool is_readable() const override { return true; }
  [[nodiscard]] bool is_writable() const override { return true; }
  ssize_t read(char* into, size_t size) override {
    const std::size_t copied = input_.copy(into, size, read_);
    read_ += copied;
    return static_cast<ssize_t>(copied);
  }
  ssize_t write(const char* from, size_t size) override {
    output_.append(from, size);
    return static_cast<ssize_t>(size);
  }
  void get_remote_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  void get_local_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  [[nodiscard]] socket_t socket() const override { return 0; }

  std::string take_output() { return std::move(output_); }

 private:
  std::string input_, output_;
  std::size_t read_ = 0;
};

// Ranges would multiply a response, and the library parses them with a recursive expression.
std::string without_ranges(const std::string& head) {
  std::istringstream lines(head);
  std::string kept;
  for (std::string line; std::getline(lines, line);) {
    if (::strncasecmp(line.c_str(), "range", 5) != 0) kept += line + "\n";
  }
  return kept;
}

// The library percent-decodes header values, which would change a token.
std::string raw_authorization(const std::string& head) {
  constexpr std::string_view kName = "authorization:";
  std::istringstream lines(head);
  for (std::string line; std::getline(lines, line) && line != "\r";) {
    if (::strncasecmp(line.c_str(), kName.data(), kName.size()) != 0) continue;
    line.erase(line.find_last_not_of(" \t\r") + 1);
    return line.erase(0, line.find_first_not_of(" \t", kName.size()));
  }
  return "";
}

// Brotli at the library's setting would take longer than everything else.
void prefer_gzip(httplib::Request& request) {
  const bool gzip = request.get_header_value("Accept-Encoding").find("gzip") != std::string::npos;
  request.headers.erase("Accept-Encoding");
  if (gzip) request.set_header("Accept-Encoding", "gzip");
}

}  // namespace

class Protocol::Parser : public httplib::Server {
 public:
  using httplib::Server::process_request;
};

Protocol::Protocol(Handler handler) {
  // The library ignores SIGPIPE from here on, which is for the host process to decide.
  struct sigaction before {};
  ::sigaction(SIGPIPE, nullptr, &before);
  parser_ = std::make_unique<Parser>();
  ::sigaction(SIGPIPE, &before, nullptr);
  parser_->set_default_headers(
      {{"Content-Security-Policy", "default-src 'self'; base-uri 'none'; frame-ancestors 'none'"},
       {"X-Content-Type-Options", "nosniff"},
       {"Cache-Control", "no-store"}});
  parser_->set_pre_routing_handler([handler = std::move(handler)](const httplib::Request& request,
                                                                  httplib::Response& out) {
    const bool reads = request.method == "GET" || request.method == "HEAD";
    const Response response =
        handler({request.path, request.params, reads, request.get_header_value("Authorization")});
    for (const auto& [name, value] : response.headers) out.headers.emplace(name, value);
    out.status = response.status;
    out.set_content(response.body, response.content_type);
    return httplib::Server::HandlerResponse::Handled;
  });
}

Protocol::~Protocol() = default;

std::string Protocol::respond(const std::string& head) const {
  MemoryStream stream(without_ranges(head));
  bool closed = false;
  (void)parser_->process_request(stream, true, closed, [&head](httplib::Request& request) {
    prefer_gzip(request);
    request.headers.erase("Authorization");
    request.headers.emplace("Authorization", raw_authorization(head));
  });
  return stream.take_output();
}

}  // namespace shardbus::http
