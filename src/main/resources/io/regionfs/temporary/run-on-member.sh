# Runs a command of RegionFS with the program of the node on this host: see RemoteCluster, which sets the variables and the
# arguments. The exit code 254 says that no node of the cluster runs here.
# shellcheck shell=sh disable=SC2154,SC3067 # dash, bash and busybox have -O
cd / || exit 254
[ ! -L "$work" ] && [ -O "$work" ] && pid=$(cat -- "$work/node/lock" 2>/dev/null) && [ -O "/proc/$pid" ] || exit 254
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
