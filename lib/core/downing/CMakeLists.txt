shardbus_module(core_downing SOURCES arbiter.cpp downing.cpp picture.cpp policy.cpp
  split_healer.cpp)
