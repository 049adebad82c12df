#include "http/server/handshakes.hpp"

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <poll.h>

namespace shardbus::http {
namespace {

gnutls_session_t session_of(const Connection& connection) {
  return static_cast<gnutls_session_t>(
      MHD_get_connection_info(connection.handle, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session);
}

// Only a session that has been negotiated can be described.
bool is_negotiated(gnutls_session_t session) {
  char* const description = gnutls_session_get_desc(session);
  if (description == nullptr) return false;
  gnutls_free(description);
  return true;
}

}  // namespace

void Handshakes::end(Connection& connection) {
  if (suspended_.contains(&connection)) resume(connection);
  running_.erase(&connection);
}

void Handshakes::suspend_stalled() {
  std::erase_if(running_, [this](Connection* one) {
    if (is_negotiated(session_of(*one))) return true;
    const bool writes = gnutls_record_get_direction(session_of(*one)) == 1;
    pollfd polled{one->socket, static_cast<short>(writes ? POLLOUT : POLLIN), 0};
    if (::poll(&polled, 1, 0) != 0 ||
        !sockets_.add(one->socket, writes ? os::Interest::output : os::Interest::input, one))
      return false;
    suspended_.insert(one);
    MHD_suspend_connection(one->handle);
    return true;
  });
}

void Handshakes::resume_ready() {
  os::Events<128> ready;
  const int count = sockets_.wait(ready, 0);
  for (int i = 0; i < count; ++i) resume(*static_cast<Connection*>(ready.tag(i)));
}

void Handshakes::resume(Connection& connection) {
  sockets_.remove(connection.socket);
  suspended_.erase(&connection);
  running_.insert(&connection);
  MHD_resume_connection(connection.handle);
}

}  // namespace shardbus::http
