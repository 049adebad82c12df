# Sourced by tests/run and bin/quickstart: what each needs on the machine, and how to build.

# Group, program, and the toolchain that has it. Debian's are too old, so they are not installed.
# The build files check the versions.
shardbus_toolchains='
product      c++   GCC 16
product      cmake CMake 4.4
portable-npm npm   Node.js 26
conformance  npm   Node.js 26
conformance  go    Go 1.27
conformance  javac Java 25
conformance  mvn   Maven 3.10
'

# Group, Debian package, and how to find the same thing on a machine without dpkg.
shardbus_packages='
product ninja-build         program:ninja
product ccache              optional
product ca-certificates     optional
product pkg-config          program:pkg-config
product libzmq3-dev         header:zmq.h
product cppzmq-dev          header:zmq.hpp
product libmsgpack-cxx-dev  header:msgpack.hpp
product robin-map-dev       header:tsl/robin_set.h
product libsqlite3-dev      header:sqlite3.h
product libpq-dev           program:pg_config
product zlib1g-dev          header:zlib.h
product libcli11-dev        header:CLI/CLI.hpp
product libtomlplusplus-dev header:toml++/toml.h
product nlohmann-json3-dev  header:nlohmann/json.hpp
product libmicrohttpd-dev   header:microhttpd.h
product libgnutls28-dev     header:gnutls/gnutls.h
product libcurl4-openssl-dev header:curl/curl.h
product prometheus-cpp-dev  header:prometheus/text_serializer.h
product libprotozero-dev    header:protozero/pbf_writer.hpp
tests   git                 program:git
tests   libgtest-dev        header:gtest/gtest.h
tests   libgmock-dev        header:gmock/gmock.h
tests   libbenchmark-dev    header:benchmark/benchmark.h
tests   librapidcheck-dev   header:rapidcheck.h
tests   libsodium-dev       header:sodium.h
tests   libasio-dev         header:asio.hpp
observe openssl             program:openssl
gateway curl                program:curl
manual  curl                program:curl
gateway openssl             program:openssl
console chromium            program:chromium
console chromium-driver     program:chromedriver
monitoring prometheus       program:prometheus
packaging dpkg-dev          program:dpkg-shlibdeps
packaging file              program:file
packaging patchelf          program:patchelf
portable ca-certificates    optional
portable binutils           program:objdump
portable patchelf           program:patchelf
install patchelf            program:patchelf
install dpkg-dev            program:dpkg-shlibdeps
install file                program:file
install man-db              program:man
install bash-completion     optional
install shellcheck          program:shellcheck
postgres pgbouncer          program:pgbouncer
postgres postgresql         program:initdb
restarts nginx-light        program:nginx
restarts haproxy            program:haproxy
chaos   iproute2            program:ip
chaos   nftables            program:nft
tidy    clang-format        program:clang-format
tidy    clang-tidy-22       program:clang-tidy-22
full    clang-22            program:clang++-22
full    zsh                 program:zsh
full    fish                program:fish
full    spin                program:spin
full    abigail-tools       program:abidiff
full    valgrind            program:valgrind
full    strace              program:strace
full    iproute2            program:ss
full    libcpp-httplib-dev  header:httplib.h
full    doxygen             program:doxygen
full    curl                program:curl
full    debootstrap         program:debootstrap
full    systemd-container   program:systemd-nspawn
full    binutils-aarch64-linux-gnu program:aarch64-linux-gnu-ld
full    qemu-user           program:qemu-aarch64
full    iproute2            program:ip
full    libclang-rt-22-dev  optional
'

shardbus_has_dpkg() { command -v dpkg-query >/dev/null; }

shardbus_say() { printf '== %s\n' "$*"; }

shardbus_fail() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

shardbus_has_header() {
  local prefix prefixes
  IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH:-}"
  for prefix in "${prefixes[@]}"; do
    [[ ! -e $prefix/include/$1 ]] || return 0
  done
  printf '#if !__has_include(<%s>)\n#error\n#endif\n' "$1" | "${CXX:-c++}" -E -x c++ -
}

# shardbus_is_present <package> <probe>
shardbus_is_present() {
  if shardbus_has_dpkg; then
    [[ $(dpkg-query -W -f '${db:Status-Status}' "$1") == installed* ]]
    return
  fi
  case $2 in
    program:initdb) command -v initdb || compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
    program:nginx | program:haproxy) PATH=$PATH:/usr/sbin command -v "${2#*:}" ;;
    program:*) command -v "${2#*:}" ;;
    header:*) shardbus_has_header "${2#*:}" ;;
  esac
} &>/dev/null

shardbus_as_root() {
  if [[ $(id -u) -eq 0 ]]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    shardbus_fail "cannot install packages: run as root or install sudo; needed: $*"
  fi
}

# shardbus_require_toolchains <group> ...
shardbus_require_toolchains() {
  local group program name list=''
  while read -r group program name; do
    [[ -n $group && " $* " == *" $group "* && $list != *"$name"* ]] || continue
    [[ $program != c++ ]] || program=${CXX:-c++}
    command -v "$program" >/dev/null || list+=$'\n'"  $name ($program is not in PATH)"
  done <<<"$shardbus_toolchains"
  [[ -z $list ]] || shardbus_fail "install these or later versions, then run again:$list"
}

# shardbus_prepare_python <source folder> [requirements file ...]
#
# Keeps a virtual environment with these packages in build/python, and sets shardbus_python to its
# interpreter. Asks PyPI nothing if the files are as they were last time.
shardbus_prepare_python() {
  local folder=$1/build/python version base file stamp
  version=$(<"$1/.python-version")
  local is_recent="import sys; sys.exit(sys.version_info < (${version/./, }))"
  shardbus_python=$folder/bin/python
  if [[ ! -e $folder/bin/pip ]] || ! "$shardbus_python" -c "$is_recent" 2>/dev/null; then
    base=$(command -v "python$version" || command -v python3) && "$base" -c "$is_recent" ||
      shardbus_fail "install Python $version or later, then run again"
    "$base" -m venv --clear "$folder" || shardbus_fail "$base cannot create $folder"
  fi
  for file in "${@:2}"; do
    stamp=$folder/installed-${file//\//-}
    cmp -s "$1/$file" "$stamp" && continue
    shardbus_say "installing the Python packages of $file"
    "$shardbus_python" -m pip install -q -r "$1/$file" || shardbus_fail "pip install failed"
    cp "$1/$file" "$stamp"
  done
}

# shardbus_install_packages <group> ...
#
# Installs what is missing. Asks the package servers nothing when everything is there, so that a
# machine without network can still build and test.
shardbus_install_packages() {
  local group package probe missing=() list=''
  shardbus_require_toolchains "$@"
  while read -r group package probe; do
    [[ -n $group && " $* " == *" $group "* ]] || continue
    [[ " ${missing[*]} " != *" $package "* ]] || continue
    shardbus_is_present "$package" "$probe" && continue
    missing+=("$package")
    list+=$'\n'"  ${probe/:/ } (Debian package: $package)"
  done <<<"$shardbus_packages"
  [[ ${#missing[@]} -gt 0 ]] || return 0
  shardbus_has_dpkg || shardbus_fail "install these with your package manager, then run again:$list"
  shardbus_say "installing ${missing[*]}"
  shardbus_as_root apt-get -q update || shardbus_fail "apt-get update failed"
  shardbus_as_root env DEBIAN_FRONTEND=noninteractive \
    apt-get -q install -y --no-install-recommends "${missing[@]}" ||
    shardbus_fail "apt-get install failed"
}

# shardbus_configure <source folder> <preset> [cmake arguments ...]
shardbus_configure() {
  (cd "$1" && cmake --preset "${@:2}" >/dev/null) || shardbus_fail "cmake --preset ${*:2} failed"
}

# shardbus_build <source folder> <preset> <target> ...
shardbus_build() {
  shardbus_say "building in build/$2"
  cmake --build "$1/build/$2" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" \
    --target "${@:3}" || shardbus_fail "the build of preset $2 failed"
}
