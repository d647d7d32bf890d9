package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Only what a mount has made goes, and only where a mount was. */
class DiscardingTest {
  @TempDir private Path directory = Path.of("");
  private Path state = Path.of("");
  private Path memory = Path.of("");
  private Path metadata = Path.of("");

  @BeforeEach
  void make() throws IOException {
    state = DefaultDirectories.makePrivate(directory.resolve("state"));
    memory = directory.resolve("memory");
    metadata = state.resolve(KeptFiles.METADATA);
    Path cluster = Files.createDirectories(memory.resolve("cluster"));
    Files.createFile(cluster.resolve("lock"));
    Files.createFile(cluster.resolve("slots"));
    Files.writeString(cluster.resolve("0000000000000001"), "bytes");
  }

  private void keep() throws IOException {
    Identity.random().keep(state);
    DefaultDirectories.makePrivate(metadata);
    new MetaReplicaIdentity(1, "127.0.0.1:1", 1, "c", List.of("1=127.0.0.1:1"))
        .keepWithLog(metadata);
    Path log = Files.createDirectories(metadata.resolve("log/log"));
    Files.writeString(log.resolve("000004.log"), "entries");
    new KeptFiles(3, 5 << 20, memory).note(state);
  }

  @Test
  void whatIsDiscardedIsGone() throws Exception {
    keep();
    KeptFiles kept = KeptFiles.in(state).orElseThrow();
    assertThat(kept.text()).isEqualTo("kept 3 files, 5.0 MiB of memory in " + memory);
    try (StateLock inUse = StateLock.take(state)) {
      assertThat(inUse).isNotNull();
      assertThatThrownBy(() -> Discarding.of(state, null)).hasMessageContaining("in use");
    }
    Discarding.Outcome outcome = Discarding.of(state, null);
    assertThat(outcome.text()).contains("memory of 1 file in " + memory, "metadata in " + metadata);
    assertThat(outcome.left()).isEmpty();
    assertThat(memory).doesNotExist();
    assertThat(metadata).doesNotExist();
    assertThat(KeptFiles.in(state)).isEmpty();
    assertThat(Discarding.of(state, null).text()).isEqualTo("nothing was kept by " + state);
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // it is not opened
  void aDirectoryThatIsNoMountsStaysAsItIs() throws Exception {
    Path other = Files.createDirectories(directory.resolve("other/metadata/log"));
    Files.writeString(other.resolve("precious"), "x");
    Path lock = Files.writeString(directory.resolve("other/lock"), "not ours");
    assertThatThrownBy(() -> Discarding.of(directory.resolve("other"), null))
        .isInstanceOf(CommandException.class)
        .hasMessageContaining("nothing was removed");
    Files.writeString(directory.resolve("other/node.properties"), "node.id=of another program");
    assertThatThrownBy(() -> Discarding.of(directory.resolve("other"), null))
        .hasMessageContaining("nothing was removed");
    assertThatThrownBy(() -> StateLock.take(directory.resolve("other")).close())
        .hasMessageContaining("not RegionFS's");
    assertThat(other.resolve("precious")).hasContent("x");
    assertThat(lock).hasContent("not ours");
  }

  @Test
  void foreignFilesStayAndAreNamed() throws Exception {
    keep();
    Path disk = Files.createDirectory(directory.resolve("disk"));
    Files.move(metadata.resolve("log"), disk.resolve("log"));
    Files.createSymbolicLink(metadata.resolve("log"), disk.resolve("log"));
    List<Path> foreign =
        List.of(
            metadata.resolve("notes"),
            metadata.resolve("log/log/notes"),
            memory.resolve("cluster/notes"),
            memory.resolve("notes"));
    for (Path file : foreign) {
      Files.writeString(file, "x");
    }
    assertThat(Discarding.of(state, null).left()).containsExactlyInAnyOrderElementsOf(foreign);
    assertThat(foreign).allSatisfy(file -> assertThat(file).hasContent("x"));
    assertThat(disk.resolve("log/log/000004.log")).doesNotExist();
    assertThat(memory.resolve("cluster/0000000000000001")).doesNotExist();
    assertThat(Discarding.names(state)).hasSize(1);
  }

  @Test
  void anInterruptedRemovalIsNoDamage() throws Exception {
    keep();
    Files.writeString(metadata.resolve("discarded"), "");
    Files.delete(metadata.resolve("replica.properties"));
    Discarding.finish(state);
    assertThat(metadata).doesNotExist();
  }
}
