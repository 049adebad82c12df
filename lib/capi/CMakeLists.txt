shardbus_module(capi SOURCES boundary.cpp calls.cpp context.cpp handles.cpp hosting.cpp)
