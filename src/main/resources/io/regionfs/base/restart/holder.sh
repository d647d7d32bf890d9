# shellcheck shell=sh
# Waits beside a node: see Watchdog. stdin is a pipe from the node. If there are records, stdout is the
# connection to the kernel. The arguments after these are the command that starts another node.
abort=$1 note=${2-} log=${3-} records=${4-} waiter=${5-} successor=${6-0} attempts=${7-} patience=${8-}
[ $# -lt 8 ] || shift 8
unset REGIONFS_HOLDER
exec 3>&1 >/dev/null
{ command exec 4>"$abort"; } 2>/dev/null

# Overwrites the first line of this holder's own file. So a late write cannot replace the note of the next holder.
name_node() {
  printf '%-24s\n' "$$ $node $waiter" 1<>/proc/self/fd/5
}

# A node that takes over starts a holder of its own, and makes that holder's file the note.
is_current() {
  { read -r holder _ <"$note"; } 2>/dev/null && [ "$holder" = $$ ]
}

runs() {
  { read -r _ _ state _ <"/proc/$1/stat"; } 2>/dev/null && [ "$state" != Z ]
}

# A thread runs, waits for a processor or a disk, or is stopped.
is_slow() {
  grep -qs ') [RDTt] ' "/proc/$1/task/"*/stat
}

report() {
  line="$(date -Iseconds) $1"
  if [ -n "$log" ]; then printf '%s\n' "$line" >>"$log"; else printf '%s\n' "$line" >&2; fi
}

end_connection() {
  if [ -n "$note" ]; then
    printf '0 %s %s\n%s' "$node" "$waiter" "$1" >"$note.$$" && mv -f "$note.$$" "$note"
    report "ERROR The mount has ended, because $1"
  fi
  { echo 1 >&4; } 2>/dev/null
  exit 1
}

give_up() {
  reason=$(sed -n '2,$h; $g; $p' "$note")
  ! runs "$node" || kill -KILL "$node"
  rm -f "$records"
  end_connection "$1${reason:+: $reason}"
}

# Called about once a second. The clock would also count the time in which the whole job is suspended.
count_second() {
  is_slow "$node" || idle=$((idle + 1))
  [ "$idle" -le "$patience" ] || ! is_current || give_up "no process has taken it over within $patience s"
  [ $((ticks / 10 % patience)) != 0 ] ||
    report "WARN Process $node has not taken over the mount yet. Programs wait for it, or until 'regionfs umount'"
}

# The signal comes again for each thread of the node that ends, and would make 'read' fail.
node_has_ended() {
  trap '' VTALRM
  [ -z "$note" ] || is_current || { rm -f "$note.$$"; exit 0; }
  [ -e "$records" ] || end_connection "its process has ended unexpectedly"
  stopped='' node=$successor ticks=0 idle=0
  trap 'stopped=yes' TERM
  while is_current; do
    [ -z "$stopped" ] || give_up "it was stopped during a restart"
    ticks=$((ticks + 1))
    [ $((ticks % 10)) != 0 ] || count_second
    if ! runs "$node" && is_current; then
      [ -e "$records" ] && [ "$attempts" -gt 0 ] || give_up "no process can take it over"
      attempts=$((attempts - 1))
      (trap - HUP INT QUIT TERM VTALRM && exec "$@") <&3 3>&- 4>&- 5<&- &
      node=$!
      name_node
    fi
    sleep 0.1
  done
  exit 0
}

node=$PPID
[ "$successor" = 0 ] || node=$successor
# Batch systems send SIGUSR1 to all processes of a job, so the end of the node has a signal that nobody else uses.
trap '' HUP INT QUIT TERM
trap 'node_has_ended "$@"' VTALRM
[ -z "$note" ] || { exec 5>"$note.$$" && name_node; }
read -r _
node_has_ended "$@"
