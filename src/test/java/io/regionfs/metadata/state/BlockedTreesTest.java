package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.CommandRevision;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.BlockedPaths;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.FileCountsQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.junit.jupiter.api.Test;

class BlockedTreesTest {
  private static final int LIVING = 1;
  private static final int B = 2;
  private static final int C = 3;

  private final Tree tree = new Tree();

  BlockedTreesTest() {
    tree.revision = CommandRevision.LATEST;
    tree.join("a", LIVING);
    tree.join("b", B);
    tree.join("c", C);
    tree.expire(B);
    tree.expire(C);
  }

  private long mkdir(long parent, String name) {
    return inode(tree.directory(parent, name));
  }

  private void hold(int node, long... inodes) {
    for (long inode : inodes) {
      tree.namespace.inodes().delegations().add(inode, node);
    }
  }

  private BlockedPaths ask() {
    return tree.namespace
        .query(Query.newBuilder().setBlockedPaths(Ping.getDefaultInstance()).build())
        .getBlockedPaths();
  }

  private List<String> listed() {
    return ask().getPathsList().stream()
        .map(one -> one.getHost() + ":" + one.getPath().toStringUtf8())
        .toList();
  }

  @Test
  void aSnapshotKnowsWhichHostsHaveNotLeft() throws IOException {
    tree.run(
        Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(C).setLeft(true)));
    tree.expire(C);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (var writer = new SnapshotWriter(new ReentrantReadWriteLock(), tree.namespace, 100)) {
      writer.writeTo(out);
    }

    Namespace restored = SnapshotReader.read(new ByteArrayInputStream(out.toByteArray()));

    Query counts = Query.newBuilder().setFileCounts(FileCountsQuery.getDefaultInstance()).build();
    assertThat(restored.query(counts).getFileGroups().getSilentHostsList()).containsExactly(B);
  }

  @Test
  void theTopmostInodesOfEachAbsentHostAreListed() {
    long home = mkdir(ROOT, "home");
    long top = mkdir(ROOT, "old");
    tree.rename(ROOT, "old", home, "top");
    long free = mkdir(top, "free");
    long inner = mkdir(top, "inner");
    hold(B, top, mkdir(free, "deep"), inode(tree.file(top, "f")), inode(tree.file(home, "alone")));
    hold(C, inner);
    hold(LIVING, home);
    assertThat(listed()).containsExactly("b:/home/top", "b:/home/alone", "c:/home/top/inner");
    assertThat(ask().getOmitted()).isZero();
    hold(B, ROOT);
    assertThat(listed()).containsExactly("b:/", "c:/home/top/inner");
  }

  @Test
  void aHostWithManyPathsHidesNoOtherHost() {
    for (int i = 0; i < BlockedTrees.MOST_PER_HOST + 7; i++) {
      hold(B, mkdir(ROOT, "d" + i));
    }
    hold(C, mkdir(ROOT, "last"));
    assertThat(listed()).hasSize(BlockedTrees.MOST_PER_HOST + 1).endsWith("c:/last");
    assertThat(ask().getOmitted()).isEqualTo(7);
  }

  @Test
  void aPathThatFitsNoMessageIsOnlyCounted() {
    long deep = ROOT;
    for (int bytes = 0; bytes < RpcTransport.MAX_MESSAGE_BYTES; bytes += 255) {
      deep = mkdir(deep, "x".repeat(255));
    }
    hold(B, deep, mkdir(ROOT, "short"));
    assertThat(listed()).containsExactly("b:/short");
    assertThat(ask().getOmitted()).isOne();
  }
}
