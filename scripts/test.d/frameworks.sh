# shellcheck shell=bash
# Part of scripts/test: real training frameworks under a real Slurm, and under a memory limit; MPI, HDF5 and Apptainer.

# Not in root's home, which the job's user cannot read.
frameworks=/var/cache/regionfs/frameworks
apptainer=/var/cache/regionfs/apptainer

# from_conda DIRECTORY PACKAGE...
from_conda() {
  [ ! -e "$1/complete" ] || return 0
  command -v micromamba >/dev/null || fail "the frameworks come from conda-forge: install micromamba"
  say "installing ${*:2} from conda-forge in $1"
  micromamba create -y -q -p "$1" -c conda-forge "${@:2}" </dev/null
  touch "$1/complete"
}

install_frameworks() {
  from_conda "$frameworks" python=3.12 pytorch-cpu 'lightning>=2.6' 'transformers>=5' accelerate tensorboard pillow
}

install_hpc_programs() {
  from_conda "$apptainer" apptainer
  need_packages mpirun:openmpi-bin /usr/lib/python3/dist-packages/mpi4py:python3-mpi4py \
    /usr/lib/python3/dist-packages/h5py/_debian_h5py_{serial:python3-h5py-serial,mpi:python3-h5py-mpi} \
    /usr/lib/python3/dist-packages/h5py/__init__.py:python3-h5py
}

# shellcheck disable=SC2154 # top is lib.sh's
test_frameworks() {
  local reports=$top/target/frameworks-reports java selectors status=0
  case ${1:-} in -*) usage_error "unknown argument '$1'" ;; esac
  require_root "hosts are namespaces"
  install_frameworks
  install_hpc_programs
  compile_tests io/regionfs/testing/cluster/ClusterFixture
  [ $# -gt 0 ] || set -- FrameworksIT LimitedJobIT HpcProgramsIT
  mapfile -t selectors < <(selected "$@")
  mapfile -t java < <(launcher "$reports" "-Dregionfs.frameworks=$frameworks" "-Dregionfs.apptainer=$apptainer" \
    -Dregionfs.test.patience=2)
  rm -rf -- "$reports"
  (cd "$top" && "${java[@]}" --exclude-engine=jqwik "${selectors[@]}" </dev/null) | outcomes || status=$?
  reports 'frameworks: ' "$reports" && [ "$status" = 0 ] || fail "FAILED: see $reports"
  ! grep -rq '<skipped' "$reports" || fail "tests were skipped: see above"
}
