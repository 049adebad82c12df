// Turns requests into messages, and replies into responses. Nothing here waits.
#pragma once

#include "http/gateway/admission.hpp"
#include "http/gateway/readiness.hpp"
#include "http/gateway/streams.hpp"

namespace shardbus::http {

// Threads: the server's.
struct Routes {
  void handle(Exchange& exchange) const;
  // For a request that the server is about to refuse, so that a page can read the refusal.
  void greet(Exchange& exchange) const;

  const GatewayOptions& options;
  const GatewayDeployment& deployment;
  const std::shared_ptr<Messenger> via;
  Admission& admission;
  Streams& streams;
  Server& server;
  Failures& failures;
  Readiness& readiness;

 private:
  using Render = Response (*)(std::string_view payload);
  using Deadline = std::chrono::steady_clock::time_point;

  void session(Exchange& exchange) const;
  void health(Exchange& exchange) const;
  void openapi(Exchange& exchange) const;
  void query(Exchange& exchange) const;
  void call(Exchange& exchange) const;
  void get(Exchange& exchange, Caller caller, bool stream) const;
  void events(Exchange& exchange, Caller caller, bool stream) const;
  void history(Exchange& exchange, const std::string& request, Deadline deadline) const;
  void post(Exchange& exchange, const std::string& client, std::string_view body) const;
  void enqueue(Exchange& exchange, const Outgoing& message) const;
  void ask(Exchange& exchange, const Outgoing& message, Render render) const;
  // Calls `use(exchange, payload)` with a reply that is no error.
  template <class Use>
  void ask_then(Exchange& exchange, const Outgoing& message, milliseconds timeout, Use use) const;
  void fail(Exchange& exchange, const Status& error) const;
};

}  // namespace shardbus::http
