#include "os/threads.hpp"

#include <dirent.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <vector>

namespace shardbus::os {
namespace {

// Ids of this process's threads, newest first.
std::vector<int> thread_ids() {
  std::vector<int> ids;
  DIR* folder = opendir("/proc/self/task");
  if (folder == nullptr) return ids;
  while (const dirent* entry = readdir(folder)) {
    if (entry->d_name[0] != '.') ids.push_back(std::atoi(entry->d_name));
  }
  closedir(folder);
  std::sort(ids.begin(), ids.end(), std::greater<>());
  return ids;
}

}  // namespace

void name_this_thread(const char* name) {
  ::pthread_setname_np(::pthread_self(), name);
}

int thread_named(const std::string& wanted) {
  for (const int id : thread_ids()) {
    std::ifstream name_file("/proc/self/task/" + std::to_string(id) + "/comm");
    std::string name;
    if (std::getline(name_file, name) && name == wanted) return id;
  }
  return 0;
}

void sharpen_timers() {
  ::prctl(PR_SET_TIMERSLACK, 1000UL);
}

}  // namespace shardbus::os
