package io.regionfs.fs.inodes;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FakeRegions;
import io.regionfs.fs.Files;
import io.regionfs.fs.TestService;
import io.regionfs.fs.WatchedMetadata;
import io.regionfs.fs.WatchedMetadata.Trap;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.fs.pages.TwinEvictor;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The table of open files, in states that a file system reaches only by a race. */
class OpenInodesTest {
  @Test
  void aRemovedFileThatNoProgramHasOpenIsMissingAndNotStale() throws IOException {
    try (TestService service = new TestService();
        TwinEvictor evictor = new TwinEvictor(SystemEnvironment.ofProcess(), 1 << 20)) {
      WatchedMetadata watched = new WatchedMetadata(service.metadata(1));
      PassthroughPolicy policy =
          new PassthroughPolicy(
              SystemEnvironment.ofProcess(),
              service.id(1),
              new FsOptions("none", false, Coherence.OPEN, Lifetime.FILE, true, 1, false));
      InodeId removed = new InodeId(77);
      try (var opens =
          new OpenInodes(
              SystemEnvironment.ofProcess(),
              watched.metadata(),
              new FakeRegions(),
              policy,
              evictor,
              new CopyUps(SystemEnvironment.ofProcess(), watched.metadata(), new FakeRegions(), 1),
              true)) {
        Runnable timeOut =
            () -> {
              throw new FsException(Errno.ETIMEDOUT, "by the test");
            };
        watched.trap.set(new Trap("open", false, timeOut));
        assertThat(Files.refusal(() -> open(opens, removed))).contains(Errno.ETIMEDOUT);
        opens.ended(removed); // as after a recall of an inode that no longer exists
        assertThat(Files.refusal(() -> open(opens, removed))).contains(Errno.ENOENT);
      }
    }
  }

  private static void open(OpenInodes opens, InodeId file) {
    try (var hold = opens.open(file, true)) {
      assertThat(hold.inode().id()).isEqualTo(file);
    }
  }
}
