# Properties against naive oracles, with random input (rapidcheck). A failure prints the seed;
# RC_PARAMS="seed=..." replays it. A folder with a CMakeLists.txt is added by itself.

file(GLOB folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/core/*/CMakeLists.txt)
foreach(file IN LISTS folders)
  cmake_path(GET file PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()
