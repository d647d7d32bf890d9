# shellcheck shell=bash
# Part of scripts/test: real training frameworks under a real Slurm, and under a memory limit.

# Not in root's home, which the job's user cannot read.
frameworks=/var/cache/regionfs/frameworks

install_frameworks() {
  [ ! -e "$frameworks/complete" ] || return 0
  command -v micromamba >/dev/null || fail "the frameworks come from conda-forge: install micromamba"
  say "installing PyTorch, Lightning and transformers from conda-forge in $frameworks"
  micromamba create -y -q -p "$frameworks" -c conda-forge python=3.12 pytorch-cpu 'lightning>=2.6' 'transformers>=5' accelerate tensorboard pillow </dev/null
  touch "$frameworks/complete"
}

# shellcheck disable=SC2154 # top is lib.sh's
test_frameworks() {
  local reports=$top/target/frameworks-reports java selectors status=0
  case ${1:-} in -*) usage_error "unknown argument '$1'" ;; esac
  require_root "hosts are namespaces"
  install_frameworks
  compile_tests io/regionfs/testing/cluster/ClusterFixture
  [ $# -gt 0 ] || set -- FrameworksIT LimitedJobIT
  mapfile -t selectors < <(selected "$@")
  mapfile -t java < <(launcher "$reports" "-Dregionfs.frameworks=$frameworks" -Dregionfs.test.patience=2)
  rm -rf -- "$reports"
  (cd "$top" && "${java[@]}" --exclude-engine=jqwik "${selectors[@]}" </dev/null) | outcomes || status=$?
  reports 'frameworks: ' "$reports" && [ "$status" = 0 ] || fail "FAILED: see $reports"
  ! grep -rq '<skipped' "$reports" || fail "tests were skipped: see above"
}
