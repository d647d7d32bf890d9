package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFile.O_TRUNC;
import static io.regionfs.daemon.SealedCluster.assertFails;
import static io.regionfs.daemon.SealedCluster.attribute;
import static io.regionfs.daemon.SealedCluster.seal;
import static io.regionfs.daemon.SealedCluster.sealOf;
import static io.regionfs.daemon.SealedCluster.set;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** When a file is sealed, and what it refuses then. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SealTest {
  private SealedCluster hosts;
  private Host one;
  private Host other;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    hosts = new SealedCluster();
    hosts.addHosts(directory, 2, 16 << 20);
    one = hosts.host(0);
    other = hosts.host(1);
  }

  @AfterAll
  void stop() {
    hosts.close();
  }

  private void assertSealed(ModelFile file, Host... where) {
    for (Host host : where) {
      hosts.lookUpDirectories(host);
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
    ModelFile file = hosts.sealed(one, InodeId.ROOT, 5000);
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
    ModelFile file = hosts.create(one, InodeId.ROOT, 100);
    file.close(one);
    set(one, file.inode, "sealed", "false");
    file.use(one, O_RDWR, open -> {});

    set(one, file.inode, "sealed", "True\n");

    assertSealed(file, one, other);
    assertFails(Errno.EPERM, () -> set(one, file.inode, "sealed", "off"));
  }

  @Test
  void aFileThatIsWrittenIsSealedAtItsLastClose() {
    ModelFile file = hosts.create(one, InodeId.ROOT, 100);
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
    InodeId top = hosts.directory(one, InodeId.ROOT);
    ModelFile earlier = hosts.create(one, top, 10);
    earlier.close(one);
    seal(one, top);
    InodeId below = hosts.directory(one, top);
    ModelFile delegated = hosts.create(one, below, 10);
    delegated.close(one);
    assertSealed(delegated, one, other);

    ModelFile shared = hosts.create(other, below, 0);
    shared.close(other);
    assertSealed(shared, other, one);

    one.files().removeXattr(top, attribute("sealed"));
    ModelFile later = hosts.create(one, top, 10);
    later.close(one);
    later.truncate(one, 0);
    earlier.truncate(one, 0);
  }

  @Test
  void aFileWhoseWriterWasLostIsNotSealed() throws Exception {
    InodeId directory = hosts.directory(other, InodeId.ROOT);
    set(other, directory, "home", other.name());
    seal(other, directory);
    ModelFile file = hosts.create(one, directory, 100);
    file.check(other);
    one.kill();
    file.descriptors.clear();
    one.start();
    hosts.cluster.eventually(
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
