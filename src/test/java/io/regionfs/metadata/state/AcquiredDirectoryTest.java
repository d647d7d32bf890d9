package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.legacy.LegacyTrees;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Close;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Link;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.SetXattr;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Existing directories that a node gets for itself. */
class AcquiredDirectoryTest {
  private static final int NODE = 1;
  private static final int OTHER = 2;
  private static final long JOURNAL = 4711;
  private static final int STEPS = 1_500;
  private static final int NAMES = 12;

  private final Tree tree = new Tree();
  private final DelegatedNamespace part = new DelegatedNamespace(NODE);
  private final JournalEpoch.Builder holder =
      JournalEpoch.newBuilder().setNode(NODE).setJournal(JOURNAL).setEpoch(1);
  private final List<Command> unsent = new ArrayList<>();
  private long top;
  private long number;
  private long sent;

  @BeforeEach
  void start() {
    tree.join("a", NODE);
    tree.join("b", OTHER);
    top = Tree.inode(tree.directory(ROOT, "top"));
  }

  /** A whole tree, as in the logs of older releases. */
  private long acquire(long directory) {
    Reply reply =
        tree.run(
            Operation.newBuilder()
                .setAcquire(
                    Acquire.newBuilder()
                        .setNode(NODE)
                        .setJournal(JOURNAL)
                        .setDirectory(directory)));
    assertThat(reply.getErrno()).as(reply.getDetail()).isZero();
    return reply.getAcquired().getDirectory();
  }

  private List<Long> acquire(List<Long> inodes) {
    AcquireInodes.Builder request =
        AcquireInodes.newBuilder().setHolder(holder).addAllInodes(inodes);
    return tree.run(Operation.newBuilder().setAcquireInodes(request)).getAcquired().getInodesList();
  }

  private DelegatedPart fetch(List<Long> inodes) {
    return DelegatedRecords.of(tree.namespace.inodes(), inodes, 0);
  }

  private Reply send(Delegated.Builder batch) {
    return tree.run(Operation.newBuilder().setDelegated(batch.setNode(NODE)));
  }

  private int holder(long inode) {
    return tree.namespace.inodes().delegations().holder(inode);
  }

  @Test
  void filesThatOthersKnowWaitForTheReturn() {
    long file = Tree.inode(tree.file(top, "x"));
    long below = Tree.inode(tree.directory(top, "below"));
    long deep = Tree.inode(tree.file(below, "deep"));
    assertThat(acquire(top)).isEqualTo(top);
    assertThat(tree.open(file, OTHER, false).getDelegatedList()).containsExactly(file);
    assertThat(tree.close(deep, OTHER).getDelegatedList()).containsExactly(deep);
    assertThat(tree.set(SetAttributes.newBuilder().setInode(deep)).getDelegatedList())
        .containsExactly(deep);
    send(Delegated.newBuilder().setJournal(JOURNAL).setFirst(1).addReturned(top));
    assertThat(tree.open(file, OTHER, false).getErrno()).isZero();
    assertThat(holder(below)).isEqualTo(NODE);
    assertThat(holder(deep)).isEqualTo(NODE);
  }

  @Test
  void everybodyDropsWhatIsCachedOfIt() {
    long file = Tree.inode(tree.file(top, "x"));
    acquire(top);
    ChangedInodes changedInodes = tree.namespace.changes();
    assertThat(List.of(changedInodes.inode(0), changedInodes.inode(1))).containsExactly(top, file);
  }

  @Test
  void aDirectoryStaysWithTheServiceIfOthersMayUseIt() {
    long file = Tree.inode(tree.file(top, "x"));
    tree.open(file, OTHER, false);
    assertThat(acquire(top)).isZero();
    tree.close(file, OTHER);
    tree.link(file, ROOT, "y");
    assertThat(acquire(top)).as("with a second name").isZero();
    tree.unlink(ROOT, "y");
    tree.open(file, NODE, false);
    tree.run(
        Operation.newBuilder()
            .setLock(
                FileLock.newBuilder()
                    .setInode(file)
                    .setNode(NODE)
                    .setOwner(1)
                    .setKind(LockKind.LOCK_KIND_SHARED)
                    .setLast(9)));
    assertThat(acquire(top)).as("with a lock").isZero();
    tree.close(file, NODE);
    assertThat(acquire(ROOT)).as("the root").isZero();
    assertThat(acquire(file)).as("a file").isZero();
    assertThat(acquire(top)).isEqualTo(top);
  }

  @Test
  void aLargeDirectoryStaysWithTheService() {
    for (int i = 0; i < LegacyTrees.MOST_INODES - 1; i++) {
      tree.file(top, "x" + i);
    }
    assertThat(acquire(top)).isEqualTo(top);
    send(Delegated.newBuilder().setJournal(JOURNAL).setFirst(1).addReturned(top));
    tree.file(top, "one more");
    assertThat(acquire(top)).isZero();
  }

  @Test
  void anUnusedDirectoryIsReturnedWhole() {
    long below = Tree.inode(tree.directory(top, "below"));
    long deep = Tree.inode(tree.file(below, "deep"));
    for (long recalled : List.of(top, below, deep)) {
      acquire(top);
      send(Delegated.newBuilder().addReturned(recalled).setUnused(true));
      assertThat(List.of(holder(top), holder(below), holder(deep))).containsOnly(0);
    }
  }

  /** A late command of the node must not open it again. */
  @Test
  void aClosedJournalStaysClosed() {
    acquire(top);
    tree.expire(NODE);
    tree.join("a", NODE);
    assertThat(acquire(top)).isZero();
    Create.Builder create = Tree.creation(ROOT, "new", FileType.FILE_TYPE_DIRECTORY);
    Reply made = tree.create(create.setDelegateTo(NODE).setJournal(JOURNAL));
    assertThat(made.hasDelegation()).isFalse();
  }

  @Test
  void aLateForwardedCommandDoesNotChangeWhatIsDelegatedAgain() {
    acquire(List.of(top));
    Operation.Builder late =
        Operation.newBuilder()
            .setCreate(Tree.creation(top, "x", FileType.FILE_TYPE_FIFO))
            .setForwarded(Forwarded.newBuilder().setHolder(holder).addDirectories(top));
    sendAndReturn(List.of(top));
    holder.setEpoch(2);
    acquire(List.of(top));

    assertThat(tree.run(late).getDelegatedList()).containsExactly(top);
  }

  /**
   * The node holds any inodes. Its commands reach the service late, after later commands of others,
   * and still have the same result there.
   */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  void bothSidesHaveTheSameState(long seed) {
    Random random = new Random(seed);
    tree.revision = CommandRevision.LATEST;
    Inodes inodes = tree.namespace.inodes();
    number = Tree.inode(tree.run(Operation.newBuilder().setReserveInodes(10 * STEPS)));
    part.add(fetch(acquire(List.of(top))));
    for (int i = 0; i < 2 * STEPS; i++) {
      switch (random.nextInt(20)) {
        case 0, 1, 2 ->
            part.add(
                fetch(acquire(List.of(any(random, inodes, false), any(random, inodes, true)))));
        case 3 -> sendAndReturn(part.withFiles(List.of(any(random, inodes, false))));
        default -> carryOut(operation(random, inodes), random.nextInt(4) == 0);
      }
      if (i % 50 == 0) {
        sendAndReturn(List.of());
        assertThat(inodes.delegations().of(NODE).boxed().toList()).isEqualTo(part.all());
        assertThat(part.record(part.all())).as("step %d", i).isEqualTo(fetch(part.all()));
      }
    }
    assertThat(sent).isGreaterThan(STEPS / 4);
  }

  private void sendAndReturn(List<Long> inodes) {
    part.remove(inodes);
    send(
        Delegated.newBuilder()
            .setJournal(JOURNAL)
            .setFirst(sent + 1)
            .addAllCommands(unsent)
            .addAllReturnedInodes(inodes));
    sent += unsent.size();
    unsent.clear();
    part.committed();
  }

  private void carryOut(Operation.Builder builder, boolean forwards) {
    Operation operation = builder.build();
    List<Long> footprint = part.footprint(CommandDescription.of(operation));
    if (part.knowsAll(footprint) && part.isLocal(CommandDescription.of(operation))) {
      Command command =
          Command.newBuilder()
              .setOperation(operation)
              .setStamp(ProtoConversions.time(tree.now() + number))
              .setNewInode(number++)
              .build();
      part.apply(command);
      unsent.add(command);
    } else if (forwards) {
      List<Long> kept =
          CommandDescription.of(operation).directories().stream().filter(part::holds).toList();
      sendAndReturn(footprint.stream().filter(inode -> !kept.contains(inode)).toList());
      Reply reply =
          tree.run(
              builder.setForwarded(
                  Forwarded.newBuilder().setHolder(holder).addAllDirectories(kept)));
      kept.forEach(
          id -> assertThat(part.follow(id, reply.getForwarded())).isEqualTo(reply.getErrno() == 0));
    } else {
      tree.run(builder);
    }
  }

  // ---- random commands

  private static ByteString name(Random random) {
    return Tree.bytes("n" + random.nextInt(NAMES));
  }

  /** An inode of the tree; the later ones are deeper. */
  private long any(Random random, Inodes inodes, boolean directory) {
    List<Long> all =
        new LegacyTrees(inodes).whole(inodes.directory(top)).stream().map(one -> one.id).toList();
    List<Long> fit = all.stream().filter(id -> !directory || inodes.get(id).isDirectory()).toList();
    return fit.get(random.nextInt(fit.size()));
  }

  private Operation.Builder operation(Random random, Inodes inodes) {
    long directory = any(random, inodes, true);
    long inode = any(random, inodes, false);
    Operation.Builder operation = Operation.newBuilder();
    return switch (random.nextInt(16)) {
      case 0, 1, 2, 3, 4 -> operation.setCreate(creation(random, directory));
      case 5, 6 ->
          operation.setRemove(
              Remove.newBuilder()
                  .setParent(directory)
                  .setName(name(random))
                  .setDirectory(random.nextBoolean()));
      case 7, 8, 9 ->
          operation.setRename(
              Rename.newBuilder()
                  .setOldParent(directory)
                  .setOldName(name(random))
                  .setNewParent(any(random, inodes, true))
                  .setNewName(name(random))
                  .setFlags(random.nextInt(3)));
      case 10 ->
          operation.setSetAttributes(
              SetAttributes.newBuilder()
                  .setInode(inode)
                  .setMode(random.nextInt(010000))
                  .setMtimeNow(random.nextBoolean()));
      case 11 ->
          operation.setSetXattr(
              SetXattr.newBuilder()
                  .setInode(inode)
                  .setName(Tree.bytes("user." + random.nextInt(3)))
                  .setValue(name(random)));
      case 12, 13 ->
          operation.setOpen(
              Open.newBuilder()
                  .setInode(inode)
                  .setNode(NODE)
                  .setWrite(random.nextBoolean() && !inodes.get(inode).isDirectory()));
      case 14 ->
          operation.setLink(
              Link.newBuilder().setInode(inode).setParent(directory).setName(name(random)));
      default ->
          operation.setClose(
              Close.newBuilder()
                  .setInode(inode)
                  .setNode(NODE)
                  .setSettled(Tree.values(inode, random.nextInt(99), tree.now())));
    };
  }

  private static Create.Builder creation(Random random, long directory) {
    FileType type = FileType.forNumber(1 + random.nextInt(7));
    Create.Builder create = Tree.creation(directory, "", type).setName(name(random));
    return type == FileType.FILE_TYPE_FILE && random.nextBoolean()
        ? create.setOpenBy(NODE).setOpenForWrite(random.nextBoolean())
        : create;
  }
}
