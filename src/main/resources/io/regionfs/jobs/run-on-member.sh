# Runs a command of RegionFS with the program of the node on this host: see AgentScript, which sets the variables and the
# arguments. The exit code 254 says that no node of the cluster runs here.
# shellcheck shell=sh disable=SC2154,SC3067 # dash, bash and busybox have -O
cd / || exit 254
if [ -z "$job" ]; then
  [ ! -L "$work" ] && [ -O "$work" ] && pid=$(cat -- "$work/node/lock" 2>/dev/null) && [ -O "/proc/$pid" ] || exit 254
else # the node is the process of this Slurm job whose command is 'mount'
  pid=
  for process in /proc/[0-9]*; do
    { [ -O "$process" ] && grep -qa -e -Dregionfs.launcher= "$process/cmdline"; } 2>/dev/null || continue
    mount=$(tr '\0' '\n' <"$process/cmdline" | sed -n '/^mount$/,$p' | grep -a -m 1 '^/')
    [ -n "$mount" ] || continue
    tr '\0' '\n' <"$process/environ" | grep -qax "SLURM_JOB_ID=$job" || continue
    case ${wanted:-$mount}/ in "$mount"/*) pid=${process#/proc/} && break ;; esac
  done
  [ -n "$pid" ] || exit 254
  [ -n "$wanted" ] || set -- "$@" "$mount"
fi
launcher=$(tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n 's/^-Dregionfs\.launcher=//p')
[ -x "$launcher" ] || exit 254
unset REGIONFS_SECRET_FILE REGIONFS_ENCRYPT TMOUT
export REGIONFS_DRAIN_FILES_ONLY=1 # the caller moves the metadata replica: this host may have no ssh to the others
[ -z "$columns" ] || export COLUMNS="$columns"
export REGIONFS_CALLED="$called"
if [ -z "$lifeline" ]; then
  trap : INT QUIT # if this shell died of them, the caller would try the next host
  "$launcher" "$@"
  exit
fi
exec 3<&0
"$launcher" "$@" </dev/null 3<&- &
command=$!
{ read -r _ <&3 || kill "$command"; } >/dev/null 2>&1 &
watcher=$!
wait "$command"
status=$?
kill "$watcher" 2>/dev/null
exit "$status"
