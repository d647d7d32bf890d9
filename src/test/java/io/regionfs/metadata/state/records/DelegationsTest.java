package io.regionfs.metadata.state.records;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileType;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Directories that a node has for itself, as the service knows them. */
class DelegationsTest {
  private static final int NODE = 1;
  private static final int BACKUP = 2;
  private static final long JOURNAL = 4711;
  private static final int FILES = 3_000;

  private final Tree tree = new Tree();
  private long directory;
  private long number;

  @BeforeEach
  void delegate() {
    tree.join("a", NODE);
    number = Tree.inode(tree.run(Operation.newBuilder().setReserveInodes(100)));
    directory =
        Tree.inode(
            tree.create(
                Tree.creation(ROOT, "d", FileType.FILE_TYPE_DIRECTORY)
                    .setDelegateTo(NODE)
                    .setJournal(JOURNAL)));
  }

  private Delegated.Builder batch(long first) {
    return Delegated.newBuilder().setNode(NODE).setJournal(JOURNAL).setFirst(first);
  }

  /** What the node has done: one new file. */
  private Command created(String name) {
    return Command.newBuilder()
        .setStamp(ProtoConversions.time(tree.now()))
        .setNewInode(number++)
        .setOperation(
            Operation.newBuilder()
                .setCreate(Tree.creation(directory, name, FileType.FILE_TYPE_FILE)))
        .build();
  }

  private Reply send(Delegated.Builder batch) {
    return tree.run(Operation.newBuilder().setDelegated(batch));
  }

  private int holder() {
    return tree.namespace.inodes().delegations().holder(directory);
  }

  @Test
  void othersWaitForTheReturn() {
    long before = tree.namespace.fingerprint();
    Reply refused = tree.create(Tree.creation(directory, "x", FileType.FILE_TYPE_FILE));
    assertThat(refused.getErrno()).isEqualTo(Errno.EAGAIN.code());
    assertThat(refused.getDelegatedList()).containsExactly(directory);
    assertThat(Tree.errno(tree.rmdir(ROOT, "d"))).isEqualTo(Errno.EAGAIN);
    assertThat(tree.namespace.fingerprint()).isEqualTo(before);
    send(batch(1).addReturned(directory));
    assertThat(holder()).isZero();
    assertThat(tree.rmdir(ROOT, "d").getErrno()).isZero();
  }

  /** Every command that has a field for an inode, with this one in it. */
  private static List<Operation> commandsOn(long inode) {
    List<Operation> all = new ArrayList<>();
    for (FieldDescriptor kind : Operation.getDescriptor().getOneofs().get(0).getFields()) {
      if (kind.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
        Message.Builder command = Operation.newBuilder().newBuilderForField(kind);
        FieldDescriptor field = kind.getMessageType().findFieldByName("inode");
        if (field != null) {
          all.add(
              Operation.newBuilder()
                  .setField(kind, command.setField(field, inode).build())
                  .build());
        }
      }
    }
    all.add(Operation.newBuilder().setEndExport(inode).build());
    return all;
  }

  @Test
  void noCommandReachesAFileThatTheHolderMade() {
    tree.revision = CommandRevision.LATEST;
    Command made = created("x");
    send(batch(1).addCommands(made));
    List<Operation> commands = commandsOn(made.getNewInode());
    commands.removeIf(Operation::hasRequestAllowance); // changes only what counts for quotas
    commands.removeIf(Operation::hasReturnLockRight); // a delegated file has none
    commands.removeIf(Operation::hasMakeRoom); // the leader answers it; it is never in the log
    assertThat(commands).anyMatch(Operation::hasMoveFile).anyMatch(Operation::hasTakeHome);
    for (Operation command : commands) {
      assertThat(tree.run(command.toBuilder()).getDelegatedList())
          .as("%s", command.getOperationCase())
          .containsExactly(made.getNewInode());
    }
    send(batch(2).addReturned(directory));
    assertThat(tree.namespace.inodes().delegations().isEmpty()).isTrue();
  }

  @Test
  void inOldLogsOnlyDirectoriesAreDelegated() {
    Command made = created("x");
    send(batch(1).addCommands(made));
    assertThat(tree.open(made.getNewInode(), NODE, false).getErrno()).isZero();
  }

  @Test
  void aSnapshotKeepsWhichFilesAreDelegated() throws IOException {
    tree.revision = CommandRevision.LATEST;
    long first = Tree.inode(tree.run(Operation.newBuilder().setReserveInodes(60_000)));
    number = first;
    Delegated.Builder batch = batch(1);
    for (int i = 0; i < 60_000; i++) {
      batch.addCommands(created("f" + i));
    }
    send(batch);
    MetaReplicaState replicaState = new MetaReplicaState();
    tree.history.forEach(replicaState::apply);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    long[] held = replicaState.read(names -> names.inodes().delegations().of(NODE).toArray());
    assertThat(held).hasSize(60_001).startsWith(directory, first).endsWith(number - 1);
  }

  @Test
  void aHolderIsNotForgottenHoweverLongItIsAway() {
    tree.revision = CommandRevision.LATEST;
    send(batch(1));
    tree.expire(NODE);
    tree.later(Duration.ofDays(2));
    tree.join("b", 2);
    assertThat(tree.join("a", NODE).getJoined().getNode()).isEqualTo(NODE);
  }

  @Test
  void commandsCountOnce() {
    Command x = created("x");
    Command y = created("y");
    Command z = created("z");
    assertThat(send(batch(1).addCommands(x).addCommands(y)).getErrno()).isZero();
    assertThat(send(batch(2).addCommands(y).addCommands(z)).getErrno()).isZero();
    assertThat(tree.list(directory)).hasSize(3);
    assertThat(Tree.inode(tree.lookup(directory, "z"))).isEqualTo(z.getNewInode());
  }

  @Test
  void anIdleNodeThatEndsLeavesThemFree() {
    send(batch(1).addCommands(created("x")).setIdle(true));
    tree.expire(NODE);
    assertThat(holder()).isZero();
    tree.join("a", NODE);
    Reply late = send(batch(2).addCommands(created("y")));
    assertThat(Tree.errno(late)).isEqualTo(Errno.ENOENT);
    assertThat(tree.list(directory)).hasSize(1);
  }

  @Test
  void anotherNodeThatEndsHasThemStill() {
    send(batch(1).addCommands(created("x")));
    tree.expire(NODE);
    assertThat(holder()).isEqualTo(NODE);
    assertThat(Tree.errno(send(batch(2).addCommands(created("y"))))).isEqualTo(Errno.ESTALE);
    tree.join("a", NODE);
    assertThat(send(batch(2).addCommands(created("y"))).getErrno()).isZero();
    assertThat(tree.list(directory)).hasSize(2);
  }

  /** A second node has the journal of the first under this id. */
  private JournalBackupHosts backedUp(long id) {
    tree.join("b", BACKUP);
    JournalBackupHosts backups = JournalBackupHosts.newBuilder().setId(id).addHosts(BACKUP).build();
    assertThat(send(batch(1).setBackups(backups)).getJournalBackups()).isEqualTo(backups);
    return backups;
  }

  private static Delegated.Builder allSent(JournalBackupHosts backups) {
    return Delegated.newBuilder().setNode(NODE).setSentBy(BACKUP).setBackups(backups);
  }

  @Test
  void onlyTheLatestBackupFreesTheDirectoriesOfANodeThatHasEnded() {
    JournalBackupHosts earlier = backedUp(1);
    JournalBackupHosts latest = backedUp(2);
    Command first = created("x");
    send(batch(1).addCommands(first).setBackups(latest));
    tree.expire(NODE);

    send(allSent(earlier));
    assertThat(holder()).isEqualTo(NODE);
    send(batch(1).addCommands(first).addCommands(created("y")).setSentBy(BACKUP));
    send(allSent(latest));

    assertThat(holder()).isZero();
    assertThat(tree.list(directory)).hasSize(2);
    assertThat(Tree.errno(send(batch(3).addCommands(created("z"))))).isEqualTo(Errno.ENOENT);
  }

  @Test
  void aNewProcessWaitsForTheBackupAndASnapshotRemembersThatItHasSent() throws IOException {
    JournalBackupHosts backups = backedUp(1);
    Delegated.Builder all = Delegated.newBuilder().setNode(NODE).setAllReturned(true);
    assertThat(send(all.setAfterBackups(true)).getJournalBackups().getHostsList())
        .containsExactly(BACKUP);
    send(allSent(backups));
    send(batch(1).setBackups(backups)); // the node has not noticed yet
    assertThat(holder()).isEqualTo(NODE);

    MetaReplicaState replicaState = new MetaReplicaState();
    tree.history.forEach(replicaState::apply);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(replicaState.<Long>read(Namespace::fingerprint))
        .isEqualTo(tree.namespace.fingerprint());
    tree.expire(NODE);
    assertThat(holder()).isZero();
  }

  /** Their numbers are smaller than those that the snapshot begins with. */
  @Test
  void aSnapshotHasNoFilesThatCameAfterIt() throws IOException {
    for (int i = 0; i < FILES; i++) {
      tree.create(Tree.creation(ROOT, "f" + i, FileType.FILE_TYPE_FILE));
    }
    MetaReplicaState replicaState = new MetaReplicaState();
    tree.history.forEach(replicaState::apply);
    long before = replicaState.read(Namespace::fingerprint);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      Delegated.Builder batch = batch(1).addCommands(created("x")).addCommands(created("y"));
      replicaState.apply(
          Command.newBuilder()
              .setStamp(ProtoConversions.time(tree.now()))
              .setOperation(Operation.newBuilder().setDelegated(batch))
              .build());
      snapshot.writeTo(bytes);
    }
    long after = replicaState.read(Namespace::fingerprint);
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(replicaState.<Long>read(Namespace::fingerprint))
        .isEqualTo(before)
        .isNotEqualTo(after);
    int holder = replicaState.read(names -> names.inodes().delegations().holder(directory));
    assertThat(holder).isEqualTo(NODE);
  }
}
