package io.regionfs.daemon;

import static io.regionfs.daemon.FileImage.PAGE;
import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The memory and size of files, in cases that {@link LayoutModelTest} meets only by chance. */
class FileMemoryTest {
  private static final int MEMORY_BYTES = 2 << 20;
  private static final List<String> OPTIONS = List.of("nopassthrough", "dirsync");

  private final InProcessCluster cluster = new InProcessCluster();
  private Host home;
  private Host other;
  private ModelFile file;

  FileMemoryTest() throws IOException {}

  @BeforeEach
  void makeFile(@TempDir Path directory) throws Exception {
    home = cluster.add(directory, MEMORY_BYTES, OPTIONS);
    other = cluster.add(directory, MEMORY_BYTES, OPTIONS);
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
  void close() {
    cluster.close();
  }

  @Test
  void aWriteBeyondTheEndLeavesTheWholeGapAHole() {
    file.write(other, 8 * PAGE, new byte[] {4}, false);

    assertThat(home.memory().allocatedBytes()).isEqualTo(2 * PAGE);
  }

  @Test
  void reservedMemoryBeyondTheEndMovesWithTheFile() throws InterruptedException {
    file.use(home, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, 8 * PAGE, PAGE));

    assertThat(cluster.move(file.inode, home, other)).isEmpty();

    assertThat(other.memory().allocatedBytes()).isEqualTo(2 * PAGE);
    assertThat(other.files().attributes(file.inode).size()).isEqualTo(3);
  }

  @Test
  void aWriteOverStripesThatFindsNoMemoryKeepsNone() throws InterruptedException {
    ModelFile striped = makeStriped();
    int filled = MEMORY_BYTES - 8 * PAGE;
    file.use(home, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE, 0, filled));

    assertThatThrownBy(() -> striped.write(home, 0, new byte[32 * PAGE - 1], false))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));

    assertThat(striped.read(other, 0, PAGE)).containsExactly(1, 2, 3);
    cluster.eventually(() -> assertThat(other.memory().allocatedBytes()).isZero());
  }

  @Test
  void aStripedFileShowsItsSizeWhileAnotherPartIsAway() throws InterruptedException {
    ModelFile striped = makeStriped();
    other.kill();
    cluster.endLease(other);

    striped.write(home, 3, new byte[] {4}, false);

    assertThat(home.files().attributes(striped.inode).size()).isEqualTo(4);
  }

  @Test
  void aRangeThatFindsNoMemoryIsNotZeroed() {
    assertThatThrownBy(
            () ->
                file.use(
                    home,
                    O_RDWR,
                    open -> open.allocate(FallocateMode.ZERO_RANGE, 0, 4 * MEMORY_BYTES)))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));

    assertThat(file.read(other, 0, PAGE)).containsExactly(1, 2, 3);
  }
}
