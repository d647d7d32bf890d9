# The object store of the manual's examples. Sourced with S3_SERVER set to MinIO's program.
# shellcheck shell=bash

# start_s3 [WORD...]: until this shell ends, it serves the buckets datasets and runs on the loopback address.
# The words run a command in a host's network namespace.
start_s3() {
  unset "${!AWS_@}"
  export AWS_ENDPOINT_URL=http://127.0.0.1:9000 AWS_ACCESS_KEY_ID=example AWS_SECRET_ACCESS_KEY=example-secret
  export AWS_EC2_METADATA_DISABLED=true AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null
  mkdir -p s3/data/{datasets,runs}
  MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_UPDATE=off MINIO_BROWSER=off \
    "$@" "${S3_SERVER:?}" server --address "${AWS_ENDPOINT_URL#*//}" --certs-dir "$PWD/s3/certs" "$PWD/s3/data" &>s3/log &
  s3_pid=$!
  trap 'kill "$s3_pid"; wait "$s3_pid" || true' EXIT
  timeout 100 sh -c 'until grep -q ^API: s3/log; do sleep 0.1; done'
  echo sample | "$@" rclone -q --config /dev/null --s3-provider Minio --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL" \
    rcat :s3:datasets/imagenet/train/shard-0.tar
}

with_s3() {
  start_s3 env
  eval "$1"
}
