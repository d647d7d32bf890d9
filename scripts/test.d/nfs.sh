# shellcheck shell=bash
# Part of scripts/test: persist's targets on the kernel's NFS, whose clients cache names and attributes.

# shellcheck disable=SC2154 # top is lib.sh's
test_nfs() {
  local reports=$top/target/nfs-reports java status=0
  need_packages /usr/sbin/exportfs:nfs-kernel-server /usr/sbin/mkfs.ext4:e2fsprogs
  compile_tests io/regionfs/copy/persist/NfsTargetTest
  mapfile -t java < <(launcher "$reports" -Xmx512m -Dregionfs.nfs=/tmp/nfs -Djava.io.tmpdir=/tmp/nfs/local \
    -Dregionfs.test.patience=4 && selected NfsTargetTest)
  rm -rf -- "$reports"
  mkdir -p "$reports"
  (cd "$top" && scripts/rdma-vm run --kernel 6.1 --mem 2048 --timeout 1500 -- scripts/test.d/nfs-guest /tmp/nfs \
    "${java[@]}" --exclude-engine=jqwik --config=junit.jupiter.execution.timeout.mode=disabled </dev/null) | outcomes || status=$?
  reports 'nfs: ' "$reports" && [ "$status" = 0 ] || fail "FAILED: see $reports"
  ! grep -rq '<skipped' "$reports" || fail "tests were skipped: see above"
}
