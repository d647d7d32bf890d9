package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Several users work in the same directories, where the service checks each of their changes. The
 * result is that of tmpfs.
 */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class UsersIT {
  /** Users in groups, with capabilities and in a user namespace of their own. */
  private static final String WORK =
      """
      alice="setpriv --reuid 1000 --regid 1000 --groups 1000,2000"
      bob="setpriv --reuid 1001 --regid 1001 --groups 1001,2000,2001"
      eve="setpriv --reuid 1002 --regid 1002 --clear-groups"
      able="$eve --inh-caps +fowner,+dac_override --ambient-caps +fowner,+dac_override"
      try() { "$@" 2>&1; echo "$?"; }
      umask 022
      mkdir -m 1777 public; mkdir -m 2770 team; chgrp 2000 team; mkdir -m 755 alice; chown 1000:1000 alice
      for who in "$alice" "$bob" "$eve" "$able"; do
        echo "== $who"
        name=u$($who id -u)$(($(echo "$who" | wc -w) % 7))
        for directory in public team alice; do
          try $who touch $directory/$name
          try $who mkdir $directory/d$name
          try $who mv $directory/$name $directory/$name.moved
          try $who chmod 664 $directory/$name.moved
          try $who chgrp 2000 $directory/$name.moved
          try $who ln $directory/$name.moved $directory/$name.linked
        done
        try $who rm -f public/u1000*.moved
        [ "$who" = "$alice" ] || try $who rm -f public/u10000.linked
        try $who touch team/u1000*.moved
        try $who setfattr -n user.x -v 1 team/u1000*.moved
        try $who rmdir alice/d*
      done
      echo "== ACL"
      $alice mkdir -m 700 alice/shared
      try $bob touch alice/shared/a
      $alice setfacl -m g:2001:rwx alice/shared
      try $bob touch alice/shared/a
      try $eve touch alice/shared/b
      echo "== user namespace"
      try $alice unshare -r sh -c 'touch alice/n && chown 0:0 alice/n && chmod 600 alice/n'
      try $alice unshare -r touch alice/shared/../../team/../n
      echo "== descriptors"
      try $alice perl -e 'open(F, "+>", "alice/f") && print(F "text") && chmod(0, "alice/f") && truncate(F, 2)
        && chmod(0440, *F) && utime(undef, undef, *F) && exit(0); die $!'
      try $alice perl -e 'sysopen(F, "team", 020200002, 0600) or die $!; my $p = "/proc/self/fd/" . fileno(F);
        my $n = "team/unnamed"; syscall(265, -100, $p, -100, $n, 0x400) == 0 or die $!'
      find . -mindepth 1 -printf '%p %m %U %G %n\\n' | sort
      """;

  @Test
  void usersMayDoWhatTheyMayDoOnTmpfs() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to act as other users").isZero();
    try (ClusterFixture mounts = new ClusterFixture()) {
      assumeThat(work(mounts, "/", "command -v setpriv setfacl setfattr perl unshare").exit())
          .as("setpriv, setfacl, setfattr, perl and unshare are there")
          .isZero();
      Path mountPoint = mounts.newMountPoint("users");
      mounts.shell.run("chmod", "755", mounts.directory).succeeded();
      mounts.mount(mountPoint, "-o", "dirsync").succeeded();
      assertThat(work(mounts, mountPoint, WORK).out()).isEqualTo(onTmpfs(mounts));
      mounts.end(mountPoint);
    }
  }

  private static Shell.Result work(ClusterFixture mounts, Object directory, String script)
      throws IOException, InterruptedException {
    return mounts.shell.run("bash", "-c", "cd " + directory + "\n" + script);
  }

  private static String onTmpfs(ClusterFixture mounts) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-users");
    try {
      mounts.shell.run("chmod", "755", directory).succeeded();
      return work(mounts, directory, WORK).succeeded().out();
    } finally {
      mounts.shell.run("rm", "-rf", directory).succeeded();
    }
  }
}
