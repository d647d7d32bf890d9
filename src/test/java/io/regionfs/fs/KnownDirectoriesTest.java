package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.base.threads.SystemEnvironment;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class KnownDirectoriesTest {
  private static final InodeId DIRECTORY = new InodeId(5);

  private final FsException gone = new FsException(Errno.ENOENT, "no such inode");
  private final KnownDirectories directories =
      new KnownDirectories(SystemEnvironment.ofProcess(), 10);

  private static Attributes attributes(InodeId inode, FileType type) {
    Instant time = Instant.EPOCH;
    return new Attributes(
        new Attributes.Identity(inode, type, 0, inode.value(), time, Attributes.ShownCtime.OWN),
        new Attributes.Access(0755, 1, 2, false),
        2,
        new RegionStat(0, 0, time, time),
        time,
        new Attributes.Storage(Layout.plain(NodeId.NONE), Seal.NONE, false));
  }

  private void lookUp(InodeId inode) {
    assertThat(directories.lookedUp(attributes(inode, FileType.DIRECTORY)).inode())
        .isEqualTo(inode);
  }

  @Test
  void aRemovedDirectoryIsKnownUntilTheKernelForgetsItsLastLookup() {
    lookUp(DIRECTORY);
    lookUp(DIRECTORY);
    directories.forget(DIRECTORY, 1);
    assertThat(directories.removed(DIRECTORY, gone))
        .extracting(Attributes::links, Attributes::mode)
        .containsExactly(0, 0755);
    directories.forget(DIRECTORY, 1);
    assertThat(directories.removed(DIRECTORY, gone)).isNull();
  }

  @Test
  void anotherErrorSaysNothingOfARemoval() {
    lookUp(DIRECTORY);
    assertThat(directories.removed(DIRECTORY, new FsException(Errno.EIO, "no answer"))).isNull();
  }

  @Test
  void aRemovedFileIsNotKnown() {
    InodeId file = new InodeId(6);
    assertThat(directories.lookedUp(attributes(file, FileType.FILE)).links()).isEqualTo(2);
    assertThat(directories.removed(file, gone)).isNull();
  }

  @Test
  void onlySoManyAreRemembered() {
    int remembered = 0;
    for (int i = 1; i <= 100; i++) {
      lookUp(new InodeId(i));
    }
    for (int i = 1; i <= 100; i++) {
      remembered += directories.removed(new InodeId(i), gone) == null ? 0 : 1;
    }
    assertThat(remembered).isBetween(1, 10);
  }
}
