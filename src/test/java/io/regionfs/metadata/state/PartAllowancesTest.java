package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.QuotaCheck;
import io.regionfs.proto.AllowancesQuery;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.Settle;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A quota counts the memory of every part of a file. */
class PartAllowancesTest {
  private static final NodeId A = new NodeId(Tree.HOME);
  private static final NodeId B = new NodeId(2);
  private static final NodeId C = new NodeId(3);
  private static final Layout STRIPED = Layout.striped(1 << 16, List.of(A, B));

  private final Tree tree = new Tree();
  private final long limited;
  private long file;

  PartAllowancesTest() {
    for (int host = 1; host <= 3; host++) {
      join(host, true);
    }
    limited = inode(tree.directory(ROOT, "limited"));
    tree.bytesQuota(limited, 100);
  }

  private void join(int key, boolean knowsLayouts) {
    Operation.Builder joining = Tree.joining("host" + key, key).toBuilder();
    joining.getAddNodeBuilder().setFollowsFiles(true).setKnowsLayouts(knowsLayouts);
    assertThat(tree.run(joining).getErrno()).isZero();
  }

  private long striped(long parent, String name) {
    return inode(
        tree.create(
            Tree.creation(parent, name, FileType.FILE_TYPE_FILE)
                .setLayout(ProtoConversions.layout(STRIPED))));
  }

  private Reply request(NodeId host, long held, long least) {
    return tree.run(
        Operation.newBuilder()
            .setRequestAllowance(
                RequestAllowance.newBuilder()
                    .setInode(file)
                    .setHost(host.value())
                    .setHeld(held)
                    .setLeast(least)
                    .setMost(least)));
  }

  private long ask(NodeId host, long held, long least) {
    return request(host, held, least).getAllowance().getBytes();
  }

  private Layout layout() {
    return ProtoConversions.layout(tree.attributes(file));
  }

  private void change(NodeId by, Layout next) {
    ChangeLayout.Builder change =
        ChangeLayout.newBuilder()
            .setInode(file)
            .setNode(by.value())
            .setLayout(ProtoConversions.layout(next));
    assertThat(tree.run(Operation.newBuilder().setChangeLayout(change)).getDetail()).isEmpty();
  }

  private long used() {
    assertThat(
            QuotaCheck.run(tree.namespace.inodes(), false).getQuotasChecked().getDifferencesList())
        .isEmpty();
    return tree.namespace.inodes().quotas().ofDirectory(limited).bytes;
  }

  private List<Long> dueAt(NodeId host) {
    AllowancesQuery.Builder query = AllowancesQuery.newBuilder().setHome(host.value());
    return tree.namespace
        .query(Query.newBuilder().setAllowances(query).build())
        .getAllowances()
        .getInodesList();
  }

  @Test
  void stripesShareTheLimit() {
    file = striped(limited, "file");

    assertThat(ask(A, 0, 60)).isEqualTo(60);
    assertThat(ask(B, 0, 41)).isZero();
    assertThat(ask(B, 0, 40)).isEqualTo(40);
    assertThat(ask(A, 10, 10)).isEqualTo(10);
    assertThat(used()).isEqualTo(50);

    tree.unlink(limited, "file");
    assertThat(used()).isZero();
  }

  @Test
  void aLimitedFileIsNotStripedBesideAnOlderNode() {
    join(4, false);
    file = striped(limited, "file");

    assertThat(layout().hasSeveralParts()).isFalse();
  }

  @Test
  void theSumOfAFileThatCameInCountsUntilAllHostsHaveReported() {
    file = striped(ROOT, "file");
    tree.open(file, A.value(), true);
    tree.closeWrite(file, A.value(), Settle.newBuilder().setAllocatedBytes(60));
    tree.rename(ROOT, "file", limited, "file");
    long version = tree.namespace.inodes().quotas().version();

    assertThat(ask(A, 20, 61)).isEqualTo(20);
    assertThat(used()).isEqualTo(60);
    assertThat(tree.namespace.inodes().quotas().version()).isGreaterThan(version);
    assertThat(dueAt(B)).containsExactly(file);

    ask(B, 40, 40);
    assertThat(dueAt(B)).isEmpty();
    ask(B, 0, 0);
    assertThat(used()).isEqualTo(20);
  }

  @Test
  void aShareFollowsItsPart() {
    file = striped(limited, "file");
    ask(A, 0, 10);
    ask(B, 0, 20);
    change(B, layout().withPart(1, layout().part(1).withInSync(C)));
    assertThat(Tree.errno(request(C, 0, 1))).isEqualTo(Errno.EBUSY);

    change(B, layout().withPart(1, layout().part(1).promote(C).without(B)));
    ask(B, 0, 0); // late

    assertThat(used()).isEqualTo(30);
    assertThat(ask(C, 20, 90)).isEqualTo(90);
  }

  @Test
  void aFurtherPartCountsUntilItIsDropped() {
    file = inode(tree.file(limited, "file"));
    ask(A, 0, 30);
    change(A, layout().withComponent(1 << 20, List.of(B)));

    assertThat(ask(B, 0, 71)).isZero();
    assertThat(ask(B, 0, 70)).isEqualTo(70);

    change(A, layout().withoutPartsFrom(1 << 20));
    assertThat(used()).isEqualTo(30);
  }
}
