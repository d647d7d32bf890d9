# shellcheck shell=sh
# Stands for a mount in the foreground: see Waiter. Passes signals on to its present node, and ends with the last one.
# The arguments after the first are the command that starts the first node.
note=$1
shift
unset REGIONFS_WAITER
first=0 node=0 holder=0 told=0 stopped='' failed='' status=''
trap 'stopped=yes' HUP INT TERM
if [ $# -gt 0 ]; then
  "$@" &
  first=$! node=$!
fi

runs() {
  { read -r _ _ state _ <"/proc/$1/stat"; } 2>/dev/null && [ "$state" != Z ]
}

# The note may be that of another mount on the same directory.
read_note() {
  if { read -r its_holder its_node its_waiter <"$note"; } 2>/dev/null && [ "$its_waiter" = $$ ]; then
    holder=$its_holder node=$its_node
    [ "$holder" != 0 ] || failed=yes
  fi
}

lives() {
  read_note
  runs "$node" || runs "$holder"
}

# The second look sees a node that has taken over during the first.
while lives || lives; do
  if [ -n "$stopped" ] && [ "$told" != "$node" ]; then
    told=$node
    kill "$node" "${holder#0}" 2>/dev/null
  fi
  if [ -n "$stopped" ]; then
    sleep 0.1
  elif [ "$node" = "$first" ] && runs "$first"; then
    wait "$first"
    status=$?
    [ -z "$stopped" ] || status='' # the signal has ended the wait
  else
    sleep 1 &
    wait $!
  fi
done
[ -z "$failed" ] || exit 1
[ "$node" = "$first" ] || exit 0
[ -z "$status" ] || exit "$status"
wait "$first"
