shardbus_module(node SOURCES boundary.cpp calls.cpp context.cpp handles.cpp hosting.cpp queries.cpp)
