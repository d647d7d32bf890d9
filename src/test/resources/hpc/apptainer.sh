#!/usr/bin/env bash
# usage: apptainer.sh build|use DIRECTORY
# Builds an image of this machine's own programs in the directory, or runs it from there.
set -euo pipefail
directory=$2

if [ "$1" = build ]; then
  mkdir -p "$directory/sandbox/bin"
  for program in /bin/{sh,cat,sleep}; do
    cp "$program" "$directory/sandbox/bin"
    ldd "$program" | grep -o '/[^ ]*' | xargs cp --parents -L -t "$directory/sandbox"
  done
  echo image >"$directory/sandbox/name"
  apptainer --quiet build "$directory/image.sif" "$directory/sandbox"
  mkdir "$directory"/{data,model}
  echo input >"$directory/data/input"
  echo weights >"$directory/model/weights"
else
  for image in image.sif sandbox; do
    apptainer exec --bind "$directory/data:/data" "$directory/$image" sh -c 'cat /name /data/input >>/data/output'
  done
fi
