// One request and its response, which may come later or be a stream of events.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/server/budget.hpp"
#include "http/server/connection.hpp"
#include "http/server/listener.hpp"
#include "http/server/message.hpp"
#include "shardbus/function.hpp"

struct MHD_Response;

namespace shardbus::http {

class Server;

// Supplies an event stream. It is destroyed when the stream ends, for whatever reason.
class EventSource {
 public:
  virtual ~EventSource() = default;
  // The last event has been written; `send` the next one when there is one.
  virtual void pull() = 0;
};

// Threads: the server's, but any may hold and release it. Once the client is gone or has its
// response, further responses are ignored.
class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  using BodyHandler = UniqueFunction<void(Exchange&, std::string_view body)>;

  Exchange(Server& server, Connection& connection, std::string_view target);

  [[nodiscard]] const Target& target() const { return target_; }
  // These six are for the request's handler and its body handler only.
  [[nodiscard]] std::string_view method() const { return method_; }
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
  // All headers of this name, joined by commas.
  [[nodiscard]] std::string header_list(std::string_view name) const;
  [[nodiscard]] std::string peer() const;
  // That of an absolute URL, or else the Host header; empty without either.
  [[nodiscard]] std::string_view host() const;
  [[nodiscard]] bool is_http_1_0() const { return http_1_0_; }

  void read_body(BodyHandler then) { on_body_ = std::move(then); }
  // For a body that has grown since it arrived. False: the server's buffers have no room for it.
  [[nodiscard]] bool reserve(std::size_t bytes) { return reserved_.resize(bytes); }
  // For whichever response follows.
  void add_header(const char* name, std::string value);
  void respond(Response response);
  void respond_with_file(Descriptor file, std::uint64_t size, const char* content_type);
  // The request fails because of a stop. If the server is closing, it reports that.
  void count_as_cut();

  // The response begins with the first event or heartbeat. Until then, `respond` can replace it.
  void stream_from(std::shared_ptr<EventSource> source);
  [[nodiscard]] bool is_streaming() const { return stage_ == Stage::streaming; }
  // Once for each pull.
  void send(std::shared_ptr<const std::string> event);
  // Ends a stream that has begun, after the event that is being written.
  void finish(std::string last_event);

 private:
  friend class GracefulClose;
  friend class Server;
  enum class Stage : std::uint8_t { head, body, working, writing, streaming, over };

  // These return false to close the connection.
  bool on_head(std::string_view method, std::string_view version);
  bool check_head();
  bool on_data(std::string_view data);
  bool on_complete();
  bool on_deadline();
  bool queue_response();
  void on_stop();
  void on_end();

  [[nodiscard]] bool is_answered() const { return stage_ >= Stage::writing; }
  [[nodiscard]] bool is_arriving() const { return stage_ <= Stage::body; }
  [[nodiscard]] bool awaits_event() const { return source_ != nullptr; }
  // With 200 and no error, so that its client reconnects. Does nothing for other requests.
  void end_stream();
  void begin_response(int status, MHD_Response* response, const char* type, std::uint64_t size);
  void interrupt(const Response& response);
  void wake_stream();
  ssize_t read_stream(char* into, std::size_t size);
  void suspend();
  void resume();

  Server& server_;
  Connection& connection_;  // both are valid until the stage is `over`
  Target target_;
  std::string_view method_;
  Stage stage_ = Stage::head;
  bool suspended_ = false;
  bool http_1_0_ = false, chunked_ = false;
  BodyHandler on_body_;
  std::string bytes_;  // the request's body, and then the response's
  Reservation reserved_;
  Headers headers_;
  int status_ = 0;
  MHD_Response* response_ = nullptr;  // until it is queued

  std::shared_ptr<EventSource> source_;
  std::shared_ptr<const std::string> event_;
  std::size_t written_ = 0;  // of the event
  bool heartbeat_due_ = false;
  bool pulled_ = false;
};

}  // namespace shardbus::http
