// What Linux can do with descriptors beyond POSIX.
#pragma once

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <string>

namespace shardbus::os {

// Takes a descriptor without needing a file system. Returns -1 if none is free.
inline int open_placeholder() {
  return ::eventfd(0, EFD_CLOEXEC);
}

// Opening this path opens the descriptor's file or pipe anew, with its own position and flags, even
// if the file has no name any more.
inline std::string path_of_descriptor(int descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor);
}

// Starts writing a file's changes to disk without waiting, which shortens a later fsync.
inline void start_writeback(int descriptor) {
  ::sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WRITE);
}

// The kernel's accept4, for a program that replaces the one of the C library.
inline int system_accept(int listener, sockaddr* address, socklen_t* size, int flags) {
  return static_cast<int>(::syscall(SYS_accept4, listener, address, size, flags));
}

}  // namespace shardbus::os
