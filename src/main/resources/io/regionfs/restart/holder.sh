# shellcheck shell=sh
# Waits beside a node: see Watchdog. stdin is a pipe from the node. If there are records, stdout is the
# connection to the kernel. The arguments after these are the command that starts another node.
abort=$1 note=${2-} log=${3-} records=${4-} waiter=${5-} successor=${6-0} attempts=${7-} patience=${8-}
[ $# -lt 8 ] || shift 8
unset REGIONFS_HOLDER
exec 3>&1 >/dev/null
{ command exec 4>"$abort"; } 2>/dev/null

write_note() {
  printf '%s %s %s\n%s' "$1" "$2" "$waiter" "${3-}" >"$note.$$" && mv -f "$note.$$" "$note"
}

# A node that takes over starts a holder of its own, which writes the note.
is_current() {
  { read -r holder _ <"$note"; } 2>/dev/null && [ "$holder" = $$ ]
}

runs() {
  { read -r _ _ state _ <"/proc/$1/stat"; } 2>/dev/null && [ "$state" != Z ]
}

read_clock() {
  read -r now _ </proc/uptime
  now=${now%.*}
}

end_connection() {
  if [ -n "$note" ]; then
    write_note 0 "$node" "$1"
    line="$(date -Iseconds) ERROR The mount has ended, because $1"
    if [ -n "$log" ]; then printf '%s\n' "$line" >>"$log"; else printf '%s\n' "$line" >&2; fi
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

# The signal comes again for each thread of the node that ends, and would make 'read' fail.
node_has_ended() {
  trap '' VTALRM
  [ -z "$note" ] || is_current || exit 0
  [ -e "$records" ] || end_connection "its process has ended unexpectedly"
  stopped='' node=$successor
  trap 'stopped=yes' TERM
  read_clock
  deadline=$((now + patience))
  while is_current; do
    read_clock
    [ -z "$stopped" ] || give_up "it was stopped during a restart"
    [ "$now" -le "$deadline" ] || give_up "no process has taken it over within $patience s"
    if ! runs "$node" && is_current; then
      [ -e "$records" ] && [ "$attempts" -gt 0 ] || give_up "no process can take it over"
      attempts=$((attempts - 1))
      (trap - HUP INT QUIT TERM VTALRM && exec "$@") <&3 3>&- 4>&- &
      node=$!
      write_note $$ "$node"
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
[ -z "$note" ] || write_note $$ "$node"
read -r _
node_has_ended "$@"
