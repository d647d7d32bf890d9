package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.assertj.core.api.Assumptions.assumeThatThrownBy;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.testing.Polling;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TreeCopyTest {
  /** Like a lost file, it has a size and can be opened, but not read: loopback has no speed. */
  private static final Path UNREADABLE = Path.of("/sys/class/net/lo/speed");

  @Test
  void anAbortedStageOutLeavesNoUnfinishedCopy(@TempDir Path from, @TempDir Path to)
      throws Exception {
    Files.write(from.resolve("file"), new byte[32 << 20]);
    List<StagingMessages.Item> items = Shares.together(List.of("./file"));
    TreeCopy copier = new TreeCopy(bytes -> LockSupport.parkNanos(bytes * 500)); // 2 MB/s
    FutureTask<StagingMessages.Copied> copy =
        new FutureTask<>(() ->
            copier.copy(
                new StagingMessages.Copy(
                    "" + from, "" + to, items, true, false, StagingMessages.Input.NONE)));
    DaemonThreads.start(copy, "copy");
    Polling.awaitPassed(() -> assertThat(to).isNotEmptyDirectory());
    copier.abort(Duration.ofMinutes(1));
    assertThat(to).isEmptyDirectory();
    assertThatThrownBy(copy::get).hasMessageContaining("interrupted");
  }

  @Test
  void aFileThatCannotBeReadReplacesNothingAndTheOthersAreStagedOut(
      @TempDir Path from, @TempDir Path to) throws Exception {
    assumeThat(UNREADABLE).exists();
    Files.createSymbolicLink(from.resolve("lost"), UNREADABLE.getParent());
    Files.writeString(Files.createDirectory(to.resolve("lost")).resolve("speed"), "precious");
    Files.writeString(from.resolve("good"), "new");
    Files.setLastModifiedTime(Files.writeString(to.resolve("good"), "old"), FileTime.fromMillis(0));
    // One item, so that one worker has both files.
    List<StagingMessages.Item> items =
        List.of(new StagingMessages.Item(0, List.of("./lost/speed", "./good"), ""));
    StagingMessages.Copy request =
        new StagingMessages.Copy(
            "" + from, "" + to, items, true, false, StagingMessages.Input.NONE);

    assertThatThrownBy(() -> new TreeCopy(bytes -> {}).copy(request))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("cannot read", "speed");

    assertThat(to.resolve("lost/speed")).hasContent("precious");
    assertThat(to.resolve("good")).hasContent("new");
    assertThat(to.toFile().list()).containsExactlyInAnyOrder("lost", "good");
    assertThat(to.resolve("lost").toFile().list()).containsExactly("speed");
  }

  /**
   * Like a file whose host was lost before its first close, an unset secret is empty, and gives
   * EIO.
   */
  @Test
  void aLostFileThatLooksEmptyIsNotStagedOut() throws Exception {
    Path from = Path.of("/proc/sys/net/ipv6/conf/lo");
    assumeThat(from.resolve("stable_secret")).isReadable();
    assumeThatThrownBy(() -> Files.readString(from.resolve("stable_secret")))
        .hasMessageContaining("Input/output error");

    StagingMessages.Tree tree =
        new TreeCopy(bytes -> {}).list(new StagingMessages.Source("" + from, "" + from, ""));

    assertThat(String.join("\n", tree.failures())).contains("stable_secret: Input/output error");
    assertThat(tree.files())
        .flatExtracting(StagingMessages.Item::names)
        .contains("./mtu")
        .doesNotContain("./stable_secret");
  }

  @Test
  void aFileWithoutBlocksIsNotTakenForAHole(@TempDir Path to) throws Exception {
    Path from = Path.of("/sys/class/net/lo/statistics");
    assumeThat(from).exists();
    TreeCopy copier = new TreeCopy(bytes -> {});
    StagingMessages.Tree tree = copier.list(StagingMessages.Source.outside("" + from));

    copier.copy(
        new StagingMessages.Copy(
            "" + from, "" + to, tree.files(), false, false, StagingMessages.Input.NONE));

    assertThat(to.resolve("collisions")).content().startsWith("0\n");
  }
}
