# Sourced by tests/run and bin/quickstart: what each needs on the machine, and how to build.

# Group, Debian package, and how to find the same thing on a machine without dpkg.
shardbus_packages='
product g++                 program:c++
product cmake               program:cmake
product ninja-build         program:ninja
product ccache              optional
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
product python3             python:sys
product python3-zmq         python:zmq
product python3-msgpack     python:msgpack
tests   git                 program:git
tests   libgtest-dev        header:gtest/gtest.h
tests   libgmock-dev        header:gmock/gmock.h
tests   libbenchmark-dev    header:benchmark/benchmark.h
tests   librapidcheck-dev   header:rapidcheck.h
tests   libsodium-dev       header:sodium.h
tests   libasio-dev         header:asio.hpp
tests   python3-pytest      python:pytest
tests   python3-pip         python:pip
observe python3-prometheus-client python:prometheus_client
observe python3-venv        python:ensurepip
observe ca-certificates     optional
observe openssl             program:openssl
gateway curl                program:curl
manual  curl                program:curl
gateway openssl             program:openssl
console chromium            program:chromium
console chromium-driver     program:chromedriver
console python3-selenium    python:selenium
monitoring prometheus       program:prometheus
monitoring python3-yaml     python:yaml
monitoring python3-prometheus-client python:prometheus_client
bindings python3-venv       python:ensurepip
bindings ca-certificates    optional
packaging dpkg-dev          program:dpkg-shlibdeps
packaging file              program:file
portable binutils           program:objdump
portable patchelf           program:patchelf
portable python3            python:sys
portable-python python3-venv python:ensurepip
portable-python ca-certificates optional
portable-npm nodejs         command:node
portable-npm npm            command:npm
portable-npm ca-certificates optional
install patchelf            program:patchelf
install dpkg-dev            program:dpkg-shlibdeps
install file                program:file
install man-db              program:man
install bash-completion     optional
install shellcheck          program:shellcheck
install python3-yaml        python:yaml
conformance python3-yaml    python:yaml
conformance python3-venv    python:ensurepip
conformance ca-certificates optional
conformance nodejs          command:node
conformance npm             command:npm
conformance golang-go       command:go
conformance openjdk-17-jdk-headless command:javac
conformance maven           command:mvn
postgres pgbouncer          program:pgbouncer
postgres postgresql         program:initdb
restarts nginx-light        program:nginx
restarts haproxy            program:haproxy
chaos   iproute2            program:ip
chaos   nftables            program:nft
tidy    clang-format        program:clang-format
tidy    clang-tidy          program:clang-tidy
tidy    nodejs              command:node
tidy    npm                 command:npm
tidy    python3-venv        python:ensurepip
tidy    ca-certificates     optional
full    clang               program:clang++
full    golang-go           program:go
full    nodejs              command:node
full    npm                 command:npm
full    openjdk-17-jdk-headless command:javac
full    maven               command:mvn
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
full    g++-aarch64-linux-gnu program:aarch64-linux-gnu-g++
full    qemu-user           program:qemu-aarch64
full    iproute2            program:ip
full    python3-venv        python:ensurepip
full    ca-certificates     optional
full    libclang-rt-dev     optional
'

shardbus_has_dpkg() { command -v dpkg-query >/dev/null; }

# Debian's Python packages belong to the system's interpreter, whichever comes first in PATH.
shardbus_python=/usr/bin/python3
if ! shardbus_has_dpkg && ! "$shardbus_python" -c 'import zmq, msgpack' 2>/dev/null; then
  shardbus_python=$(command -v python3) || shardbus_python=python3
fi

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
  # Often installed from elsewhere, and Debian's package would conflict with that.
  if [[ $2 == command:* ]]; then
    command -v "${2#*:}"
    return
  fi
  if shardbus_has_dpkg; then
    [[ $(dpkg-query -W -f '${db:Status-Status}' "$1") == installed* ]]
    return
  fi
  case $2 in
    program:c++) command -v "${CXX:-c++}" ;;
    program:initdb) command -v initdb || compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
    program:nginx | program:haproxy) PATH=$PATH:/usr/sbin command -v "${2#*:}" ;;
    program:*) command -v "${2#*:}" ;;
    header:*) shardbus_has_header "${2#*:}" ;;
    python:*) "$shardbus_python" -c "import ${2#*:}" ;;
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

# shardbus_install_packages <group> ...
#
# Installs what is missing. Asks the package servers nothing when everything is there, so that a
# machine without network can still build and test.
shardbus_install_packages() {
  local group package probe missing=() list=''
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
