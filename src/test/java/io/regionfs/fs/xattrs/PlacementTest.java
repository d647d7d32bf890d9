package io.regionfs.fs.xattrs;

import static io.regionfs.fs.Files.refusal;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.Files;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The attribute {@code regionfs.home} of directories. */
class PlacementTest {
  private static final long MEMORY_BYTES = 16 << 20;
  private static final NodeId ONE = new NodeId(1);
  private static final NodeId TWO = new NodeId(2);
  private static final byte[] HOME = bytes("regionfs.home");

  private final SimulatedCluster cluster = new SimulatedCluster(SEED);
  private final RegionFileSystem one = add(MEMORY_BYTES);
  private final RegionFileSystem two = add(MEMORY_BYTES);
  private final InodeId directory =
      one.makeDirectory(InodeId.ROOT, Name.of("d"), 0755, Files.CALLER).inode();
  private int names;

  PlacementTest() throws IOException {}

  private RegionFileSystem add(long memoryBytes, String... mountOptions) {
    RegionFileSystem files = cluster.add(memoryBytes, mountOptions).files();
    cluster.awaitRenewals();
    return files;
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private void set(RegionFileSystem node, InodeId inode, String value) {
    node.setXattr(inode, HOME, bytes(value), 0, Files.CALLER);
  }

  private NodeId homeOfNew(RegionFileSystem node, InodeId in) {
    FileSystem.Created created =
        node.create(in, Name.of("x" + names++), 0644, Files.O_RDWR, Files.CALLER);
    created.file().close();
    Attributes unopened = node.makeFile(in, Name.of("x" + names++), 0644, Files.CALLER);
    assertThat(unopened.home()).isEqualTo(created.attributes().home());
    return unopened.home();
  }

  @Test
  void filesGoWhereTheirDirectorySays() {
    assertThat(homeOfNew(one, directory)).isEqualTo(ONE);
    set(one, directory, "node2");
    assertThat(homeOfNew(one, directory)).isEqualTo(TWO);
    assertThat(one.xattr(directory, bytes("user.regionfs.home"))).isEqualTo(bytes("node2"));
    assertThat(one.xattrNames(directory)).isEmpty();
  }

  @Test
  void aChangeByAnotherHostIsFollowedAtOnce() {
    set(one, directory, "node1");
    assertThat(homeOfNew(two, directory)).isEqualTo(ONE);
    set(one, directory, "here");
    assertThat(homeOfNew(two, directory)).isEqualTo(TWO);
    set(one, directory, "node1");
    assertThat(homeOfNew(two, directory)).isEqualTo(ONE);
    one.removeXattr(directory, HOME);
    assertThat(homeOfNew(two, directory)).isEqualTo(TWO);
    assertThat(refusal(() -> one.removeXattr(directory, HOME))).contains(Errno.ENODATA);
  }

  @Test
  void newDirectoriesInheritIt() {
    set(one, directory, "node2");
    InodeId below = one.makeDirectory(directory, Name.of("e"), 0755, Files.CALLER).inode();
    one.removeXattr(directory, HOME);
    assertThat(homeOfNew(one, below)).isEqualTo(TWO);
    assertThat(homeOfNew(one, directory)).isEqualTo(ONE);
  }

  @Test
  void unknownHostsAreRefused() {
    assertThat(refusal(() -> set(one, directory, "node3"))).contains(Errno.EINVAL);
    InodeId file = new Files(one).make("a", "text");
    assertThat(refusal(() -> set(one, file, "node3"))).contains(Errno.EINVAL);
    assertThat(refusal(() -> one.removeXattr(file, HOME))).contains(Errno.EPERM);
    assertThat(one.xattr(file, HOME)).isEqualTo(bytes("node1"));
  }

  /** A client of the cluster without a mount. */
  @Test
  void whoLendsNothingMakesFilesElsewhere() {
    InodeId file = new Files(add(0)).make("a", "text");
    assertThat(new Files(two).content(file)).isEqualTo("text");
  }

  @Test
  void aMountGivesItsFilesCopiesUnlessTheirDirectorySaysSomethingElse() {
    RegionFileSystem safe = add(MEMORY_BYTES, "replicas=2");
    assertThat(wantedOfNew(safe, directory)).isEqualTo(2);
    assertThat(wantedOfNew(one, directory)).isEqualTo(1);
    one.setXattr(directory, bytes("regionfs.replicas"), bytes("1"), 0, Files.CALLER);
    assertThat(wantedOfNew(safe, directory)).isEqualTo(1);
    one.setXattr(directory, bytes("regionfs.replicas"), bytes("3"), 0, Files.CALLER);
    assertThat(wantedOfNew(safe, directory)).isEqualTo(3);
  }

  @Test
  void copiesGoBeforeStripesIfHostsAreFew() {
    one.setXattr(directory, bytes("regionfs.stripe"), bytes("4"), 0, Files.CALLER);
    InodeId striped = one.makeFile(directory, Name.of("striped"), 0644, Files.CALLER).inode();
    byte[] replicas = bytes("regionfs.replicas");
    assertThat(refusal(() -> one.setXattr(striped, replicas, bytes("2"), 0, Files.CALLER)))
        .contains(Errno.EINVAL);

    one.setXattr(directory, replicas, bytes("2"), 0, Files.CALLER);
    Layout few = one.makeFile(directory, Name.of("few"), 0644, Files.CALLER).layout();
    assertThat(few.parts()).map(ReplicaSet::wanted).containsExactly(2);
  }

  private int wantedOfNew(RegionFileSystem node, InodeId in) {
    return node.makeFile(in, Name.of("x" + names++), 0644, Files.CALLER).layout().wanted();
  }

  @ParameterizedTest
  @CsvSource(
      ignoreLeadingAndTrailingWhitespace = false,
      value = {
        "home,'NODE2\n',node2",
        "home, Emptiest,emptiest",
        "replicas,'2\r\n',2",
        "stripe,4X64k,4x64K",
        "stripe,4 x 1.5 MiB,4x1536K",
        "stripe,4x16384K,4x16M",
        "stripe,'4x1024K\n',4x1024K",
        "stripe, 4,4"
      })
  void aValueIsStoredInTheFormThatEveryVersionReads(String name, String typed, String stored) {
    byte[] attribute = bytes("user.regionfs." + name);
    one.setXattr(directory, attribute, bytes(typed), 0, Files.CALLER);
    assertThat(two.xattr(directory, attribute)).isEqualTo(bytes(stored));
  }

  @ParameterizedTest
  @CsvSource({
    "replicas,4",
    "replicas,2 2",
    "stripe,4x64",
    "stripe,4x65k",
    "stripe,1X1m",
    "stripe,4x2t"
  })
  void aWrongValueIsRefusedInAnyForm(String name, String typed) {
    byte[] attribute = bytes("user.regionfs." + name);
    assertThat(refusal(() -> one.setXattr(directory, attribute, bytes(typed), 0, Files.CALLER)))
        .contains(Errno.EINVAL);
  }
}
