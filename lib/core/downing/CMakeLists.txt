shardbus_module(control SOURCES arbiter.cpp downing.cpp picture.cpp policy.cpp
  split_healer.cpp)
