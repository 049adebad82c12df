// Waits for one asynchronous call of a Store.
#pragma once

#include <future>
#include <shardbus/store.hpp>

namespace shardbusctl {

// `call` takes the callback. The store's own timeout bounds the wait.
template <class T, class Call>
shardbus::Result<T> await_store(Call call) {
  std::promise<shardbus::Result<T>> promise;
  auto future = promise.get_future();
  call([promise = std::move(promise)](shardbus::Result<T> result) mutable {
    promise.set_value(std::move(result));
  });
  return future.get();
}

}  // namespace shardbusctl
