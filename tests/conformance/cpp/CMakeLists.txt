# libsodium provides SHA-256 and hex. Debian's libzmq3-dev depends on it.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)

add_executable(conformance_runner caller.cpp entities.cpp host.cpp lines.cpp main.cpp model.cpp
               values.cpp)
target_link_libraries(conformance_runner PRIVATE shardbus::shardbus shardbus_flags
                      nlohmann_json::nlohmann_json PkgConfig::libsodium)
shardbus_compile_as_test(conformance_runner)
