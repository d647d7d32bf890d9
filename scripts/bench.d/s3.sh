# For parts of scripts/bench: two hosts that reach an S3 server over HTTPS with 30 ms of delay. Sourced after lib.sh.
# shellcheck shell=bash
: "${here:?}" "${size:?}" "${s3_server:?}"
use_own_s3_server

work=$(mktemp -d /dev/shm/regionfs-bench.XXXXXX) servers=()
host() { "$here/cluster" exec "$1" -- "${@:2}"; }
serve() {
  "$here/cluster" exec "$1" -- "${@:2}" &>>"$work/log" &
  servers+=($!)
}

export AWS_ENDPOINT_URL=https://127.0.0.1:9443
far_endpoint=https://127.0.0.1:9444 # with 200 ms
ca=$work/certs/public.crt
# shellcheck disable=SC2034 # the parts use it
rclone=(rclone -q --config /dev/null --ca-cert "$ca" --s3-provider Minio --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL")

start_hosts_and_store() {
  local store each
  mkdir "$work"/{certs,store}
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=benchmark -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$work/certs/private.key" -out "$ca" 2>/dev/null
  "$here/cluster" up 2 --secret --memory "$((size * 3 / 2 + 64))M"
  store=$("$here/cluster" address meta)
  serve meta "$s3_server" server --address "$store:9000" --certs-dir "$work/certs" "$work/store"
  for each in 1 2; do
    serve "$each" python3 "$here/bench.d/bucket.py" delay "${AWS_ENDPOINT_URL##*:}" "$store" 9000 30
    serve "$each" python3 "$here/bench.d/bucket.py" delay "${far_endpoint##*:}" "$store" 9000 200
  done
  await_s3_server "$work/log"
}

end_hosts_and_store() {
  kill "${servers[@]}" 2>/dev/null || true
  "$here/cluster" down >/dev/null 2>&1 || true
  rm -rf --one-file-system -- "$work"
}
