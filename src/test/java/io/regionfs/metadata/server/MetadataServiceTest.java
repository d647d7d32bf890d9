package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.FileType;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Link;
import io.regionfs.proto.Membership;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Renew;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetXattr;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Leases, stamps and refusals of the service, with a clock that the test moves. */
class MetadataServiceTest extends ServiceFixture<LocalLog> {
  MetadataServiceTest() {
    super(LocalLog::new);
  }

  private Reply command(Operation.Builder operation) {
    return call(numbered().setOperation(operation));
  }

  private Reply query(Query.Builder query) {
    return call(Request.newBuilder().setQuery(query));
  }

  private Reply membership(Membership.Builder membership) {
    return call(numbered().setMembership(membership));
  }

  private Reply join(String name, long key) {
    return membership(
        Membership.newBuilder()
            .setJoin(
                AddNode.newBuilder()
                    .setName(name)
                    .setKey(key)
                    .setRpcAddress("10.0.0.1:1")
                    .setDataAddress("10.0.0.1:2")));
  }

  private Reply renew(int node) {
    return membership(
        Membership.newBuilder()
            .setRenew(Renew.newBuilder().setNode(node).setCapacityBytes(100).setUsedBytes(7)));
  }

  private List<NodeInfo> nodes() {
    return query(Query.newBuilder().setNodes(Ping.getDefaultInstance())).getNodes().getNodesList();
  }

  private long capacity() {
    return query(Query.newBuilder().setSpace(Ping.getDefaultInstance()))
        .getSpace()
        .getCapacityBytes();
  }

  private Reply create(String name) {
    return command(
        Operation.newBuilder().setCreate(Tree.creation(ROOT, name, FileType.FILE_TYPE_FILE)));
  }

  @Test
  void aFullHeapRefusesWhatWouldGrowAndNamesTheCure() {
    long file = Tree.inode(create("a"));
    heap.setFull(true);
    List<Operation.Builder> growing =
        List.of(
            Operation.newBuilder().setCreate(Tree.creation(ROOT, "b", FileType.FILE_TYPE_SYMLINK)),
            Operation.newBuilder()
                .setLink(Link.newBuilder().setInode(file).setParent(ROOT).setName(Tree.bytes("b"))),
            Operation.newBuilder()
                .setSetXattr(SetXattr.newBuilder().setInode(file).setName(Tree.bytes("user.x"))));
    for (Operation.Builder operation : growing) {
      Reply reply = command(operation);
      assertThat(Tree.errno(reply)).isEqualTo(Errno.ENOSPC);
      assertThat(reply.getDetail()).contains("REGIONFS_JAVA_OPTS");
    }
    Remove.Builder remove = Remove.newBuilder().setParent(ROOT).setName(Tree.bytes("a"));
    assertThat(command(Operation.newBuilder().setRemove(remove)).getErrno()).isZero();
    heap.setFull(false);
    assertThat(create("b").getErrno()).isZero();
  }

  @Test
  void joiningTellsTheTerms() {
    Reply reply = join("a", 1);
    assertThat(reply.getJoined().getNode()).isEqualTo(1);
    assertThat(reply.getJoined().getClusterId()).isEqualTo("cluster");
    assertThat(reply.getJoined().getLeaseMillis()).isEqualTo(10_000);
  }

  @Test
  void aSilentNodeIsExpiredAndMayComeBack() {
    join("a", 1);
    join("b", 2);
    renew(1);
    renew(2);
    assertThat(capacity()).isEqualTo(200);
    time.pass(Duration.ofSeconds(6));
    assertThat(renew(2).getRenewed().getExpired()).isFalse();
    time.pass(Duration.ofSeconds(6));
    assertThat(nodes()).extracting(NodeInfo::getAlive).containsExactly(false, true);
    assertThat(capacity()).isEqualTo(100);
    assertThat(renew(1).getRenewed().getExpired()).isTrue();
    assertThat(join("a", 1).getJoined().getNode()).isEqualTo(1);
    assertThat(renew(1).getRenewed().getExpired()).isFalse();
    assertThat(nodes()).extracting(NodeInfo::getAlive).containsExactly(true, true);
  }

  @Test
  void theOpensOfAnExpiredNodeEnd() {
    join("a", 1);
    long file = create("f").getAttributes().getInode();
    Operation.Builder open =
        Operation.newBuilder().setOpen(Open.newBuilder().setInode(file).setNode(1));
    assertThat(command(open).getErrno()).isZero();
    time.pass(Duration.ofSeconds(12));
    assertThat(command(open).getErrno()).isEqualTo(Errno.ESTALE.code());
  }

  @Test
  void aServiceThatWasStoppedGivesEveryoneAFreshLease() {
    join("a", 1);
    time.jump(Duration.ofHours(1));
    assertThat(nodes()).extracting(NodeInfo::getAlive).containsExactly(true);
    time.pass(Duration.ofSeconds(12));
    assertThat(nodes()).extracting(NodeInfo::getAlive).containsExactly(false);
  }

  @Test
  void aNewLeaderGivesMembersAFreshLease() {
    join("a", 1);
    try (MetadataService next =
        new MetadataService(
            time,
            new MetadataOptions("cluster", "there", LEASE),
            replica,
            new LocalLog(replica),
            null,
            null,
            new CompositeMeterRegistry(),
            heap.limit)) {
      List<Reply> replies = new ArrayList<>();
      Membership.Builder renew = Membership.newBuilder().setRenew(Renew.newBuilder().setNode(1));
      next.handle(Request.newBuilder().setMembership(renew).build(), replies::add);
      assertThat(replies.get(0).getRenewed().getExpired()).isFalse();
    }
  }

  @Test
  void renewalsNameTheDead() {
    join("a", 1);
    long file = create("f").getAttributes().getInode();
    command(
        Operation.newBuilder()
            .setRemove(
                io.regionfs.proto.Remove.newBuilder().setParent(ROOT).setName(Tree.bytes("f"))));
    assertThat(renew(1).getRenewed().getDeadInodesList()).containsExactly(file);
  }

  @Test
  void stampsGrowEvenIfTheClockStandsOrGoesBack() {
    Instant last = Instant.EPOCH;
    for (int i = 0; i < 5; i++) {
      io.regionfs.proto.Time stamp = create("f" + i).getAttributes().getBtime();
      Instant made = Instant.ofEpochSecond(stamp.getSeconds(), stamp.getNanos());
      assertThat(made).isAfter(last);
      last = made;
      time.setDayAhead(Duration.ofSeconds(-i * (i + 1L) / 2));
    }
  }

  @Test
  void aRequestThatComesTwiceCountsOnce() {
    Request.Builder request =
        Request.newBuilder()
            .setSequence(1)
            .setOperation(
                Operation.newBuilder()
                    .setCreate(Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE)));
    Reply first = call(request);
    assertThat(first.getErrno()).isZero();
    assertThat(call(request)).isEqualTo(first);
    // With those that raised the version and opened the session.
    assertThat(replica.<Long>read(Namespace::commands)).isEqualTo(3);
  }

  @Test
  void whatIsNoCallOfTheServiceIsRefused() {
    assertThat(call(Request.newBuilder()).getErrno()).isEqualTo(Errno.EINVAL.code());
    assertThat(call(Request.newBuilder().setHome(HomeCall.getDefaultInstance())).getErrno())
        .isEqualTo(Errno.EINVAL.code());
    assertThat(query(Query.newBuilder()).getErrno()).isEqualTo(Errno.EINVAL.code());
    assertThat(command(Operation.newBuilder()).getErrno()).isEqualTo(Errno.EINVAL.code());
    assertThat(membership(Membership.newBuilder()).getErrno()).isEqualTo(Errno.EINVAL.code());
    Operation.Builder forged = Operation.newBuilder();
    forged.getExpireNodeBuilder().setNode(1);
    assertThat(command(forged).getErrno()).isEqualTo(Errno.EINVAL.code());
    assertThat(call(Request.newBuilder().setOperation(Operation.getDefaultInstance())).getErrno())
        .isEqualTo(Errno.EINVAL.code());
    assertThat(call(Request.newBuilder().setPing(Ping.getDefaultInstance())).getErrno()).isZero();
  }

  @Test
  void aListOfVeryManyNodesKeepsTheLivingOnes() {
    join("first", 1);
    for (int i = 2; i < 2000; i++) {
      join("node-with-a-rather-long-name-" + i, i);
      membership(Membership.newBuilder().setLeave(i));
    }
    Reply reply = query(Query.newBuilder().setNodes(Ping.getDefaultInstance()));
    assertThat(reply.getSerializedSize()).isLessThan(RpcTransport.MAX_MESSAGE_BYTES);
    assertThat(reply.getNodes().getNodesList())
        .extracting(NodeInfo::getNode)
        .isSorted()
        .contains(1, 1999);
  }

  @Test
  void everyLivingNodeIsListed() {
    int nodes = 500; // more than fit a message
    for (int i = 1; i <= nodes; i++) {
      join("node-with-a-rather-long-name-for-a-host-in-a-large-cluster-" + i, i);
    }
    Reply reply = query(Query.newBuilder().setNodes(Ping.getDefaultInstance()));
    assertThat(reply.getNodes().getNodesCount()).isEqualTo(nodes);
    assertThat(reply.getSerializedSize())
        .isBetween(RpcTransport.MAX_MESSAGE_BYTES, RpcTransport.MAX_CALL_BYTES);
  }
}
