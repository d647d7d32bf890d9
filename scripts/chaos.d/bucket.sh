# The S3 server of scripts/chaos --bucket. Sourced after lib.sh.
# shellcheck shell=bash
: "${top:?}" "${work:?}" "${s3_server:?}"
use_own_s3_server
need_packages curl:curl

# The server is on the switch, which no fault strikes. The programs write without keys, but reading needs them.
# Sets store to its process, bucket to the URL, and on_switch to the words that run a command there.
start_bucket() {
  local server
  on_switch=("$top/scripts/cluster" exec switch --root --)
  server=$("$top/scripts/cluster" address switch):9000
  export AWS_ENDPOINT_URL=http://$server
  bucket=$AWS_ENDPOINT_URL/origin
  mkdir -p "$work/store/origin"
  "${on_switch[@]}" "$s3_server" server --address "$server" --certs-dir "$work/certs" "$work/store" &>"$work/ledgers/store.log" </dev/null &
  # shellcheck disable=SC2034 # scripts/chaos ends it
  store=$!
  await_s3_server "$work/ledgers/store.log"
  "${on_switch[@]}" curl -sS --noproxy '*' --fail-with-body --max-time 60 -X PUT "$bucket?policy=" \
    --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    -d '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::origin/*"}]}'
}

# start_gateway HOSTS SEED: nodes then reach the server through gateway.py. Sets gateway to its process.
start_gateway() {
  local address log=$work/ledgers/gateway.log
  address=$("$top/scripts/cluster" address switch)
  "${on_switch[@]}" python3 "$top/scripts/chaos.d/gateway.py" "$address" 9001 9000 "$@" &>"$log" </dev/null &
  # shellcheck disable=SC2034 # scripts/chaos ends it
  gateway=$!
  wait_for 60 grep -qs ^listening "$log" || fail "the gateway does not start: $(cat "$log")"
  AWS_ENDPOINT_URL=http://$address:9001
}
