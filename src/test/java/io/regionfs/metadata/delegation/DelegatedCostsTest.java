package io.regionfs.metadata.delegation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.simulation.NodeHost;
import java.time.Duration;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

/** The calls and transfers of one host's work outside its private trees. */
class DelegatedCostsTest extends DelegationScript {
  private static final int DIRECTORIES = 12;
  private static final int FILES = 40 * DIRECTORIES;

  private final NodeHost worker = add("noatime");
  private final NodeHost other = add("noatime");
  private final InodeId tree = mkdir(other, InodeId.ROOT, "tree");

  /**
   * @param calls to the service, without the batches of the journal
   */
  private record Costs(long calls, long transfers) {}

  DelegatedCostsTest() {
    for (int i = 0; i < DIRECTORIES; i++) {
      mkdir(other, tree, "d" + i);
    }
  }

  private static InodeId find(NodeHost node, InodeId directory, String name) {
    return node.metadata().lookup(directory, Name.of(name)).inode();
  }

  /** Takes the step for the directory and name of each file. */
  private Costs walk(NodeHost node, BiConsumer<InodeId, String> step) {
    cluster.pass(Duration.ofSeconds(3));
    calls.clear();
    long before = cluster.network.transfers();
    for (int i = 0; i < FILES; i++) {
      step.accept(find(node, tree, "d" + i * DIRECTORIES / FILES), "f" + i);
    }
    return new Costs(
        calls.stream().filter(call -> !call.request().getOperation().hasDelegated()).count(),
        cluster.network.transfers() - before);
  }

  private Costs fill(NodeHost node) {
    return walk(node, (directory, name) -> new Files(node.files()).make(directory, name, "text"));
  }

  private Costs linkInto(InodeId target) {
    return walk(
        worker,
        (directory, name) ->
            worker.files().link(find(worker, directory, name), target, Name.of(name)));
  }

  private static void assertOneTransferEach(Costs costs) {
    assertThat(costs.calls).isLessThan(FILES / 8);
    assertThat(costs.transfers).isBetween(FILES * 9L / 10, (long) FILES);
  }

  @Test
  void aChangeInTheRootCostsOneTransfer() {
    Files files = new Files(worker.files());
    assertOneTransferEach(
        walk(worker, (directory, name) -> files.make(InodeId.ROOT, name, "text")));
    assertOneTransferEach(
        walk(worker, (directory, name) -> worker.files().unlink(InodeId.ROOT, Name.of(name))));
  }

  @Test
  void removingAnotherHostsFileCostsOneTransfer() {
    fill(other);
    assertOneTransferEach(
        walk(worker, (directory, name) -> worker.files().unlink(directory, Name.of(name))));
  }

  @Test
  void aLinkToAnotherHostsFileCostsOneTransfer() {
    fill(other);
    InodeId links = mkdir(worker, InodeId.ROOT, "links");

    assertOneTransferEach(linkInto(links));

    worker.kill();
    worker.loseMemory();
    walk(
        other,
        (directory, name) ->
            assertThat(other.files().lookup(directory, Name.of(name)).links()).isEqualTo(2));
    assertThat(names(other, links)).hasSize(FILES);
  }

  @Test
  void noDirectoryIsAcquiredForFilesThatStayWithTheService() {
    InodeId first = mkdir(other, InodeId.ROOT, "first");
    walk(
        other,
        (directory, name) ->
            other.files().link(file(other, directory, name), first, Name.of(name)));

    linkInto(mkdir(worker, InodeId.ROOT, "second"));

    assertThat(holderOf(find(worker, tree, "d0"))).isEqualTo(NodeId.NONE);
  }

  @Test
  void aDirectoryThatIsBeingFilledIsSoonReserved() {
    Costs costs = fill(worker);
    assertThat(costs.transfers).isLessThan(2 * ReservedTrees.CHANGES_PER_BATCH * DIRECTORIES);
  }

  /** As git status does. */
  @Test
  void lookingUpAllFilesCostsTwoCallsForADirectory() {
    fill(other);
    Costs costs = walk(worker, (directory, name) -> find(worker, directory, name));
    assertThat(costs.calls).isLessThan(2 * DIRECTORIES + 15);
  }

  @Test
  void replicatedFilesAreReadAtHomeWithoutACall() {
    InodeId copied = mkdir(worker, InodeId.ROOT, "copied");
    worker
        .files()
        .setXattr(
            copied, "user.regionfs.replicas".getBytes(UTF_8), "2".getBytes(UTF_8), 0, Files.CALLER);
    InodeId below = mkdir(worker, copied, "below");
    Files files = new Files(worker.files());
    walk(worker, (directory, name) -> files.make(below, name, "text"));

    Costs costs = walk(worker, (directory, name) -> files.content(find(worker, below, name)));
    assertThat(costs.calls).isZero();
    assertThat(costs.transfers).as("checks of backups in the background").isLessThan(FILES / 10);
  }
}
