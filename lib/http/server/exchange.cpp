#include "http/server/exchange.hpp"

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <sys/socket.h>

#include <charconv>

#include "http/server/request_head.hpp"
#include "http/server/server.hpp"
#include "http/text.hpp"
#include "os/tcp_state.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::http {

namespace {

// Keeps proxies from closing a quiet stream, and finds clients that vanished.
constexpr std::chrono::seconds kHeartbeat{15};
constexpr std::uint64_t kSlowestBytesPerSecond = 64U << 10;

}  // namespace

Exchange::Exchange(Server& server, Connection& connection, std::string_view target)
    : server_(server),
      connection_(connection),
      target_(parse_target(target)),
      reserved_(server.budget()) {}

std::optional<std::string_view> Exchange::header(std::string_view name) const {
  const char* value = nullptr;
  std::size_t size = 0;
  if (MHD_lookup_connection_value_n(connection_.handle, MHD_HEADER_KIND, name.data(), name.size(),
                                    &value, &size) != MHD_YES)
    return std::nullopt;
  return transport::trimmed({value, size});
}

std::string Exchange::header_list(std::string_view name) const {
  if (!header(name)) return {};
  struct Search {
    std::string name, values;
  } search{lower_case(name), {}};
  const auto visit = [](void* context, MHD_ValueKind, const char* key, const char* value) {
    Search& found = *static_cast<Search*>(context);
    try {
      if (value != nullptr && lower_case(key) == found.name) found.values.append(value) += ',';
    } catch (const std::exception&) {
      return MHD_NO;
    }
    return MHD_YES;
  };
  MHD_get_connection_values(connection_.handle, MHD_HEADER_KIND, visit, &search);
  return std::move(search.values);
}

std::string Exchange::peer() const {
  transport::SocketAddress address;
  return ::getpeername(connection_.socket, address.get(), &address.size) == 0 ? address.host() : "";
}

std::string_view Exchange::host() const {
  return target_.authority.empty() ? header("Host").value_or("") : target_.authority;
}

// The connection's memory may have no room for a response, and the request's end may be unclear.
bool Exchange::check_head() {
  const ServerOptions& options = server_.options();
  if (options.head_bytes == 0) return true;
  const RequestHead head = RequestHead::of(connection_.handle);
  if (head.fault == RequestHead::Fault::none && head.bytes <= options.head_bytes) return true;
  Refusal why = Refusal::head_size;
  if (head.fault == RequestHead::Fault::malformed) why = Refusal::malformed;
  if (head.fault == RequestHead::Fault::transfer_coding) why = Refusal::transfer_coding;
  interrupt(options.refuse(why));
  return false;
}

bool Exchange::on_head(std::string_view method, std::string_view version) {
  method_ = method;
  http_1_0_ = version == "HTTP/1.0";
  stage_ = Stage::body;
  if (!check_head()) return false;
  const ServerOptions& options = server_.options();
  const std::string_view announced = header("Content-Length").value_or("0");
  std::uint64_t length = 0;
  std::from_chars(announced.data(), announced.data() + announced.size(), length);
  chunked_ = header("Transfer-Encoding").has_value();
  // A proxy in front may disagree on where such a request ends.
  if (!options.keep_alive || connection_.surplus || (chunked_ && header("Content-Length")))
    add_header("Connection", "close");
  if (connection_.surplus || server_.is_stopping()) {
    if (options.greet) options.greet(*this);
    respond(options.refuse(connection_.surplus ? Refusal::connections : Refusal::stopping));
  } else {
    options.handle(*this);
  }
  if (length > options.body_bytes) respond(options.refuse(Refusal::body_size));
  // An early response spares reading the body, but closes the connection.
  return stage_ != Stage::writing || (length == 0 && !chunked_) || queue_response();
}

bool Exchange::on_data(std::string_view data) {
  if (!on_body_ || is_answered()) return true;
  const ServerOptions& options = server_.options();
  const bool allowed = bytes_.size() + data.size() <= options.body_bytes;
  if (allowed && reserved_.resize(bytes_.append(data).capacity())) return true;
  interrupt(options.refuse(allowed ? Refusal::request_memory : Refusal::body_size));
  return false;
}

// Called again after each resume, until a response is queued.
bool Exchange::on_complete() {
  if (stage_ == Stage::body) {
    if (chunked_ && !check_head()) return false;  // for its trailers
    stage_ = Stage::working;
    connection_.deadline = source_ ? server_.now() + kHeartbeat : Clock::time_point::max();
    // The reservation stays, for the copy that the handler passes on.
    if (on_body_) on_body_(*this, std::exchange(bytes_, {}));
  }
  if (is_answered()) return queue_response();
  suspend();
  return true;
}

bool Exchange::on_deadline() {
  if (stage_ <= Stage::body) interrupt(server_.options().refuse(Refusal::slow));
  if (!source_ || !suspended_) return false;
  heartbeat_due_ = true;
  wake_stream();
  return true;
}

void Exchange::on_stop() {
  if (!is_arriving()) end_stream();
  if (is_answered()) return;
  count_as_cut();
  if (stage_ == Stage::head) return;
  respond(server_.options().refuse(is_arriving() ? Refusal::stopping : Refusal::abandoned));
}

void Exchange::count_as_cut() {
  if (!is_answered()) server_.count_cut(connection_);
}

void Exchange::on_end() {
  stage_ = Stage::over;
  if (response_ != nullptr) MHD_destroy_response(std::exchange(response_, nullptr));
  source_.reset();
  event_.reset();
  resume();
}

void Exchange::add_header(const char* name, std::string value) {
  headers_.emplace_back(name, std::move(value));
}

void Exchange::respond(Response response) {
  if (is_answered()) return;
  if (!reserved_.resize(response.body.size()))
    response = server_.options().refuse(Refusal::response_memory);
  bytes_ = std::move(response.body);
  for (auto& [name, value] : response.headers) add_header(name, std::move(value));
  begin_response(
      response.status,
      MHD_create_response_from_buffer(bytes_.size(), bytes_.data(), MHD_RESPMEM_PERSISTENT),
      response.content_type, bytes_.size());
  source_.reset();
}

void Exchange::respond_with_file(Descriptor file, std::uint64_t size, const char* content_type) {
  if (is_answered()) return;
  MHD_Response* const response = MHD_create_response_from_fd64(size, file.get());
  if (response != nullptr) file.release();
  begin_response(200, response, content_type, size);
}

void Exchange::begin_response(int status, MHD_Response* response, const char* type,
                              std::uint64_t size) {
  stage_ = Stage::writing;
  status_ = status;
  response_ = response;
  connection_.deadline = server_.now() + server_.options().idle_timeout +
                         std::chrono::seconds(size / kSlowestBytesPerSecond);
  resume();
  if (response == nullptr) return;
  if (type != nullptr) MHD_add_response_header(response, "Content-Type", type);
  MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
  MHD_add_response_header(response, "Cache-Control", "no-store");
  for (const auto& [name, value] : headers_) MHD_add_response_header(response, name, value.c_str());
}

bool Exchange::queue_response() {
  if (response_ == nullptr) return false;
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      std::exchange(response_, nullptr), &MHD_destroy_response);
  server_.count_response(status_);
  connection_.reusable = !server_.close_.begun();
  if (!connection_.reusable) MHD_add_response_header(response.get(), "Connection", "close");
  return MHD_queue_response(connection_.handle, static_cast<unsigned>(status_), response.get()) ==
         MHD_YES;
}

// libmicrohttpd takes no response while a request is arriving. The connection is closed afterwards.
void Exchange::interrupt(const Response& response) {
  std::string text = "HTTP/1.1 " + std::to_string(response.status) + " " +
                     MHD_get_reason_phrase_for(static_cast<unsigned>(response.status));
  add_header("Connection", "close");
  add_header("Content-Type", response.content_type);
  add_header("Content-Length", std::to_string(response.body.size()));
  for (const auto& [name, value] : response.headers) add_header(name, value);
  for (const auto& [name, value] : headers_)
    text.append("\r\n").append(name).append(": ").append(value);
  text.append("\r\n\r\n").append(response.body);
  server_.count_response(response.status);
  if (!connection_.credentials)
    return (void)::send(connection_.socket, text.data(), text.size(), MSG_NOSIGNAL);
  const auto* info =
      MHD_get_connection_info(connection_.handle, MHD_CONNECTION_INFO_GNUTLS_SESSION);
  gnutls_record_send(static_cast<gnutls_session_t>(info->tls_session), text.data(), text.size());
}

void Exchange::stream_from(std::shared_ptr<EventSource> source) {
  // Otherwise the kernel would queue megabytes of outdated values for a slow client.
  os::limit_unsent_bytes(connection_.socket, 16 << 10);
  server_.notice_hangup(connection_);
  connection_.owed_response = false;
  source_ = std::move(source);
  pulled_ = true;
  source_->pull();
}

void Exchange::send(std::shared_ptr<const std::string> event) {
  if (!source_) return;
  event_ = std::move(event);
  pulled_ = false;
  wake_stream();
}

void Exchange::finish(std::string last_event) {
  if (!source_) return;
  bytes_ = std::move(last_event);
  if (written_ == 0) event_.reset();
  wake_stream();
  source_.reset();
}

void Exchange::end_stream() {
  if (!source_) return;
  wake_stream();
  source_.reset();
}

void Exchange::wake_stream() {
  connection_.deadline = server_.now() + server_.options().idle_timeout;
  if (is_streaming()) return resume();
  const auto read = [](void* self, std::uint64_t, char* into, std::size_t size) -> ssize_t {
    try {
      return static_cast<Exchange*>(self)->read_stream(into, size);
    } catch (const std::exception&) {
      return MHD_CONTENT_READER_END_WITH_ERROR;
    }
  };
  add_header("X-Accel-Buffering", "no");  // for nginx
  begin_response(200,
                 MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 1024, read, this, nullptr),
                 "text/event-stream; charset=utf-8", 0);
  stage_ = Stage::streaming;
}

// libmicrohttpd calls this once the socket has taken all that it returned before.
ssize_t Exchange::read_stream(char* into, std::size_t size) {
  if (stage_ == Stage::over) return MHD_CONTENT_READER_END_WITH_ERROR;
  connection_.deadline = server_.now() + server_.options().idle_timeout;
  if (!event_ && !bytes_.empty()) event_ = std::make_shared<std::string>(std::exchange(bytes_, {}));
  if (event_) {
    const std::size_t copied = event_->copy(into, size, written_);
    written_ = (written_ + copied) % event_->size();
    if (written_ == 0) event_.reset();
    return static_cast<ssize_t>(copied);
  }
  if (!source_) return MHD_CONTENT_READER_END_OF_STREAM;
  if (std::exchange(heartbeat_due_, false))
    return static_cast<ssize_t>(std::string_view(":\n\n").copy(into, size));
  if (!std::exchange(pulled_, true)) source_->pull();
  connection_.deadline = server_.now() + kHeartbeat;
  suspend();
  return 0;
}

void Exchange::suspend() {
  if (!std::exchange(suspended_, true)) MHD_suspend_connection(connection_.handle);
}

void Exchange::resume() {
  if (std::exchange(suspended_, false)) MHD_resume_connection(connection_.handle);
}

}  // namespace shardbus::http
