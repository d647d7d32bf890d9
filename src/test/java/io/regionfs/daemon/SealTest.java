package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFile.O_TRUNC;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.daemon.ModelFiles.attribute;
import static io.regionfs.daemon.ModelFiles.seal;
import static io.regionfs.daemon.ModelFiles.sealOf;
import static io.regionfs.daemon.ModelFiles.set;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** When a file is sealed, and what it refuses then. */
class SealTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final ModelFiles made = new ModelFiles();
  private NodeHost one;
  private NodeHost other;

  SealTest() throws IOException {}

  @BeforeEach
  void start() {

    cluster.addAll(2, 16 << 20);
    one = cluster.nodes.get(0);
    other = cluster.nodes.get(1);
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private void assertSealed(ModelFile file, NodeHost... where) {
    for (NodeHost host : where) {
      made.lookUpDirectories(host);
      file.check(host);
      assertFails(Errno.EPERM, () -> file.use(host, O_RDWR, open -> {}));
      assertFails(Errno.EPERM, () -> file.use(host, O_RDONLY | O_TRUNC, open -> {}));
      assertFails(Errno.EPERM, () -> file.truncate(host, 1));
      assertFails(Errno.EPERM, () -> host.files().removeXattr(file.inode, attribute("sealed")));
      assertThat(sealOf(host, file.inode)).isEqualTo("1");
      file.check(host);
    }
  }

  @Test
  void aSealedFileKeepsItsBytesButNotItsName() {
    ModelFile file = made.sealed(one, InodeId.ROOT, 5000);
    assertSealed(file, one, other);
    assertThat(one.files().xattrNames(file.inode)).isEmpty();

    Name old = Objects.requireNonNull(file.place).name();
    other.files().rename(InodeId.ROOT, old, InodeId.ROOT, Name.of("new"), 0);
    file.place = new ModelFile.Place(InodeId.ROOT, Name.of("new"));
    assertSealed(file, one);
    other.files().unlink(InodeId.ROOT, Name.of("new"));
  }

  @Test
  void theAttributeIsASwitchThatCannotBeTurnedOffAgain() {
    ModelFile file = made.create(one, InodeId.ROOT, 100);
    file.close(one);
    set(one, file.inode, "sealed", "false");
    file.use(one, O_RDWR, open -> {});

    set(one, file.inode, "sealed", "True\n");

    assertSealed(file, one, other);
    assertFails(Errno.EPERM, () -> set(one, file.inode, "sealed", "off"));
  }

  @Test
  void aFileThatIsWrittenIsSealedAtItsLastClose() {
    ModelFile file = made.create(one, InodeId.ROOT, 100);
    file.descriptors.put(other, other.files().open(file.inode, O_RDWR, CALLER));
    seal(other, file.inode);
    file.close(one);
    assertThat(sealOf(one, file.inode)).isEqualTo("pending");

    file.write(other, 100, new byte[] {7}, false);
    file.image = file.image.write(100, new byte[] {7});
    file.close(other);
    assertSealed(file, one, other);
  }

  @Test
  void aDirectorySealsItsNewFilesWhetherItIsDelegatedOrNot() {
    InodeId top = made.directory(one, InodeId.ROOT);
    ModelFile earlier = made.create(one, top, 10);
    earlier.close(one);
    seal(one, top);
    InodeId below = made.directory(one, top);
    ModelFile delegated = made.create(one, below, 10);
    delegated.close(one);
    assertSealed(delegated, one, other);

    ModelFile shared = made.create(other, below, 0);
    shared.close(other);
    assertSealed(shared, other, one);

    one.files().removeXattr(top, attribute("sealed"));
    ModelFile later = made.create(one, top, 10);
    later.close(one);
    later.truncate(one, 0);
    earlier.truncate(one, 0);
  }

  @Test
  void aFileWhoseWriterWasLostIsNotSealed() {
    InodeId directory = made.directory(other, InodeId.ROOT);
    set(other, directory, "home", other.name);
    seal(other, directory);
    ModelFile file = made.create(one, directory, 100);
    file.check(other);
    one.kill();
    file.descriptors.clear();
    cluster.startAgain(one);
    cluster.eventually(
        () -> assertThat(other.metadata().attributes(file.inode).atHome()).isFalse());
    assertThat(sealOf(other, file.inode)).isEqualTo("pending");

    file.use(other, O_RDWR, open -> {});
    assertSealed(file, other);
  }

  @Test
  void onlyOneIsAValue() {
    assertFails(Errno.EINVAL, () -> set(one, InodeId.ROOT, "sealed", "maybe"));
  }
}
