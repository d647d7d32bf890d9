package io.regionfs.metadata.state;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.MutatedBytes;
import io.regionfs.proto.Command;
import io.regionfs.proto.DelegatedPartQuery;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.XattrQuery;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.ShrinkingMode;

/** Commands and snapshots with mistakes, as a faulty host or disk would deliver them. */
class MalformedStateTest {
  private static final List<Query.Builder> QUERIES =
      List.of(
          Query.newBuilder()
              .setLookup(LookupQuery.newBuilder().setParent(1).setName(Tree.bytes("a"))),
          Query.newBuilder().setAttributesOf(2),
          Query.newBuilder()
              .setList(
                  ListQuery.newBuilder()
                      .setDirectory(1)
                      .setAfterCookie(1)
                      .setMaxBytes(4096)
                      .setAttributes(true)),
          Query.newBuilder().setLinkTargetOf(4),
          Query.newBuilder()
              .setXattr(XattrQuery.newBuilder().setInode(4).setName(Tree.bytes("user.a"))),
          Query.newBuilder().setXattrNamesOf(4),
          Query.newBuilder().setConflictingLock(FileLock.newBuilder().setInode(4).setLast(100)),
          Query.newBuilder().setExportOf(4),
          Query.newBuilder().setExportsAt(1).setExportsAfter(2),
          Query.newBuilder()
              .setDelegatedPart(DelegatedPartQuery.newBuilder().setNode(1).setDirectory(2)));

  @Provide
  Arbitrary<List<Command>> commands() {
    return RandomCommands.lists(40);
  }

  /** One replica that failed with a command would fail with it again after each start. */
  @Property(edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  void everyCommandHasAReply(@ForAll("commands") List<Command> commands, @ForAll long seed) {
    List<Command> malformed = new ArrayList<>();
    for (Command command : commands) {
      try {
        malformed.add(
            Command.parseFrom(MutatedBytes.of(command.toByteArray(), seed + malformed.size())));
      } catch (InvalidProtocolBufferException e) {
        malformed.add(command);
      }
    }
    MetaReplicaState one = new MetaReplicaState();
    MetaReplicaState another = new MetaReplicaState();
    for (int i = 0; i < commands.size(); i++) {
      one.apply(commands.get(i));
      one.apply(malformed.get(i));
      another.apply(commands.get(i));
      another.apply(malformed.get(i));
    }
    assertThat(SnapshotPropertiesTest.fingerprint(one))
        .isEqualTo(SnapshotPropertiesTest.fingerprint(another));
  }

  @Property(edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  void everyQueryHasAReply(@ForAll("commands") List<Command> commands, @ForAll long seed) {
    MetaReplicaState replicaState = new MetaReplicaState();
    commands.forEach(replicaState::apply);
    for (Query.Builder valid : QUERIES) {
      byte[] changed = MutatedBytes.of(valid.build().toByteArray(), seed);
      try {
        Query malformed = Query.parseFrom(changed);
        assertThat(replicaState.<Reply>read(names -> names.query(malformed))).isNotNull();
      } catch (InvalidProtocolBufferException e) {
        assertThat(changed).isNotEmpty(); // never reaches the state
      }
    }
  }

  @Property(edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  void aDamagedSnapshotIsRefused(@ForAll("commands") List<Command> commands, @ForAll long seed)
      throws IOException {
    MetaReplicaState replicaState = new MetaReplicaState();
    commands.forEach(replicaState::apply);
    byte[] snapshot = SnapshotPropertiesTest.snapshot(replicaState);
    byte[] damaged = MutatedBytes.of(snapshot, seed);
    try {
      Namespace read = SnapshotReader.read(new ByteArrayInputStream(damaged));
      assertThat(read.fingerprint()).isEqualTo(SnapshotPropertiesTest.fingerprint(replicaState));
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("snapshot");
    }
  }
}
