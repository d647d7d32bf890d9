package io.regionfs.daemon;

import static io.regionfs.daemon.FileImage.PAGE;
import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A file of two stripes that loses its second part, or its writer. */
class HurtPartsTest {
  private static final int MEMORY_BYTES = 2 << 20;
  private static final int STRIPE = 64 << 10;

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private NodeHost home;
  private NodeHost second;
  private ModelFile file;

  HurtPartsTest() throws IOException {}

  @BeforeEach
  void makeFile() {
    home = cluster.add(MEMORY_BYTES, "dirsync");
    second = cluster.add(MEMORY_BYTES, "dirsync");
    byte[] attribute = "user.regionfs.stripe".getBytes(UTF_8);
    home.files().setXattr(InodeId.ROOT, attribute, "2x64K".getBytes(UTF_8), 0, CALLER);
    ModelFile.Place place = new ModelFile.Place(InodeId.ROOT, Name.of("f"));
    InodeId inode = home.files().makeFile(InodeId.ROOT, place.name(), 0666, CALLER).inode();
    file = new ModelFile(inode, place);
    file.write(home, 0, new byte[] {1, 2, 3}, false);
    assertThat(home.files().attributes(inode).layout().primaries())
        .containsExactly(home.id(), second.id());
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private List<Integer> emptyParts() {
    var root = new FileMessages.ListDirectories(List.of(InodeId.ROOT.value()), 0, List.of());
    return operator.tree().list(root).entries().get(0).emptyParts();
  }

  @Test
  void aPartIsEmptyOnlyIfTheSizeIsCertainAndEndsBeforeIt() {
    file.write(home, STRIPE - 1, new byte[1], false);
    cluster.eventually(() -> assertThat(emptyParts()).containsExactly(1));

    file.write(home, STRIPE, new byte[1], false);
    assertThat(emptyParts()).isEmpty();
  }

  @Test
  void noPartIsEmptyWhileTheFileIsOpenForWriting() {
    file.descriptors.put(home, home.files().open(file.inode, O_RDWR, CALLER));

    assertThat(emptyParts()).isEmpty();
  }

  @Test
  void aListingShowsThePartsOfAFileThatIsBeingChanged() {
    cluster.awaitRenewals();
    assertThat(second.files().attributes(file.inode).size()).isEqualTo(3); // for a lease
    Runnable release = cluster.network.hold(call -> call.request().hasRecall());
    AttributeChange chmod = new AttributeChange(0600, null, null, null, null, null);
    var changed = cluster.inBackground(() -> home.files().setAttributes(file.inode, chmod));
    cluster.pass(Duration.ofMillis(300));

    var listed = cluster.inBackground(this::emptyParts);
    cluster.pass(Duration.ofMillis(300));
    assertThat(changed).isNotDone();
    release.run();

    assertThat(cluster.join(listed)).containsExactly(1);
  }

  @Test
  void aMoveReportsOnlyTheBytesOfItsPart() throws Exception {
    file.write(home, 0, new byte[3 * STRIPE + 5], false);
    NodeHost third = cluster.add(MEMORY_BYTES, "dirsync");

    var first = operator.move(file.inode, home.id(), third.name);
    var other = operator.move(file.inode, second.id(), home.name);

    assertThat(first.get(0).onePart()).isTrue();
    assertThat(first.getLast().size()).isEqualTo(2 * STRIPE);
    assertThat(other.getLast().size()).isEqualTo(STRIPE + 5);
  }

  @Test
  void theSizeOfAFileWhoseHomeIsLostWhileItIsWrittenHasNoLease() {
    file.descriptors.put(second, second.files().open(file.inode, O_RDWR, CALLER));
    file.write(second, 3, new byte[1], false);
    assertThat(second.files().attributes(file.inode).size()).isEqualTo(4);
    assertThat(second.files().isSizeOutdated(file.inode)).isFalse();
    home.stop();
    home.loseMemory();
    cluster.startAgain(home);
    assertThat(second.files().attributes(file.inode).size()).isEqualTo(3);
    assertThat(second.files().isSizeOutdated(file.inode)).isTrue();
    assertThat(second.files().leasedNanos(file.inode)).isZero();
  }

  @Test
  void checkPassesOverAFileThatIsRemovedMeanwhile() {
    home.files().unlink(InodeId.ROOT, Name.of("f"));
    cluster.eventually(() -> assertThat(second.lent().status().regions()).isZero());
    assertThat(operator.differentBackups(file.inode)).isZero();
  }

  @Test
  void aRefusalOfAnotherHostNamesItsErrorOnce() {
    assertThatThrownBy(() ->
            file.use(second, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE, 0, 1 << 30)))
        .hasMessageStartingWith("ENOSPC: ")
        .hasMessageNotContaining("ENOSPC: ENOSPC");
  }

  @Test
  void theHostThatHasLostItsPartReadsTheOther() {
    second.stop();
    second.loseMemory();
    cluster.startAgain(second);

    assertThat(file.read(second, 0, PAGE)).containsExactly(1, 2, 3);
  }

  @Test
  void theMemoryOfAllPartsCountsWhenTheWriterHasDied() {
    NodeHost writer = cluster.add(MEMORY_BYTES, "dirsync");
    file.descriptors.put(writer, writer.files().open(file.inode, O_RDWR, CALLER));
    file.use(writer, O_RDWR, open -> open.allocate(FallocateMode.ALLOCATE, 0, 4 * STRIPE));

    writer.kill();
    cluster.awaitLeaseEnd(writer);

    cluster.eventually(
        () -> assertThat(operator.metadata().attributes(file.inode).atHome()).isFalse());
    assertThat(home.files().attributes(file.inode).allocatedBytes()).isEqualTo(4 * STRIPE);
  }
}
