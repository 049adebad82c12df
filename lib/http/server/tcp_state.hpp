// What the kernel knows about a server's sockets, for closing them without a loss.
#pragma once

namespace shardbus::http {

// New clients are refused, while handshakes that have begun still reach the accept queue. Closing
// the listener would reset those. False: the kernel does not allow it (Linux before 5.7).
bool refuse_new_connections(int listener);
// Whether a client has had its SYN answered, but is not in the accept queue yet.
bool has_open_handshakes(int listener);
bool is_readable(int socket);
// Whether the client has sent anything since the server last did.
bool client_sent_last(int socket);
// Whether a client that is still connected has yet to acknowledge data.
bool has_undelivered_data(int socket);

}  // namespace shardbus::http
