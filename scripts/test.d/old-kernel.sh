# shellcheck shell=bash
# Part of scripts/test: which tests run on Linux 6.1. It stands for the kernels from 5.14 to 6.5, which cannot map a file
# that they read directly, and have no passthrough.

# shellcheck disable=SC2034 # test_in_guests reads the variables
test_old_kernel() {
  local kinds=(linux-6.1) quick=false long=false deadline=1800 properties=() wanted
  while [[ ${1:-} == -* ]]; do
    case $1 in
      --long) long=true ;;
      *) usage_error "unknown argument '$1'" ;;
    esac
    shift
  done
  wanted=("$@")
  if $long; then
    [ $# = 0 ] || usage_error "--long or names of tests, not both"
    deadline=36000
    mapfile -t wanted < <(classes find . -name '*IT.java')
  elif [ $# = 0 ]; then
    # One class, because starting a cluster takes most of a minute in the guest.
    wanted=(SharedMappingsIT)
  fi
  test_in_guests
}
