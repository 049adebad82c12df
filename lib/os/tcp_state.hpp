// The kernel's queues of a server's TCP sockets: bounding them, and closing without a loss.
#pragma once

namespace shardbus::os {

// The socket takes no more while about this many bytes wait to be sent.
void limit_unsent_bytes(int socket, int bytes);
// New clients are refused, while handshakes that have begun still reach the accept queue. Closing
// the listener would reset those. False: the kernel does not allow it (Linux before 5.7).
bool refuse_new_connections(int listener);
// Whether a client has had its SYN answered, but is not in the accept queue yet.
bool has_open_handshakes(int listener);
// Whether the client has sent anything since the server last did.
bool client_sent_last(int socket);
// Whether a client that is still connected has yet to acknowledge data.
bool has_undelivered_data(int socket);

}  // namespace shardbus::os
