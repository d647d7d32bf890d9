package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileType;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.junit.jupiter.api.Test;

/** The room that quotas reserve for nodes, and what ends it. */
class HostAllowancesTest {
  private static final int NODE = 1;
  private static final long JOURNAL = 77;

  private final Tree tree = new Tree();
  private final long limited;
  private final long held;

  HostAllowancesTest() {
    tree.join("a", 1);
    limited = inode(tree.directory(ROOT, "limited"));
    tree.quota(limited, 81);
    held = inode(tree.create(delegated("held").setTakesAllowances(true)));
  }

  private Create.Builder delegated(String name) {
    return Tree.creation(limited, name, FileType.FILE_TYPE_DIRECTORY)
        .setDelegateTo(NODE)
        .setJournal(JOURNAL);
  }

  private Reply send(Delegated.Builder batch) {
    return tree.run(Operation.newBuilder().setDelegated(batch.setNode(NODE)));
  }

  private long ask(long kept, long least) {
    HostAllowance.Builder ask = HostAllowance.newBuilder().setQuota(limited);
    ask.getReservedBuilder().setInodes(kept);
    ask.getLeastBuilder().setInodes(least);
    ask.getMostBuilder().setInodes(1000);
    Delegated.Builder batch = Delegated.newBuilder().setJournal(JOURNAL).setFirst(1);
    batch.getAllowancesBuilder().addAllowances(ask);
    return send(batch).getHostAllowances().getAllowances(0).getReserved().getInodes();
  }

  private long left(Namespace namespace) {
    Quotas quotas = namespace.inodes().quotas();
    return quotas.left(quotas.ofDirectory(limited)).inodes();
  }

  private void releaseIfAbsent() {
    send(Delegated.newBuilder().setAllReturned(true).setIfAbsent(true));
  }

  @Test
  void aNodeGetsAnEighthAheadHoweverOftenItAsks() {
    assertThat(ask(0, 1)).isEqualTo(10);
    assertThat(ask(0, 1)).isEqualTo(10);
    assertThat(ask(10, 1)).isEqualTo(10);
    assertThat(ask(10, 81)).isEqualTo(10);
    assertThat(ask(10, 80)).isEqualTo(80);
    assertThat(Tree.errno(tree.file(limited, "file"))).isEqualTo(Errno.EDQUOT);
  }

  @Test
  void anOlderNodeGetsNoDirectoryUnderAQuota() {
    assertThat(tree.create(delegated("other")).hasDelegation()).isFalse();
  }

  @Test
  void theAllowanceOfALostNodeEndsWithItsDirectories() {
    ask(0, 1);
    tree.expire(NODE);
    assertThat(left(tree.namespace)).isEqualTo(70);

    releaseIfAbsent();

    assertThat(left(tree.namespace)).isEqualTo(80);
  }

  @Test
  void theAllowanceOfALostNodeCanEndBeforeItsDirectories() {
    ask(0, 1);
    Delegated.Builder end =
        Delegated.newBuilder().setIfAbsent(true).setAllowances(HostAllowanceList.newBuilder());
    send(end);
    assertThat(left(tree.namespace)).isEqualTo(70);
    tree.expire(NODE);
    send(end);
    assertThat(left(tree.namespace)).isEqualTo(80);
    assertThat(tree.namespace.inodes().delegations().holder(held)).isEqualTo(NODE);
  }

  @Test
  void aSnapshotKnowsWhichJournalItsBackupsHaveNotSent() throws IOException {
    Delegations.Holder holder = tree.namespace.inodes().delegations().holderOf(NODE);
    holder.carriedOut(5);
    holder.setBackups(JournalBackupHosts.newBuilder().setId(9).addHosts(2).build());
    tree.expire(NODE);
    releaseIfAbsent();
    Namespace read = fromSnapshot();
    assertThat(read.inodes().delegations().lastOfUnheard(NODE, JOURNAL)).isEqualTo(5);
    assertThat(read.fingerprint()).isEqualTo(tree.namespace.fingerprint());
  }

  @Test
  void aNodeThatHasJustReturnedIsNotReleased() {
    ask(0, 1);
    tree.expire(NODE);
    tree.join("a", 1);

    releaseIfAbsent();

    assertThat(tree.namespace.inodes().delegations().holder(held)).isEqualTo(NODE);
  }

  private Namespace fromSnapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (SnapshotWriter writer =
        new SnapshotWriter(new ReentrantReadWriteLock(), tree.namespace, 10)) {
      writer.writeTo(bytes);
    }
    return SnapshotReader.read(new ByteArrayInputStream(bytes.toByteArray()));
  }

  @Test
  void aSnapshotHasTheAllowances() throws IOException {
    ask(0, 1);
    Namespace read = fromSnapshot();
    assertThat(left(read)).isEqualTo(70);
    assertThat(read.fingerprint()).isEqualTo(tree.namespace.fingerprint());
  }
}
