# Finds this build of RegionFS on a host, or receives it, and becomes the agent. 'sh' reads this text from its stdin, which
# afterwards carries the agent's calls. So all work is in 'main', which is called by the last line.
# AgentScript puts the variables in front, and 'receive_program' and 'receive_machine_code', which call 'receive' for each file.
# shellcheck shell=sh disable=SC2154

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

has_size() { [ -f "$1" ] && [ "$(wc -c <"$1")" -eq "$2" ]; }

is_this_build() {
  [ -x "$1" ] && top=$(readlink -f -- "$1") || return 1
  has_size "${top%/*/*}/lib/$jar" "$jar_bytes" || has_size "${top%/*/*}/target/$jar" "$jar_bytes"
}

# shellcheck disable=SC3067 # dash, bash and busybox have -O
is_ours() { [ ! -L "$work" ] && [ -d "$work" ] && [ -O "$work" ]; }

# The path of the caller's program may be in a place such as /tmp, where another user of this host can have put anything.
is_trusted() { case $(stat -c %u -- "$1") in 0 | "$(id -u)") ;; *) return 1 ;; esac; }

# receive NUMBER BYTES PATH. Each file is asked for by itself, because 'head' may read more than it prints.
receive() {
  [ -d "$new/${3%/*}" ] || mkdir -p -- "$new/${3%/*}"
  printf 'regionfs-agent {"wantsFile":%s}\n' "$1"
  if ! head -c "$2" >"$new/$3" || ! has_size "$new/$3" "$2"; then
    fail "cannot copy the program to $work: make room there, or give --state-dir"
  fi
}

bring() {
  command -v bash >/dev/null || fail "bash is missing: apt-get install bash"
  mkdir -p -- "$base" && { mkdir -m 700 -- "$work" 2>/dev/null || :; }
  is_ours || fail "cannot make a directory $work of this user's own: give --state-dir"
  new=$program.$$
  trap 'rm -rf -- "$new"; rmdir -- "$work" 2>/dev/null' EXIT
  trap 'exit 1' HUP PIPE TERM
  receive_program
  [ "$(uname -m)" != "$machine" ] || receive_machine_code
  touch -d "@$jar_time" -- "$new/lib/$jar" # the AOT cache is bound to it
  chmod -R 700 -- "$new"
  [ -x "$new/scripts/regionfs" ] || fail "programs cannot run from $base (noexec): install RegionFS, or give --state-dir"
  # The runtime may need a newer C library than this host has. The launcher then looks for the host's Java.
  "$new/lib/runtime/bin/java" -XX:-UsePerfData -version >/dev/null 2>&1 </dev/null ||
    rm -rf -- "$new/lib/runtime" "$new"/lib/*.aot*
  "$new/scripts/regionfs" --version >/dev/null </dev/null || exit 1 # it says what Java it needs
  mv -T -- "$new" "$program" || exit 1
  trap - EXIT HUP PIPE TERM
}

# Slurm may send the warning before a job's time limit to every process of every step. The agent's children inherit what is
# ignored here; for SIGTERM see Agent. The JVM needs a signal for itself, which is SIGUSR2 by default.
become_agent() {
  if [ -n "$job" ]; then
    trap '' HUP INT QUIT USR1 USR2 ALRM XCPU
    export _JAVA_SR_SIGNUM=60
  fi
  exec "$1" agent "$work"
}

main() {
  cd / || exit 1
  unset REGIONFS_SECRET_FILE REGIONFS_ENCRYPT
  unset XDG_RUNTIME_DIR # it goes away with the last login, and the node stays
  program=$work/program-$jar_bytes
  export ROCKSDB_SHAREDLIB_DIR="$work" # a replica that has to unpack that library would leave it in /tmp
  if is_this_build "$launcher" && is_trusted "$top"; then become_agent "$top"; fi
  if is_this_build "$(command -v regionfs)"; then become_agent "$top"; fi
  { is_ours && is_this_build "$program/scripts/regionfs"; } || bring
  become_agent "$program/scripts/regionfs"
}

main
