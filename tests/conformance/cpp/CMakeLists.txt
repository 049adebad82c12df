# libsodium provides SHA-256 and hex. Debian's libzmq3-dev depends on it.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)

add_executable(conformance_runner caller.cpp entities.cpp host.cpp lines.cpp main.cpp)
target_link_libraries(conformance_runner PRIVATE shardbus::shardbus shardbus_flags
                      nlohmann_json::nlohmann_json PkgConfig::libsodium)
# Without optimisation GCC misreads msgpack::zone's own operator new.
target_compile_options(conformance_runner PRIVATE -O0 -Wno-mismatched-new-delete)
shardbus_unity(conformance_runner)
