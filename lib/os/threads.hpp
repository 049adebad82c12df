// The names, ids and timers of this process's threads.
#pragma once

#include <string>

namespace shardbus::os {

// The name may have 15 characters.
void name_this_thread(const char* name);
// The kernel's id of the newest thread with that name; 0: there is none.
int thread_named(const std::string& wanted);
// Lets the sleeps of this thread end within 1 us of their time, instead of the usual 50 us.
void sharpen_timers();

}  // namespace shardbus::os
