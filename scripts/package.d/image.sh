# Makes container images without a daemon. Sourced after lib.sh.
# shellcheck shell=bash

# debian_layer FILE PACKAGE,...: a tar of this machine's release with only these packages and the essential ones.
# One that has the same packages is used again for a day.
debian_layer() {
  local file=$1 packages=$2 release sources
  [ "$(cat "$file.packages" 2>/dev/null)" != "$packages" ] || [ -z "$(find "$file" -mtime -1 2>/dev/null)" ] || return 0
  need_packages mmdebstrap:mmdebstrap
  release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  # shellcheck disable=SC2016 # apt's own variables
  mapfile -t sources < <(apt-get indextargets --format '$(ORIGIN) deb $(SITE) $(RELEASE) $(COMPONENT)' 'Identifier: Packages' |
    sed -n 's/^\(Debian\|Ubuntu\) deb /deb /p' | sort -u)
  say "making a layer of $release with $packages"
  mkdir -p "${file%/*}"
  rm -f -- "$file.packages"
  # shellcheck disable=SC2016 # the hook's shell expands it
  mmdebstrap --quiet --variant=essential --format=tar --include="$packages" --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/'{locale,man,info,doc}'/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
    --customize-hook='rm -f "$1"/etc/hostname "$1"/etc/resolv.conf' \
    "$release" "$file" "${sources[@]}" </dev/null || fail "mmdebstrap failed: see above"
  echo "$packages" >"$file.packages"
}

# blob LAYOUT TYPE FILE: stores the file, and prints the fields of its descriptor.
blob() {
  local digest
  digest=$(sha256sum <"$3") && digest=${digest%% *}
  ln -sf -- "$(readlink -f -- "$3")" "$1/blobs/sha256/$digest"
  printf '"mediaType":"application/vnd.oci.image.%s","size":%s,"digest":"sha256:%s"' "$2" "$(stat -L -c %s -- "$3")" "$digest"
}

# write_image FILE NAME:TAG ENTRYPOINT-AS-JSON LAYER...: an OCI archive, which 'docker load' reads too.
write_image() {
  local file=$1 name=$2 entrypoint=$3 layout layer fields layers='' digests='' paths='' config
  layout=$(mktemp -d)
  mkdir -p "$layout/blobs/sha256"
  for layer in "${@:4}"; do
    fields=$(blob "$layout" layer.v1.tar "$layer")
    layers+=",{$fields}" digests+=",\"sha256:${fields##*:}" paths+=",\"blobs/sha256/${fields##*:}"
  done
  printf '{"architecture":"%s","os":"linux","config":{"Entrypoint":%s,"Env":["PATH=%s"]},"rootfs":{"type":"layers","diff_ids":[%s]}}' \
    "$(dpkg --print-architecture)" "$entrypoint" /usr/sbin:/usr/bin:/sbin:/bin "${digests#,}" >"$layout/config"
  config=$(blob "$layout" config.v1+json "$layout/config")
  printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{%s},"layers":[%s]}' \
    "$config" "${layers#,}" >"$layout/manifest"
  printf '{"schemaVersion":2,"manifests":[{%s,"annotations":{"io.containerd.image.name":"%s","org.opencontainers.image.ref.name":"%s"}}]}' \
    "$(blob "$layout" manifest.v1+json "$layout/manifest")" "$name" "${name##*:}" >"$layout/index.json"
  printf '[{"Config":"blobs/sha256/%s,"RepoTags":["%s"],"Layers":[%s]}]' "${config##*:}" "$name" "${paths#,}" >"$layout/manifest.json"
  echo '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
  tar -C "$layout" --dereference --owner=0 --group=0 -cf "$file" oci-layout index.json manifest.json blobs
  rm -r -- "$layout"
}
