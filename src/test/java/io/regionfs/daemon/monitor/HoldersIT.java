package io.regionfs.daemon.monitor;

import static io.regionfs.testing.Polling.awaitPassed;
import static java.nio.file.StandardOpenOption.READ;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.Region;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.io.IOException;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code region} and {@code top} show who holds a lock, and who waits for it or for a word. */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class HoldersIT {
  /** Makes the call of regionfs.h with an operation, a value and an operand, on the second word. */
  private static final String WORD_CALL =
      """
      import fcntl, os, struct, sys
      operation, value, operand = map(int, sys.argv[2:])
      call = struct.pack("IIQQQqQQII", operation, 0, 8, value, operand, 2**63 - 1, 0, 0, 0, 0)
      fcntl.ioctl(os.open(sys.argv[1], os.O_RDWR), 0xC04072A0, bytearray(call))
      """;

  private static final int ADD = 3;
  private static final int WAIT_AT_LEAST = 6;

  /** Has its lock until its input ends. */
  private static Process flock(ClusterFixture mounts, Path file) throws IOException {
    return mounts.shell.startWithInput("flock", "--no-fork", file, "cat");
  }

  private static void end(Process holder) throws Exception {
    holder.getOutputStream().close();
    assertThat(holder.waitFor()).isZero();
  }

  private static FileSystem library(ClusterFixture mounts, Path first, String name)
      throws Exception {
    Object service = JsonFields.map(mounts.status(first), "node").get("rpcAddress");
    Map<String, ?> settings = Map.of("secretFile", mounts.secret(), "name", name);
    return FileSystems.newFileSystem(URI.create("regionfs://" + service), settings);
  }

  private static void awaitUses(ClusterFixture mounts, Path file, String... expected)
      throws IOException {
    FileMessages.Describe question =
        new FileMessages.Describe((Long) Files.getAttribute(file, "unix:ino"), null, true);
    awaitPassed(() -> {
      Locks locks =
          mounts
              .node(Objects.requireNonNull(file.getParent()))
              .control()
              .ask(ControlCommand.REGION, question)
              .locks();
      assertThat(Objects.requireNonNull(locks).silent()).isEmpty();
      assertThat(locks.uses())
          .extracting(use -> use.host() + (use.waits() ? " waits" : " holds"))
          .isEqualTo(List.of(expected));
    });
  }

  @Test
  void holdersAndWaitersAreShownButNoHostThatOnlyKeepsTheRight() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path one = mounts.newMountPoint("one");
      Path two = mounts.newMountPoint("two");
      mounts.mount(one).succeeded();
      mounts.join(two, one);
      Path here = Files.writeString(one.resolve("a\033b"), "12345678");
      Path there = two.resolve(here.getFileName());

      end(flock(mounts, here));
      awaitUses(mounts, there);
      Process holder = flock(mounts, here); // its host grants this one by itself
      awaitUses(mounts, there, "one holds");
      Process waiter = flock(mounts, there);
      awaitUses(mounts, there, "one holds", "two waits");

      try (FileSystem files = library(mounts, one, "java");
          FileChannel channel = FileChannel.open(files.getPath("/" + here.getFileName()), READ)) {
        assertThat(channel.lock(2, 4, true).isValid()).isTrue();
        assertThat(mounts.regionfs("region", there).succeeded().out())
            .containsPattern(
                "holds: +one, process " + holder.pid() + ": exclusive flock, for \\d+ s")
            .containsPattern("holds: +java, process \\d+: shared fcntl 2-5")
            .containsPattern("waits: +two, process " + waiter.pid() + ": exclusive flock");
        assertThat(mounts.regionfs("top", "-n1", one).succeeded().out())
            .contains("2 hosts up")
            .containsPattern(
                "one +" + holder.pid() + " +holds +\\d+ s exclusive flock +/a\\\\u001bb")
            .containsPattern("two +" + waiter.pid() + " +waits");
      }

      end(holder);
      awaitUses(mounts, here, "two holds");
      end(waiter);
      awaitUses(mounts, here);

      Path words = Files.write(two.resolve("words"), new byte[16]);
      Process sleeper = mounts.shell.start("python3", "-c", WORD_CALL, words, WAIT_AT_LEAST, 0, 2);
      awaitUses(mounts, words, "two waits");
      assertThat(mounts.regionfs("region", one.resolve("words")).succeeded().out())
          .containsPattern("waits: +two, process " + sleeper.pid() + ": word at 8 >= 2, for ");
      try (FileSystem files = library(mounts, one, "waiter");
          Region region = Region.open(files.getPath("/words"))) {
        FutureTask<Long> word =
            new FutureTask<>(() -> region.awaitAtLeast(8, 2, Duration.ofMinutes(2)));
        new Thread(word, "waiter").start();
        awaitUses(mounts, words, "two waits", "waiter waits");
        long self = ProcessHandle.current().pid();
        // top renews its list of members every few seconds
        awaitPassed(() ->
            assertThat(mounts.regionfs("top", "-n1", one).succeeded().out())
                .containsPattern("waiter +" + self + " +waits +\\d+ s word at 8 >= 2 +/words"));
        mounts.shell.run("python3", "-c", WORD_CALL, one.resolve("words"), ADD, 2, 0).succeeded();
        assertThat(word.get()).isEqualTo(2);
        awaitUses(mounts, words);
      }
      assertThat(sleeper.waitFor()).isZero();
      mounts.end(two);
      mounts.end(one);
    }
  }
}
