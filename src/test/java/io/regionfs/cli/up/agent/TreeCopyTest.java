package io.regionfs.cli.up.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.admin.CommandException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TreeCopyTest {
  /** Like a lost file, it has a size and can be opened, but not read: loopback has no speed. */
  private static final Path UNREADABLE = Path.of("/sys/class/net/lo/speed");

  @Test
  void aFileThatCannotBeReadReplacesNothingAndTheOthersAreStagedOut(
      @TempDir Path from, @TempDir Path to) throws Exception {
    assumeThat(UNREADABLE).exists();
    Files.createSymbolicLink(from.resolve("lost"), UNREADABLE.getParent());
    Files.writeString(Files.createDirectory(to.resolve("lost")).resolve("speed"), "precious");
    Files.writeString(from.resolve("good"), "new");
    Files.writeString(to.resolve("good"), "old");
    // One item, so that one tar has both files.
    List<AgentCall.Item> items =
        List.of(new AgentCall.Item(0, true, List.of("./lost/speed", "./good"), ""));
    AgentCall.Copy request =
        new AgentCall.Copy("" + from, "" + to, items, true, false, AgentCall.Input.NONE);

    assertThatThrownBy(() -> new TreeCopy(new AtomicLong()).copy(request))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("cannot read", "speed");

    assertThat(to.resolve("lost/speed")).hasContent("precious");
    assertThat(to.resolve("good")).hasContent("new");
    assertThat(to.toFile().list()).containsExactlyInAnyOrder("lost", "good");
    assertThat(to.resolve("lost").toFile().list()).containsExactly("speed");
  }

  @Test
  void aFileWithoutBlocksIsNotTakenForAHole(@TempDir Path to) throws Exception {
    Path from = Path.of("/sys/class/net/lo/statistics");
    assumeThat(from).exists();
    TreeCopy copier = new TreeCopy(new AtomicLong());
    AgentCall.Tree tree = copier.list(new AgentCall.Source("" + from, false));

    copier.copy(
        new AgentCall.Copy("" + from, "" + to, tree.files(), false, false, AgentCall.Input.NONE));

    assertThat(to.resolve("collisions")).content().startsWith("0\n");
  }
}
