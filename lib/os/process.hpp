// The memory, state and end of processes.
#pragma once

#include <sys/types.h>
#include <cstdint>
#include <filesystem>
#include <optional>

namespace shardbus::os {

// pid 0: this process. Nothing if the process is gone, or if this one has no descriptor left.
std::optional<std::uint64_t> resident_bytes(pid_t pid = 0);
// Returns freed heap memory to the kernel, if the C library can.
void trim_heap();

// Throws std::filesystem::filesystem_error.
std::filesystem::path this_program();
// Whether a signal has stopped every thread of the process.
bool all_threads_stopped(pid_t pid);
// This process gets SIGKILL when the thread that started it ends. Safe between fork and exec.
void die_with_parent();
// A descriptor that becomes readable when the process ends, whoever its parent is. Returns -1 and
// sets errno.
int open_process(pid_t pid);

}  // namespace shardbus::os
