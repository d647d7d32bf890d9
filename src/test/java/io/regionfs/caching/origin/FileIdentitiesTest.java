package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.caching.origin.FileIdentities.Kind;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** For the filesystems and kernels that {@link FileIdentitiesIT} does not have. */
class FileIdentitiesTest {
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      value = {
        "nfs4 server:/data rw,vers=4.2,hard | SHARED",
        "nfs server:/data ro,vers=3 | SHARED",
        "lustre 10.0.0.1@o2ib:/scratch rw,flock | SHARED",
        "gpfs fs1 rw | SHARED",
        "fuse mfs#master:9421 rw,user_id=0 | SHARED",
        "fuse mfs\\043master:9421 rw,user_id=0 | SHARED",
        "fuse.mfs master:9421 rw,user_id=0 | SHARED",
        "cifs //server/data rw,serverino,mapposix | SHARED",
        "cifs //server/data rw,noserverino,mapposix | OTHER",
        "fuse.sshfs server:/data rw,user_id=0 | OTHER",
        "fuse /dev/fuse rw,user_id=0 | OTHER",
        "vfat /dev/sdb1 rw | OTHER"
      })
  void inodeNumbersAreBelievedOnlyWhereAServerKeepsThem(String filesystem, Kind kind) {
    MountTable.Mount mount =
        MountTable.parse("30 1 0:50 / /data rw - " + filesystem).mounts().get(0);
    assertThat(Kind.of(mount.type(), mount.source(), mount.options())).isEqualTo(kind);
  }
}
