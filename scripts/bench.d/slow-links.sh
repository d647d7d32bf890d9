# For parts of scripts/bench: a user's hosts with slow links, and an S3 server on their switch. Sourced after lib.sh.
# shellcheck shell=bash
: "${here:?}" "${out:?}" "${disk:?}" "${regionfs:?}" "${s3_server:?}"
# shellcheck source=scripts/bench.d/s3.sh
. "$here/bench.d/s3.sh"
: "${work:?}" # from s3.sh

mount=()

# start_slow_hosts COUNT MIB MBIT: each lends so much memory, and has such a link. The bucket is 'runs'.
start_slow_hosts() {
  local store each
  trap end_hosts_and_store EXIT
  chmod 755 "$disk"
  "$here/cluster" up "$1" --user --memory "${2}M"
  store=$("$here/cluster" address switch):9000
  export AWS_ENDPOINT_URL=http://$store
  # shellcheck disable=SC2034 # the parts use it
  rclone=(rclone -q --config /dev/null --s3-provider Minio --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL")
  mkdir -p "$work/store/runs"
  "$here/cluster" exec switch --root -- "$s3_server" server --address "$store" --certs-dir "$work/certs" "$work/store" &>>"$work/log" &
  servers+=($!)
  await_s3_server "$work/log"
  for each in $(seq "$1"); do
    mount[each]=$("$here/cluster" mount-dir "$each")
    "$here/cluster" slow "$each" "$3"
  done
}

assisting() { [ "$(grep -c ^Assisting "$work/log")" = "$1" ]; }

# start_copiers LAST DIRECTORY: on the hosts from 2 to the last.
start_copiers() {
  local each
  for each in $(seq 2 "$1"); do serve "$each" "$regionfs" persist --assist "${mount[each]}/$2" "s3://runs/$2"; done
  wait_for 120 assisting "$(($1 - 1))" || fail "the copiers do not start: $(cat "$work/log")"
}

# measure NAME COMMAND...
measure() {
  local start=${EPOCHREALTIME/[.,]/}
  "${@:2}" >/dev/null
  echo "{\"us\": $((${EPOCHREALTIME/[.,]/} - start))}" >"$out/$1"
}

# on_hosts COUNT FUNCTION: calls it with the number of each host, all at once.
on_hosts() {
  local each pids=()
  for each in $(seq "$1"); do
    "$2" "$each" &
    pids+=($!)
  done
  for each in "${pids[@]}"; do wait "$each"; done
}
