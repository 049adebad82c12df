#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace conformance {

// Clients or nodes under the labels that the driver chose. Safe from any thread. An unknown label
// throws std::out_of_range.
template <class T>
class Labelled {
 public:
  void put(const std::string& label, T item) {
    const std::lock_guard lock(mutex_);
    items_[label] = std::make_shared<T>(std::move(item));
  }
  std::shared_ptr<T> get(const std::string& label) {
    const std::lock_guard lock(mutex_);
    return items_.at(label);
  }
  std::shared_ptr<T> take(const std::string& label) {
    const std::lock_guard lock(mutex_);
    std::shared_ptr<T> item = items_.at(label);
    items_.erase(label);
    return item;
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<T>> items_;
};

}  // namespace conformance
