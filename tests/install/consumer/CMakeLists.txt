cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

find_package(shardbus 0.1 REQUIRED COMPONENTS static http)

add_executable(consumer consumer.cpp)
target_link_libraries(consumer PRIVATE shardbus::shardbus)
add_executable(consumer_static consumer.cpp)
target_link_libraries(consumer_static PRIVATE shardbus::static)
add_executable(consumer_http consumer_http.cpp)
target_link_libraries(consumer_http PRIVATE shardbus::http)
