# shellcheck shell=bash
# Part of scripts/test: jobs under Slurm as sites run it, which is a recent release with cgroups and memory limits.

# unpack_slurm DIRECTORY: Debian 13's packages, with the libraries that they need. Nothing is installed.
unpack_slurm() {
  local root=$1 options file libraries loader
  need_packages patchelf:patchelf
  say "unpacking Slurm 24.11 in $root"
  rm -rf -- "$root"
  use_debian_suite trixie "$root/apt"
  apt-get -qq "${options[@]}" install -y --download-only --no-install-recommends slurmd slurmctld
  for file in "$root"/apt/cache/archives/lib*.deb "$root"/apt/cache/archives/zlib*.deb; do dpkg-deb -x "$file" "$root"; done
  rm -rf -- "${root:?}"/usr/{bin,sbin} # only Slurm's programs may come into the PATH
  for file in "$root"/apt/cache/archives/slurm*.deb; do dpkg-deb -x "$file" "$root"; done
  libraries=$root/usr/lib/$(uname -m)-linux-gnu
  loader=$(echo "$libraries"/ld-linux*)
  # They need a newer C library than the machine may have. LD_LIBRARY_PATH would reach the jobs too.
  for file in "$root"/usr/{bin,sbin}/*; do
    if [ ! -L "$file" ] && patchelf --print-interpreter "$file" >/dev/null 2>&1; then
      patchelf --set-interpreter "$loader" --force-rpath --set-rpath "$libraries/slurm-wlm:$libraries" "$file"
      [[ $file != *-wlm ]] || ln -sf "${file##*/}" "${file%-wlm}"
    fi
  done
  patchelf --remove-rpath "$libraries"/slurm-wlm/*.so
  rm -rf -- "$root/apt"
  touch "$root/complete"
}

# shellcheck disable=SC2154 # top is lib.sh's
test_slurm() {
  local reports=$top/target/slurm-reports cgroups=true java selectors status=0
  local -x REGIONFS_SLURM=/var/cache/regionfs/slurm-24.11
  case ${1:-} in -*) usage_error "unknown argument '$1'" ;; esac
  require_root "hosts are namespaces"
  [ -e "$REGIONFS_SLURM/complete" ] || unpack_slurm "$REGIONFS_SLURM"
  if [ ! -w /sys/fs/cgroup/freezer/tasks ] || [ ! -w /sys/fs/cgroup/memory/tasks ]; then
    say "cgroups and memory limits are SKIPPED: without cgroup version 1, slurmd needs a systemd for them"
    cgroups=false
  fi
  compile_tests io/regionfs/testing/cluster/ClusterFixture
  [ $# -gt 0 ] || set -- SlurmJobIT SiteIT UpIT#aJobHasItsFilesystemUntilItEnds
  mapfile -t selectors < <(selected "$@")
  mapfile -t java < <(launcher "$reports" "-Dregionfs.slurm.cgroups=$cgroups" -Dregionfs.test.patience=2)
  rm -rf -- "$reports"
  (cd "$top" && "${java[@]}" --exclude-engine=jqwik "${selectors[@]}" </dev/null) | outcomes || status=$?
  reports 'slurm: ' "$reports" && [ "$status" = 0 ] || fail "FAILED: see $reports"
  ! $cgroups || ! grep -rq '<skipped' "$reports" || fail "tests were skipped: see above"
}
