package io.regionfs.daemon;

import static io.regionfs.daemon.FileImage.PAGE;
import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The memory and size of files, in cases that {@link LayoutModelTest} meets only by chance. */
class FileMemoryTest {
  private static final int MEMORY_BYTES = 2 << 20;

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private NodeHost home;
  private NodeHost other;
  private ModelFile file;

  FileMemoryTest() throws IOException {}

  @BeforeEach
  void makeFile() {
    home = cluster.add(MEMORY_BYTES, "dirsync");
    other = cluster.add(MEMORY_BYTES, "dirsync");
    file = make("f");
  }

  private ModelFile make(String name) {
    ModelFile.Place place = new ModelFile.Place(InodeId.ROOT, Name.of(name));
    InodeId inode = home.files().makeFile(InodeId.ROOT, place.name(), 0666, CALLER).inode();
    ModelFile made = new ModelFile(inode, place);
    made.write(home, 0, new byte[] {1, 2, 3}, false);
    return made;
  }

  private ModelFile makeStriped() {
    byte[] attribute = "user.regionfs.stripe".getBytes(UTF_8);
    home.files().setXattr(InodeId.ROOT, attribute, "2x64K".getBytes(UTF_8), 0, CALLER);
    ModelFile striped = make("striped");
    assertThat(home.files().attributes(striped.inode).layout().isStriped()).isTrue();
    return striped;
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  @Test
  void aWriteBeyondTheEndLeavesTheWholeGapAHole() {
    file.write(other, 8 * PAGE, new byte[] {4}, false);

    assertThat(home.lent().status().allocatedBytes()).isEqualTo(2 * PAGE);
  }

  @Test
  void reservedMemoryBeyondTheEndMovesWithTheFile() {
    file.use(home, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, 8 * PAGE, PAGE));

    assertThat(cluster.operator().move(file.inode, home, other)).isEmpty();

    assertThat(other.lent().status().allocatedBytes()).isEqualTo(2 * PAGE);
    assertThat(other.files().attributes(file.inode).size()).isEqualTo(3);
  }

  @Test
  void aWriteOverStripesThatFindsNoMemoryKeepsNone() {
    ModelFile striped = makeStriped();
    int filled = MEMORY_BYTES - 8 * PAGE;
    file.use(home, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE, 0, filled));

    assertThatThrownBy(() -> striped.write(home, 0, new byte[32 * PAGE - 1], false))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));

    assertThat(striped.read(other, 0, PAGE)).containsExactly(1, 2, 3);
    cluster.eventually(() -> assertThat(other.lent().status().allocatedBytes()).isZero());
  }

  @Test
  void aStripedFileShowsItsSizeWhileAnotherPartIsAway() {
    ModelFile striped = makeStriped();
    other.kill();
    cluster.awaitLeaseEnd(other);

    striped.write(home, 3, new byte[] {4}, false);

    assertThat(home.files().attributes(striped.inode).size()).isEqualTo(4);
  }

  @Test
  void aRangeThatFindsNoMemoryIsNotZeroed() {
    assertThatThrownBy(() ->
            file.use(
                home, O_RDWR, open -> open.allocate(FallocateMode.ZERO_RANGE, 0, 4 * MEMORY_BYTES)))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));

    assertThat(file.read(other, 0, PAGE)).containsExactly(1, 2, 3);
  }
}
