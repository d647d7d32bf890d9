# shellcheck shell=bash
# Part of scripts/test: a round on what users install. Its nodes run on another Java, from an AOT cache.

# shellcheck disable=SC2154 # top is lib.sh's
test_package() {
  local reports=$top/target/package-reports unpacked=$top/target/package-under-test tars=("$top"/target/package/*.tar.gz) quick=false
  [ "$*" != --quick ] || { quick=true && shift; }
  case ${1:-} in -*) usage_error "unknown argument '$1'" ;; esac
  require_root "hosts are network namespaces"
  selected "$@" >/dev/null # ends the script at an unknown name
  if [ ! -e "${tars[0]}" ] || [ -n "$(find "$top"/{src/main,pom.xml,scripts} -type f ! -name '*.pyc' -newer "${tars[0]}" -print -quit)" ]; then
    "$top/scripts/package"
  fi
  compile_tests io/regionfs/packaging/PackagedRuntimeIT
  rm -rf -- "$reports" "$unpacked"
  mkdir "$unpacked"
  tar -C "$unpacked" --strip-components=1 -xf "$top"/target/package/*.tar.gz
  if [ $# -gt 0 ]; then
    package_round "${REGIONFS_COMPILER:-c1}" "$@" PackagedRuntimeIT
    return
  fi
  # All but CopiesIT share one cluster.
  $quick || package_round c1 CachedReadersIT CoherenceIT CopyFileRangeIT NamesModelIT ProgramsIT PackagedRuntimeIT
  package_round c2 CompilerIT CachedReadersIT CoherenceIT PackagedRuntimeIT CopiesIT
}

# package_round COMPILER CLASS...
package_round() {
  local java selectors status=0
  mapfile -t selectors < <(selected "${@:2}")
  mapfile -t java < <(launcher "$reports/$1" "-Dregionfs.program=$unpacked/lib/regionfs")
  (cd "$top" && env -u JAVA_HOME "REGIONFS_COMPILER=$1" "${java[@]}" --exclude-engine=jqwik "${selectors[@]}" </dev/null) || status=$?
  reports "package, $1: " "$reports/$1" && [ "$status" = 0 ] || fail "FAILED: see $reports/$1"
}
