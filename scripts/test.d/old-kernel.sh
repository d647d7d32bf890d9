# shellcheck shell=bash
# Part of scripts/test: which tests run on Linux 5.10, the oldest supported kernel, or on 6.1. They stand for the kernels up to
# 6.5, which cannot map a file that they read directly, and have no passthrough.

# shellcheck disable=SC2034 # test_in_guests reads the variables
test_old_kernel() {
  local kinds=(linux-5.10) quick=false long=false deadline=1800 properties=() emulator=() wanted
  case ${1:-} in 5.10 | 6.1) kinds=("linux-$1") && shift ;; esac
  while [[ ${1:-} == -* ]]; do
    case $1 in
      --long) long=true ;;
      --qemu) emulator=(--qemu) deadline=7200 properties+=(-Dregionfs.qemu=true -Dregionfs.test.patience=12) ;;
      -D?*=*) properties+=("$1") ;;
      *) usage_error "unknown argument '$1'" ;;
    esac
    shift
  done
  wanted=("$@")
  if $long; then
    [ $# = 0 ] || usage_error "--long or names of tests, not both"
    deadline=36000
    mapfile -t wanted < <(classes find . -name '*IT.java')
  elif [ $# = 0 ] && [ "${#emulator[@]}" != 0 ]; then
    wanted=(TracingIT)
  elif [ $# = 0 ]; then
    # One class, because starting a cluster takes most of a minute in the guest.
    wanted=(SharedMappingsIT) properties=(-Dregionfs.test.user=all "${properties[@]}")
  fi
  test_in_guests
}
