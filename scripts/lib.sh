# What the scripts share. Sourced, never run.
# shellcheck shell=bash

top=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck disable=SC2034 # used by those that source this
s3_server=${XDG_CACHE_HOME:-${HOME:-}/.cache}/regionfs/s3/bin/minio
# shellcheck disable=SC2034
regionfs=$top/scripts/regionfs

# Where setup.d/maven puts Maven, on a machine whose own is too old.
own_maven=${XDG_CACHE_HOME:-${HOME:-}/.cache}/regionfs/maven
PATH=$own_maven/bin:$PATH

# The same sorting, messages and file names whatever the caller's locale.
export LC_ALL=C.UTF-8
# A build is over before the optimising compiler would pay.
export MAVEN_OPTS=${MAVEN_OPTS:--XX:TieredStopAtLevel=1 -XX:+UseSerialGC}

# Without these options Java warns of native calls and of raw memory.
# shellcheck disable=SC2034
native_access=(--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow)

# Says what is being done, on stderr, so that a command's own output stays clean.
say() { printf '== %s\n' "$*" >&2; }

fail() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
  exit 1
}

# Ends the script with 2 and how to call it.
usage_error() {
  printf '%s: %s (see %s --help)\n' "${0##*/}" "$*" "${0##*/}" >&2
  exit 2
}

# Removes a directory of lent memory with the filesystems that nodes mounted in it for their files.
remove_memory() {
  local mounted
  while read -r mounted; do umount -l -- "$(printf '%b' "$mounted")" || true; done < <(
    awk -v below="$1/" 'index($5, below) == 1 { print $5 }' /proc/self/mountinfo
  )
  rm -rf --one-file-system -- "$1"
}

is_root() { [ "$(id -u)" = 0 ]; }

# Prefixes with which root runs a command as an ordinary user. Without Yama, the second adds a capability that permits nothing.
# The kernel lets no process that lacks it trace the command or its children, or read their descriptors and mappings in /proc.
ordinary_user=nobody
as_user=(setpriv --reuid "$ordinary_user" --regid 65534 --clear-groups)
as_untraced_user=("${as_user[@]}")
if [ ! -r /proc/sys/kernel/yama/ptrace_scope ] || [ "$(</proc/sys/kernel/yama/ptrace_scope)" = 0 ]; then
  as_untraced_user+=(--inh-caps +net_broadcast --ambient-caps +net_broadcast)
fi

# Runs a command until it succeeds, at most so many seconds.
wait_for() {
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 0.05
  done
}

# timed FILE COMMAND...: writes there how many seconds it took.
timed() {
  local file=$1 begin=$EPOCHREALTIME
  shift
  "$@" >/dev/null
  awk -v begin="$begin" -v end="$EPOCHREALTIME" 'BEGIN { print end - begin }' >"$file"
}

# burst_bytes MBIT: for a link that tbf limits. The kernel splits a packet that is larger than the burst. On fast links
# that would use up the processors, so there the burst holds TCP's largest: 64 KiB and the headers of its segments.
burst_bytes() {
  local burst=$((16000 + 200 * $1))
  echo $(($1 >= 100 && burst < 76000 ? 76000 : burst))
}

# warm_memory MIB: before a timed row of scripts/bench.
warm_memory() { python3 -B "$top/scripts/bench.d/free_memory.py" "$1"; }

# Prints a command, then runs it: what the user sees is what happens.
show() {
  printf '$ %s\n' "$*"
  "$@"
}

# Ends the script unless it runs as root, saying what for.
require_root() { is_root || fail "$1: run it as root"; }

# apt_install PACKAGE...: installs Debian packages, by sudo for who is not root. Their services are neither started nor enabled.
apt_install() {
  local sudo=() log
  command -v apt-get >/dev/null || fail "this is no Debian: install what corresponds to $*"
  if ! is_root; then
    command -v sudo >/dev/null || fail "missing; as root: apt-get install $*"
    sudo=(sudo)
  fi
  say "installing $*"
  log=$(mktemp)
  if ! "${sudo[@]}" "$top/scripts/setup.d/install" "$@" </dev/null >"$log" 2>&1; then
    tail -n 20 "$log" >&2
    rm -f "$log"
    fail "apt-get failed: see above"
  fi
  rm -f "$log"
}

# need_packages WHAT:PACKAGE …: installs the Debian package of each command, or file by its absolute path, that is missing.
need_packages() {
  local pair wanted=()
  for pair in "$@"; do
    case $pair in
      /*) compgen -G "${pair%%:*}" >/dev/null || wanted+=("${pair#*:}") ;;
      *) command -v "${pair%%:*}" >/dev/null || wanted+=("${pair#*:}") ;;
    esac
  done
  [ "${#wanted[@]}" -eq 0 ] || apt_install "${wanted[@]}"
}

# is_current FILE: whether it is newer than the sources. Python leaves its caches among the tests' resources.
is_current() {
  [ -e "$1" ] && [ -z "$(find "$top/src" "$top/pom.xml" -newer "$1" ! -name '*.pyc' \( -type f -o ! -path '*/src/test/resources*' \) -print -quit)" ]
}

# With -q alone, a build that fails for a warning does not show the warning.
maven_quietly=(-q -Dorg.slf4j.simpleLogger.log.org.apache.maven.plugin.compiler=warn)

# compile_tests CLASS: compiles the tests unless this class of them, a path without its suffix, is newer than the sources.
# Also writes their class path.
compile_tests() {
  local class=$top/target/test-classes/$1.class path=$top/target/test.classpath log
  ! is_current "$top/target/test-classes/built-package" || return 0
  if is_current "$class" && [ "$path" -nt "$top/pom.xml" ]; then return 0; fi
  say "compiling the tests"
  log=$(mktemp)
  if ! (cd "$top" && mvn -B -ntp "${maven_quietly[@]}" -Dspotless.check.skip=true -Djacoco.skip=true test-compile dependency:build-classpath) \
    </dev/null >"$log" 2>&1; then
    cat "$log" >&2
    rm -f "$log"
    fail "the tests do not compile: see above"
  fi
  rm -f "$log"
  touch "$class" "$path"
}

# The processors this process may use, one a line.
processors() {
  local part
  for part in $(sed -n 's/^Cpus_allowed_list:[[:space:]]*//p' /proc/self/status | tr ',' ' '); do
    seq "${part%-*}" "${part#*-}"
  done
}

has_jdk() {
  local version
  command -v javac >/dev/null || return 1
  version=$(javac -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p')
  [ "${version:-0}" -ge 25 ]
}

has_compiler() { command -v make >/dev/null && command -v cc >/dev/null; }

# DiSNI's native library, for real RDMA devices. Unit tests load it if it is there.
build_libdisni() {
  local log
  if ! has_compiler; then
    say "no C compiler or no make: no libdisni, RDMA devices can't be used"
    return 0
  fi
  log=$(mktemp)
  if ! make -C "$top/native" </dev/null >"$log" 2>&1; then
    cat "$log" >&2
    say "libdisni can't be built: RDMA devices can't be used"
  fi
  rm -f "$log"
}

# Gives $s3_server and its clients the same keys, and hides the caller's own AWS settings from them.
use_own_s3_server() {
  [ -x "$s3_server" ] || fail "no S3 server: see what scripts/setup --tests prints"
  unset "${!AWS_@}"
  export AWS_ACCESS_KEY_ID=regionfs AWS_SECRET_ACCESS_KEY=secret-of-this-run
  export AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null
  export MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_UPDATE=off MINIO_BROWSER=off
}

# await_s3_server LOG
await_s3_server() { wait_for 60 grep -q ^API: "$1" || fail "the S3 server does not start: $(cat "$1")"; }

# use_debian_suite SUITE DIRECTORY [APT-OPTION...]: fetches package lists into the directory, and sets the caller's array 'options',
# with which apt uses them. The machine's lists stay as they are.
use_debian_suite() {
  local own=$2 mirror=${REGIONFS_DEBIAN_MIRROR:-}
  mkdir -p "$own/lists/partial" "$own/cache/archives/partial"
  [ -n "$mirror" ] || mirror=$(apt-get indextargets --no-release-info --format "\$(REPO_URI)" | grep '/debian/$' | sed -n 1p) ||
    mirror=http://deb.debian.org/debian/
  printf 'Types: deb\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: %s\n' "$mirror" "$1" \
    /usr/share/keyrings/debian-archive-keyring.gpg >"$own/one.sources"
  options=(-o "Dir::Etc::SourceList=$own/one.sources" -o Dir::Etc::SourceParts=/dev/null -o Dir::State::status=/dev/null
    -o "Dir::State::Lists=$own/lists" -o "Dir::Cache=$own/cache" -o APT::Sandbox::User=root -o Acquire::Languages=none "${@:3}")
  apt-get -qq "${options[@]}" update
}
