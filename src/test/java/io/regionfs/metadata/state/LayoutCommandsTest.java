package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Create;
import io.regionfs.proto.Exporter;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetCopies;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Who may change the layout of a file, and how. */
class LayoutCommandsTest {
  private static final NodeId A = new NodeId(Tree.HOME);
  private static final NodeId B = new NodeId(2);
  private static final NodeId C = new NodeId(3);
  private static final NodeId D = new NodeId(4);

  private final Tree tree = new Tree();
  private long file;

  @BeforeEach
  void joinAndMakeAFile() {
    for (int host = 1; host <= 4; host++) {
      join(host, true);
    }
    file = inode(tree.file(ROOT, "file"));
  }

  private Reply join(int key, boolean knowsLayouts) {
    Operation.Builder joining = Tree.joining("host" + key, key).toBuilder();
    joining.getAddNodeBuilder().setFollowsFiles(true).setKnowsLayouts(knowsLayouts);
    return tree.run(joining);
  }

  private Layout layout() {
    return ProtoConversions.layout(tree.attributes(file));
  }

  private Reply change(NodeId by, Layout next, boolean lost) {
    return tree.run(
        Operation.newBuilder()
            .setChangeLayout(
                ChangeLayout.newBuilder()
                    .setInode(file)
                    .setNode(by.value())
                    .setLayout(ProtoConversions.layout(next))
                    .setLost(lost)));
  }

  private Reply change(NodeId by, Layout next) {
    return change(by, next, false);
  }

  private Reply change(NodeId by, UnaryOperator<ReplicaSet> step) {
    return change(by, layout().withPart(0, step.apply(layout().part(0))));
  }

  private Reply create(String name, Layout layout) {
    return tree.create(
        Tree.creation(ROOT, name, FileType.FILE_TYPE_FILE)
            .setLayout(ProtoConversions.layout(layout)));
  }

  @Test
  void stripesGetCopiesUnlessAnOldNodeLives() {
    tree.setXattr(ROOT, Metadata.REPLICAS, Tree.bytes("2"), 0);
    Layout striped = Layout.striped(4096, List.of(A, B));
    file = inode(create("both", striped));
    assertThat(layout().parts()).map(ReplicaSet::wanted).containsExactly(2, 2);

    join(5, false);
    file = inode(create("copies", striped));
    assertThat(layout().parts()).map(ReplicaSet::wanted).containsExactly(2);
  }

  private void migrate(NodeId from, NodeId to) {
    inode(change(to, part -> part.withSyncing(to)));
    inode(change(from, part -> part.withInSync(to)));
    inode(change(from, part -> part.promote(to).without(from)));
  }

  @Test
  void aFileThatMovesAwayAndBackKeepsItsTimesAndNeverRepeatsAVersion() {
    Attributes before = tree.attributes(file);
    Layout late = layout().withPart(0, ReplicaSet.of(A).withInSync(C));
    migrate(A, B);
    assertThat(tree.attributes(file).getHome()).isEqualTo(2);
    migrate(B, A);
    assertThat(tree.attributes(file).toBuilder().clearLayout().build()).isEqualTo(before);
    Reply refused = change(A, late);
    assertThat(errno(refused)).isEqualTo(Errno.ESTALE);
    assertThat(ProtoConversions.layout(refused.getCurrentLayout()))
        .isEqualTo(Layout.plain(A).withVersion(6));
  }

  @Test
  void everyKindOfChangeRaisesTheVersion() {
    inode(change(A, layout()));
    tree.setXattr(file, Metadata.REPLICAS, Tree.bytes("2"), 0);
    tree.setXattr(file, "user.other", Tree.bytes("3"), 0);
    SetCopies.Builder old = SetCopies.newBuilder().setInode(file).setHome(1).addCopies(2);
    tree.run(Operation.newBuilder().setSetCopies(old));
    assertThat(layout())
        .isEqualTo(new Layout(3, 0, List.of(new ReplicaSet(A, List.of(B), List.of(), 2))));
    assertThat(tree.attributes(file).getCopiesList()).as("for old nodes").containsExactly(2);
  }

  @Test
  void onlyThePrimarySaysWhoIsInSync() {
    inode(change(B, part -> part.withSyncing(B)));
    assertThat(errno(change(B, part -> part.withInSync(B)))).isEqualTo(Errno.EPERM);
    assertThat(errno(change(A, part -> part.promote(B)))).isEqualTo(Errno.EPERM);
    inode(change(A, part -> part.withInSync(B)));
    assertThat(errno(change(B, part -> part.without(B)))).isEqualTo(Errno.EPERM);
    assertThat(errno(change(C, part -> part.promote(B).without(A)))).isEqualTo(Errno.EPERM);
  }

  @Test
  void aBackupReplacesOnlyAPrimaryThatHasEndedOrLostTheBytes() {
    inode(change(A, part -> part.withInSync(List.of(B, C))));
    assertThat(errno(change(B, part -> part.promote(B).without(A)))).isEqualTo(Errno.EBUSY);
    inode(change(B, layout().withPart(0, layout().part(0).promote(B).without(A)), true));
    tree.expire(2);
    assertThat(errno(change(C, part -> part.promote(C))))
        .as("the ended primary stays in sync")
        .isEqualTo(Errno.EPERM);
    assertThat(errno(change(D, part -> part.promote(D).without(B)))).isEqualTo(Errno.EPERM);
    inode(change(C, part -> part.promote(C).without(B)));
    assertThat(layout().hosts()).containsExactly(C);
  }

  @Test
  void newHostsMustBeLiving() {
    inode(change(A, part -> part.withInSync(B)));
    tree.expire(2);
    tree.expire(3);
    assertThat(errno(change(A, part -> part.withSyncing(C)))).isEqualTo(Errno.ENXIO);
    assertThat(errno(change(A, part -> part.withInSync(C)))).isEqualTo(Errno.ENXIO);
    assertThat(errno(change(A, part -> part.promote(B)))).isEqualTo(Errno.ENXIO);
    assertThat(errno(change(A, layout().withComponent(9, List.of(C))))).isEqualTo(Errno.ENXIO);
    inode(change(A, part -> part.withInSync(D)));
  }

  @Test
  void noOffsetChangesItsPart() {
    file = inode(create("striped", Layout.striped(4096, List.of(A, B))));
    for (Layout wrong :
        List.of(
            Layout.plain(A),
            Layout.striped(8192, List.of(A, B)),
            Layout.striped(4096, List.of(A, B, C)),
            Layout.striped(4096, List.of(A, B)).withComponent(9, List.of(B)),
            Layout.striped(4096, List.of(A, B)).withComponent(-1, List.of(C)),
            new Layout(0, 0, List.of()))) {
      assertThat(errno(change(A, wrong.withVersion(1)))).as("%s", wrong).isEqualTo(Errno.EINVAL);
    }
    inode(change(C, layout().withComponent(1 << 20, List.of(C, D))));
    assertThat(tree.namespace.inodes().countAtHome(4)).isOne();
    inode(change(C, layout().withoutPartsFrom(1)));
    assertThat(tree.namespace.inodes().countAtHome(4)).isZero();
  }

  @Test
  void anExportedFileStaysWithItsProcess() {
    Create.Builder exported = Tree.creation(ROOT, "exported", FileType.FILE_TYPE_FILE);
    file = inode(tree.create(exported.setExporter(Exporter.newBuilder().setPid(7))));
    inode(change(A, part -> part.withInSync(B)));
    assertThat(errno(change(A, part -> part.promote(B)))).isEqualTo(Errno.EBUSY);
    assertThat(errno(change(A, layout().withComponent(9, List.of(C))))).isEqualTo(Errno.EBUSY);
  }

  @Test
  void oldNodesNeverMeetALayoutThatTheyCannotRead() {
    join(5, false);
    Reply refused = change(A, layout().withComponent(9, List.of(B)));
    assertThat(errno(refused)).isEqualTo(Errno.EOPNOTSUPP);
    assertThat(refused.getDetail()).contains("host5").contains("upgrade");
    tree.expire(5);
    inode(change(A, layout().withComponent(9, List.of(B))));
    assertThat(errno(join(5, false))).isEqualTo(Errno.EOPNOTSUPP);
    tree.unlink(ROOT, "file");
    assertThat(join(5, false).getErrno()).isZero();
  }

  @Test
  void everyHostHearsThatTheFileIsGone() {
    inode(change(A, part -> part.withInSync(B).withSyncing(C)));
    inode(change(A, layout().withComponent(9, List.of(D))));
    tree.unlink(ROOT, "file");
    for (int host = 1; host <= 4; host++) {
      assertThat(tree.namespace.inodes().dead(host, 10)).containsExactly(file);
    }
  }

  @Test
  void aSnapshotKeepsLayoutsAndEqualOnesAreOneObject() throws IOException {
    long plain = inode(tree.file(ROOT, "plain"));
    long other = inode(tree.file(ROOT, "other"));
    inode(change(A, part -> part.withInSync(B).withSyncing(C)));
    inode(change(A, layout().withComponent(9, List.of(D))));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (SnapshotWriter writer =
        new SnapshotWriter(new ReentrantReadWriteLock(), tree.namespace, 10)) {
      writer.writeTo(bytes);
    }
    Inodes read = SnapshotReader.read(new ByteArrayInputStream(bytes.toByteArray())).inodes();
    assertThat(read.get(file).layout()).isEqualTo(layout());
    for (Inodes inodes : List.of(read, tree.namespace.inodes())) {
      assertThat(inodes.get(plain).layout()).isSameAs(inodes.get(other).layout());
    }
  }
}
