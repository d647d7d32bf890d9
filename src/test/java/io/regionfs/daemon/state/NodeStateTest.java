package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.proto.ProcessSite;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Identity, names and memory of a node: none may be missing beside the others. */
class NodeStateTest {
  private static final InetSocketAddress SERVICE =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 7470);
  private static final String CURE = "regionfs umount --discard '/mnt/a b' --state-dir ";

  @TempDir private Path directory = Path.of("");
  private Path state = Path.of("");
  private Path memory = Path.of("");

  @BeforeEach
  void make() {
    state = DefaultDirectories.makePrivate(directory.resolve("state"));
    memory = directory.resolve("memory");
  }

  private NodeState open(boolean alone) throws IOException {
    NodeOptions options =
        new NodeOptions(
            Path.of("/mnt/a b"),
            alone ? List.of() : List.of(SERVICE),
            null,
            0,
            directory,
            HugePageUse.AUTO,
            state,
            null,
            null,
            null,
            FabricRequest.auto(),
            SecretChoice.UNSAID,
            null,
            null,
            MountFlags.NONE);
    return NodeState.open(options, memory);
  }

  /** What a node leaves that had a file. */
  private Path lend(Path base) throws IOException {
    Path cluster = Files.createDirectories(base.resolve("cluster"));
    Files.writeString(cluster.resolve("lock"), "");
    Files.writeString(cluster.resolve("slots"), "");
    return Files.writeString(cluster.resolve("0000000000000005"), "bytes");
  }

  private Path name() throws IOException {
    Path metadata = DefaultDirectories.makePrivate(state.resolve(KeptFiles.METADATA));
    new MetaReplicaIdentity(1, "127.0.0.1:1", 1, "c", List.of("1=127.0.0.1:1"))
        .keepWithLog(metadata);
    return metadata;
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // closed at once
  void theOriginTellsARestartFromACopy() throws Exception {
    StateLock.take(state).close();
    ProcessSite first = open(false).site(memory);
    StateLock.take(state).close();
    assertThat(open(false).site(memory)).isEqualTo(first);
    assertThat(first.getHasMemory()).isFalse();

    Path original = state;
    state = DefaultDirectories.makePrivate(directory.resolve("copy"));
    for (String file : List.of("lock", Identity.FILE)) {
      Files.copy(original.resolve(file), state.resolve(file));
    }
    lend(memory);
    ProcessSite copy = open(false).site(memory);
    assertThat(copy.getLock()).isNotEqualTo(first.getLock());
    assertThat(copy.getDirectory()).isNotEqualTo(first.getDirectory());
    assertThat(copy.getHasMemory()).isTrue();
  }

  @Test
  void aNodeOfAClusterIsNoNodeOfAnother() throws Exception {
    NodeState first = open(false);
    first.joined("a");
    NodeState again = open(false);
    assertThat(again.key()).isEqualTo(first.key());
    again.joined("a");
    assertThatThrownBy(() -> again.joined("b"))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("cluster a", "cluster b", CURE + state);
    assertThatThrownBy(() -> open(true)).hasMessageContainingAll("cluster a", "--meta", CURE);
  }

  @Test
  void filesOfAClusterOfItsOwnAreNotForgottenForAnother() throws Exception {
    open(true).keepsNames(true);
    name();
    assertThatThrownBy(() -> open(false)).hasMessageContainingAll("without --meta", CURE);
    assertThat(open(true).key()).isNotZero();
  }

  @Test
  void namesThatAreMissingAreMissed() throws Exception {
    open(true).keepsNames(true);
    assertThatThrownBy(() -> open(true)).hasMessageContainingAll("metadata is missing", CURE);
    open2(state);
    new KeptFiles(2, 3, memory).note(state); // as former versions leave it
    assertThatThrownBy(() -> open(true)).hasMessageContainingAll("metadata is missing", CURE);
    KeptFiles.forgetNote(state);
    assertThat(open(true).key()).isNotZero();
    lend(memory);
    assertThatThrownBy(() -> open(true)).hasMessageContainingAll("metadata is missing", CURE);
  }

  private static void open2(Path state) throws IOException {
    Identity.random().keep(state);
  }

  @Test
  void anIdentityThatIsMissingIsMissed() throws Exception {
    Path file = state.resolve(Identity.FILE);
    name();
    assertThatThrownBy(() -> open(true)).hasMessageContainingAll(file + " is missing", CURE);
    assertThat(Discarding.of(state, null).left()).isEmpty();
    lend(memory);
    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> open(false)).hasMessageContainingAll(file + " is missing", CURE);
    }
    assertThat(Discarding.of(state, null).text()).contains("memory of 1 file in " + memory);
    assertThat(open(false).key()).isNotZero();
  }

  @Test
  void memoryElsewhereIsNotForgotten() throws Exception {
    Path before = directory.resolve("before");
    NodeState node = open(false);
    node.lends(before);
    assertThat(open(false).key()).isEqualTo(node.key());
    lend(before);
    assertThatThrownBy(() -> open(false)).hasMessageContaining("--memory-dir " + directory);
  }

  @Test
  void memoryWithoutItsListIsNotFreed() throws Exception {
    Path file = lend(memory);
    Path cluster = memory.resolve("cluster");
    LentFiles.checkComplete(cluster, CURE);
    Files.delete(cluster.resolve("slots"));
    assertThatThrownBy(() -> LentFiles.checkComplete(cluster, CURE))
        .hasMessageContainingAll("slots is missing", CURE);
    Files.delete(file);
    LentFiles.checkComplete(cluster, CURE);
    byte[] slot = new byte[64];
    slot[0] = 5;
    slot[33] = 1;
    Files.write(cluster.resolve("slots"), slot);
    LentFiles.checkComplete(cluster, CURE);
    Files.createDirectory(cluster.resolve("bytes")); // where a tmpfs was mounted
    assertThatThrownBy(() -> LentFiles.checkComplete(cluster, CURE))
        .hasMessageContaining("has none of the files");
  }

  @Test
  void damageIsSaidWithItsCure() throws Exception {
    NodeState node = open(false);
    node.joined("a");
    Path file = state.resolve(Identity.FILE);
    byte[] good = Files.readAllBytes(file);
    for (int i = 0; i < good.length; i++) {
      byte[] bad = good.clone();
      bad[i] ^= 0x15;
      Files.write(file, bad);
      try {
        assertThat(open(false).key()).as("byte %s", i).isEqualTo(node.key()); // in a comment
      } catch (IOException e) {
        assertThat(e).hasMessageContainingAll(file + " is damaged", "restore", CURE);
      }
    }
    for (String text : List.of("", "key=1", "key=\\u12", "key=\ufffd\n", "check=0\nkey=1")) {
      Files.writeString(file, text);
      if (!text.equals("key=1")) {
        assertThatThrownBy(() -> open(false)).hasMessageContaining("damaged");
      }
    }
    Files.write(file, new byte[] {(byte) 0xff, 0, 1});
    assertThatThrownBy(() -> open(false)).hasMessageContaining("damaged");
  }
}
