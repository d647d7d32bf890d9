package io.regionfs.metadata.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Layout;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.InodeTable;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Command;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Today's state machine on snapshots and commands that commit b45da8c has written, with copies,
 * stripes, moves and fail-overs. See {@link HistoryRecorder}.
 */
class StateBeforeLayoutsTest {
  private record Step(Command command, Reply reply, long fingerprint) {}

  /** One before each round, and one after the last. */
  private final List<ByteArrayInputStream> snapshots = new ArrayList<>();

  private final List<List<Step>> rounds = new ArrayList<>();
  private final MetaReplicaState replicaState = new MetaReplicaState();

  @BeforeEach
  void read() throws IOException {
    try (DataInputStream in =
        new DataInputStream(
            new GZIPInputStream(getClass().getResourceAsStream("/before-layouts/history.gz")))) {
      for (int left = in.readInt(); left > 0; left--) {
        snapshots.add(new ByteArrayInputStream(in.readNBytes(in.readInt())));
        List<Step> steps = new ArrayList<>();
        for (int commands = in.readInt(); commands > 0; commands--) {
          steps.add(
              new Step(
                  Command.parseDelimitedFrom(in), Reply.parseDelimitedFrom(in), in.readLong()));
        }
        rounds.add(steps);
      }
      snapshots.add(new ByteArrayInputStream(in.readNBytes(in.readInt())));
    }
  }

  private byte[] snapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    return bytes.toByteArray();
  }

  private List<Inode> inodes() {
    List<Inode> all = new ArrayList<>();
    InodeTable table = replicaState.read(names -> names.inodes().table());
    for (Inode one = table.after(Tree.ROOT); one != null; one = table.after(one.id)) {
      all.add(one);
    }
    return all;
  }

  /** So old and new replicas agree during an upgrade, and each can send the other a snapshot. */
  @Test
  void repliesFingerprintsAndSnapshotsAreWhatTheyWere() throws IOException {
    for (int round = 0; round < rounds.size(); round++) {
      replicaState.restore(snapshots.get(round));
      for (Step step : rounds.get(round)) {
        assertThat(replicaState.apply(step.command)).as("%s", step.command).isEqualTo(step.reply);
        long fingerprint = replicaState.read(Namespace::fingerprint);
        assertThat(fingerprint).as("%s", step.command).isEqualTo(step.fingerprint);
      }
      ByteArrayInputStream next = snapshots.get(round + 1);
      assertThat(snapshot()).isEqualTo(next.readAllBytes());
      next.reset();
    }
  }

  @Test
  void oldFilesGetVersionsWithTheirFirstChange() throws IOException {
    replicaState.restore(snapshots.get(rounds.size()));
    List<Layout> before = inodes().stream().map(Inode::layout).toList();
    assertThat(before).anyMatch(Layout::isStriped).anyMatch(one -> one.part(0).hasBackups());
    for (Inode file : inodes()) {
      ChangeLayout.Builder same =
          ChangeLayout.newBuilder()
              .setInode(file.id)
              .setLayout(ProtoConversions.layout(file.layout()));
      Operation.Builder operation = Operation.newBuilder().setChangeLayout(same);
      Tree.inode(replicaState.apply(Command.newBuilder().setOperation(operation).build()));
    }
    byte[] upgraded = snapshot();
    assertThat(new String(upgraded, StandardCharsets.ISO_8859_1))
        .doesNotContain("regionfs.copies", "regionfs.stripes");
    replicaState.restore(new ByteArrayInputStream(upgraded));
    assertThat(inodes().stream().map(Inode::layout))
        .isEqualTo(before.stream().map(one -> one.withVersion(1)).toList());
  }
}
