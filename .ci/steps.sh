# shellcheck shell=bash
# The steps of .ci/run and .ci/full. A failed step does not stop the others, and none is tried a second time.
# shellcheck source=scripts/lib.sh
. "$(dirname -- "${BASH_SOURCE[0]}")/../scripts/lib.sh"
cd "$top" || exit
exec </dev/null

# Many JVMs share the machine, however large it is. The rounds on the package also have C2.
export REGIONFS_COMPILER=c1

# A ready kernel for the guests, beside the checkout, saves building one.
if [ -e ../shared/rdma-vm-cache/uml-6.12/complete ]; then
  REGIONFS_RDMA_VM_CACHE=$(cd ../shared/rdma-vm-cache && pwd)
  export REGIONFS_RDMA_VM_CACHE
fi

logs=$top/target/ci/${0##*/}
names=() started=()
declare -A commands=() deadlines=() running=()

# define NAME MINUTES COMMAND: the minutes are a deadline for a step that hangs.
define() {
  names+=("$1")
  deadlines[$1]=$2 commands[$1]=$3
}

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Runs in a background shell, and leaves the exit code and the seconds in NAME.result.
execute() {
  local name=$1 begin=$SECONDS status=0 process
  : >"$logs/$name.log"
  # Into a file, because a process that the step has left behind would keep a pipe open. Background jobs ignore these signals.
  env --default-signal=INT,QUIT timeout --kill-after 60 "${deadlines[$name]}m" bash -c "${commands[$name]}" >>"$logs/$name.log" 2>&1 &
  process=$!
  trap 'trap "" INT TERM HUP; kill -TERM "$process"; wait; exit' INT TERM HUP
  tail -n +1 -s 0.2 -f --pid="$process" "$logs/$name.log" &
  wait "$process" || status=$?
  wait
  echo "$status $((SECONDS - begin))" >"$logs/$name.result"
  say "$(verdict "$name")"
}

# start NAME...: begins the steps side by side.
start() {
  local name
  for name; do
    say "$name, at $(clock "$SECONDS"): ${commands[$name]}"
    rm -f -- "$logs/$name.result"
    execute "$name" &
    running[$name]=$!
    started+=("$name")
  done
}

await() {
  local name
  for name; do
    wait "${running[$name]}" || true
    unset "running[$name]"
  done
}

# run NAME...: one step after the other.
run() {
  local name
  for name; do
    start "$name"
    await "$name"
  done
}

# Prints a step's time and outcome, and fails unless it has passed.
verdict() {
  local status=unknown seconds=0 outcome
  [ ! -e "$logs/$1.result" ] || read -r status seconds <"$logs/$1.result"
  case $status in
    0) outcome=passed ;;
    124) outcome='FAILED: timed out' ;;
    *) outcome="FAILED: exit code $status" ;;
  esac
  printf '%-16s %6s  %s\n' "$1" "$(clock "$seconds")" "$outcome"
  [ "$status" = 0 ]
}

report() {
  local name failed=()
  for name in "${started[@]}"; do
    ! verdict "$name" >/dev/null || continue
    failed+=("$name")
    say "the end of $logs/$name.log:"
    tail -n 40 "$logs/$name.log" | cut -c 1-500 >&2
  done
  for name in "${started[@]}"; do say "$(verdict "$name")"; done
  [ "${#failed[@]}" = 0 ] || fail "FAILED after $(clock "$SECONDS"). To repeat the failed steps: $0 ${failed[*]}"
  say "all steps have passed in $(clock "$SECONDS")"
}

interrupt() {
  trap '' INT TERM HUP
  kill -TERM "${running[@]}" 2>/dev/null || true
  wait
  fail interrupted
}

usage() {
  local name
  printf 'usage: %s [STEP...]\n\nRuns these steps, or only the named ones. Needs root. The logs are in %s.\n\n' "$0" "${logs#"$top"/}"
  for name in "${names[@]}"; do printf '  %-16s %s\n' "$name" "${commands[$name]}"; done
}

# main [STEP...]: without a name, calls the script's function all_steps.
main() {
  local name
  for name; do
    case $name in -h | --help) usage && exit 0 ;; esac
    [ -n "$name" ] && [ -n "${commands[$name]:-}" ] || usage_error "there is no step '$name'"
  done
  mkdir -p "$logs"
  trap interrupt INT TERM HUP
  if [ $# = 0 ]; then all_steps; else run "$@"; fi
  await "${!running[@]}"
  report
}
