# For the parts 'uses' and 'scaling' of scripts/bench: sends weights by weights.py. Sourced after lib.sh.
# shellcheck shell=bash
: "${here:?}" "${torch?}" # from the part, and from scripts/bench
# shellcheck source=scripts/test.d/frameworks.sh
. "$here/test.d/frameworks.sh"

# Sets $torch to a prefix with PyTorch, or leaves it at none.
find_torch() {
  [ -z "$torch" ] || return 0
  install_frameworks
  torch=${frameworks:?}
}

# send_weights publish|gloo MIB HOST=DIRECTORY... -- RESULT...: the first host sends. 'on HOST COMMAND...' runs a command there.
send_weights() {
  local way=$1 mib=$2 python=/usr/bin/python3 places=() rank pid pids=() from results result
  [ "$way" != gloo ] || python=$torch/bin/python3
  shift 2
  while [ "$1" != -- ]; do places+=("$1") && shift; done
  shift
  # The hosts' user cannot write to the directory of the figures.
  results=$(mktemp -d /dev/shm/regionfs-bench.XXXXXX)
  chmod 777 "$results"
  from=$(on "${places[0]%%=*}" ip -4 -brief address show eth0 | awk '{ sub("/.*", "", $3); print $3 }')
  for rank in "${!places[@]}"; do
    # shellcheck disable=SC2046 # several results
    on "${places[rank]%%=*}" "$python" -B "$here/bench.d/weights.py" "$way" "$rank" $((${#places[@]} - 1)) "$mib" "$from" \
      "${places[rank]#*=}" $(seq -f "$results/%g" $#) &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
  for result in $(seq $#); do mv "$results/$result" "${!result}"; done
  rmdir "$results"
}
