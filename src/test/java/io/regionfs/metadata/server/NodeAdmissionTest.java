package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Command;
import io.regionfs.proto.FileType;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Operation;
import io.regionfs.proto.ProcessSite;
import io.regionfs.proto.Renew;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Restarts and clones of a node. The addresses are those of a transport within this process. */
class NodeAdmissionTest extends ServiceFixture<LocalLog> {
  private static final AddNode ORIGINAL =
      AddNode.newBuilder()
          .setName("original")
          .setKey(7)
          .setRelease(ClusterVersion.LATEST)
          .setIncarnation(1)
          .setRpcAddress("127.0.0.1:1")
          .setDataAddress("127.0.0.1:100")
          .setSite(ProcessSite.newBuilder().setLock(1).setDirectory(1))
          .build();

  NodeAdmissionTest() {
    super(LocalLog::new, new LocalTransport());
  }

  /** The same disk under another kernel at another address: a reboot, or an image of the disk. */
  private static AddNode.Builder elsewhere(int incarnation) {
    return ORIGINAL.toBuilder()
        .setIncarnation(incarnation)
        .setRpcAddress("127.0.0.1:" + incarnation)
        .setSite(ProcessSite.newBuilder().setLock(incarnation).setDirectory(1));
  }

  /** A copy of the files of the state directory. */
  private static AddNode.Builder copy(int incarnation) {
    return elsewhere(incarnation)
        .setSite(ProcessSite.newBuilder().setLock(incarnation).setDirectory(incarnation));
  }

  /** Its address is not vacant from now on, as with a host that runs, hangs or is cut off. */
  @SuppressWarnings("MustBeClosedChecker") // closed with the transport
  private RpcServer startOriginal() throws IOException {
    done(join(ORIGINAL.toBuilder(), 0));
    return transport()
        .serve(
            ProtoConversions.address(ORIGINAL.getRpcAddress()),
            (request, responder) -> responder.reply(Reply.getDefaultInstance()));
  }

  private List<Reply> join(AddNode.Builder node, int waitedSeconds) {
    return send(
        numbered()
            .setMembership(
                Membership.newBuilder().setJoin(node).setWaitedMillis(1000 * waitedSeconds)));
  }

  private Request.Builder from(int incarnation) {
    return numbered().setSender(Sender.newBuilder().setNode(1).setIncarnation(incarnation));
  }

  private List<Reply> renew(Request.Builder request) {
    return send(
        request.setMembership(Membership.newBuilder().setRenew(Renew.newBuilder().setNode(1))));
  }

  private void pass(int seconds) {
    time.pass(Duration.ofSeconds(seconds));
  }

  private static String refused(Errno errno, List<Reply> replies) {
    Reply reply = answer(replies);
    assertThat(reply.getErrno()).as(reply.getDetail()).isEqualTo(errno.code());
    return reply.getDetail();
  }

  private void assertLiving(int incarnation) {
    long holder =
        replica.read(
            names -> Objects.requireNonNull(names.nodes().find(1)).identity().getIncarnation());
    assertThat(holder).isEqualTo(incarnation);
    assertThat(done(renew(from(incarnation))).getRenewed().getExpired()).isFalse();
  }

  @Test
  void allMountsNeedPagesOfOneSize() throws IOException {
    startOriginal();
    AddNode.Builder large = elsewhere(2).setName("grace").setKey(8).setPageBytes(64 << 10);
    assertThat(refused(Errno.EINVAL, join(large, 0)))
        .contains("pages of 64 KiB", "original has 4 KiB", "one size");
    done(join(large.setProgram(true), 0));
    done(join(elsewhere(3).setName("third").setKey(9), 0));
  }

  @Test
  void aRestartUnderTheSameLockOnlyHasToAskTwice() throws IOException {
    startOriginal();
    refused(Errno.EBUSY, join(elsewhere(2).setSite(ORIGINAL.getSite()), 0));
    assertLiving(1);
    done(join(elsewhere(2).setSite(ORIGINAL.getSite()), 0));
    assertLiving(2);
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // closed with the transport
  void locksOfAReplacedProcessEndAfterAllHostsHaveFencedIt() throws IOException {
    startOriginal();
    done(join(elsewhere(9).setKey(9).setName("home"), 0));
    AtomicBoolean answers = new AtomicBoolean();
    List<Request> told = new CopyOnWriteArrayList<>();
    transport()
        .serve(
            ProtoConversions.address("127.0.0.1:9"),
            (request, responder) -> {
              if (answers.get()) {
                told.add(request);
                responder.reply(Reply.getDefaultInstance());
              }
            });
    Operation.Builder create =
        Operation.newBuilder()
            .setCreate(Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE).setOpenBy(1));
    long file = Tree.inode(done(send(from(1).setOperation(create))));
    LockMark.Builder mark = LockMark.newBuilder().setInode(file).setNode(1).setNumber(1);
    replica.apply(
        Command.newBuilder().setOperation(Operation.newBuilder().setAddLockMark(mark)).build());

    AddNode.Builder successor = elsewhere(2).setSite(ORIGINAL.getSite());
    refused(Errno.EBUSY, join(successor, 0)); // the first call always is
    refused(Errno.EBUSY, join(successor, 0));
    assertThat(replica.<Boolean>read(names -> names.inodes().lockMarks().isEmpty())).isFalse();
    answers.set(true);
    await(() -> answer(join(successor, 0)).getErrno() == 0);
    assertThat(told)
        .anyMatch(call -> call.hasIntroduction() && call.getSender().getIncarnation() == 2);
    assertThat(replica.<Boolean>read(names -> names.inodes().lockMarks().isEmpty())).isTrue();
  }

  @Test
  void aRebootWaitsOnlyForTheCacheLeaseIfTheAddressIsVacant() throws IOException {
    startOriginal().close();
    refused(Errno.EBUSY, join(elsewhere(2), 0));
    pass(3);
    done(join(elsewhere(2), 3));
    assertLiving(2);
    pass(3);
    done(join(elsewhere(3).setRpcAddress("127.0.0.1:2"), 0));
    assertLiving(3);
  }

  @Test
  void aCloneOfARunningNodeIsRefusedAlsoAtItsAddress() throws IOException {
    startOriginal();
    refused(Errno.EBUSY, join(elsewhere(2), 0));
    refused(Errno.EBUSY, join(elsewhere(3).setRpcAddress(ORIGINAL.getRpcAddress()), 0));
    pass(2);
    assertLiving(1);
    assertThat(refused(Errno.EPERM, join(elsewhere(2), 2)))
        .contains("host original at 127.0.0.1:1", "--state-dir");
    refused(Errno.EPERM, join(elsewhere(3).setRpcAddress(ORIGINAL.getRpcAddress()), 2));
    assertLiving(1);
  }

  @Test
  void aCopyIsRefusedWhileTheOriginalIsSilentAndTheOriginalComesBack() throws IOException {
    startOriginal();
    pass(5);
    refused(Errno.EPERM, join(copy(2), 0));
    pass(20);
    assertThat(refused(Errno.EPERM, join(copy(2), 0))).contains("is a copy", "host forget");
    assertThat(done(renew(from(1))).getRenewed().getExpired()).isTrue();
    done(join(ORIGINAL.toBuilder().setNode(1), 0));
    assertLiving(1);
  }

  @Test
  void aRestoredDirectoryIsAdmittedUnderItsNameOnly() throws IOException {
    startOriginal().close();
    pass(3);
    refused(Errno.EPERM, join(copy(2).setName("clone"), 0));
    done(join(copy(2), 0));
    assertLiving(2);
  }

  @Test
  void aDirectoryMovesToAnotherMachineWithItsMemory() throws IOException {
    startOriginal();
    done(send(from(1).setMembership(Membership.newBuilder().setLeave(1))));
    AddNode.Builder moved = copy(2).setName("renamed");
    moved.getSiteBuilder().setHasMemory(true);
    done(join(moved, 0));
    assertLiving(2);
  }

  @Test
  void aSilentProcessIsReplacedAfterItsLeaseAndFenced() throws IOException {
    startOriginal();
    pass(9);
    refused(Errno.EBUSY, join(elsewhere(2), 9));
    pass(2);
    done(join(elsewhere(2), 11));
    assertThat(refused(Errno.ENOTCONN, renew(from(1)))).contains("127.0.0.1:2", "clone");
    refused(Errno.ENOTCONN, join(ORIGINAL.toBuilder().setNode(1), 0));
    refused(Errno.ENOTCONN, send(from(1).setMembership(Membership.newBuilder().setLeave(1))));
    Operation.Builder create =
        Operation.newBuilder().setCreate(Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE));
    refused(Errno.ENOTCONN, send(from(1).setOperation(create)));
    assertLiving(2);
  }

  @Test
  void ofTwoClonesThatAreAdmittedTogetherOnlyOneGetsIn() throws Exception {
    startOriginal().close();
    pass(3);
    AddNode.Builder late = elsewhere(3).setReplaces(1);
    done(join(elsewhere(2), 0));
    refused(
        Errno.EBUSY,
        List.of(
            replica.apply(
                Command.newBuilder()
                    .setOperation(Operation.newBuilder().setAddNode(late))
                    .build())));
    assertLiving(2);
  }

  @Test
  void anOlderNodeIsUpgradedAndItsRenewalsEndThen() {
    done(join(ORIGINAL.toBuilder().clearIncarnation().clearSite(), 0));
    done(renew(numbered()));
    pass(3);
    done(join(copy(2), 0));
    refused(Errno.ENOTCONN, renew(numbered()));
    assertLiving(2);
  }

  private void leave(int incarnation, boolean startFailed) {
    Membership.Builder leave = Membership.newBuilder().setLeave(1).setStartFailed(startFailed);
    done(send(from(incarnation).setMembership(leave)));
  }

  private boolean isListedLater() {
    pass(5);
    return replica.read(names -> names.nodes().find(1) != null);
  }

  @Test
  void aNewHostWhoseStartsAllFailIsForgotten() {
    done(join(ORIGINAL.toBuilder(), 0));
    leave(1, true);
    done(join(elsewhere(2), 0));
    assertThat(isListedLater()).isTrue();
    leave(2, true);
    assertThat(isListedLater()).isFalse();
  }

  @Test
  void aHostThatHasServedItsMountStaysListedAfterAFailedStart() {
    done(join(ORIGINAL.toBuilder(), 0));
    leave(1, false);
    done(join(elsewhere(2), 0));
    leave(2, true);
    assertThat(isListedLater()).isTrue();
  }

  @Test
  void aNewHostThatWasGivenAFileStaysListedAfterAFailedStart() {
    done(join(ORIGINAL.toBuilder(), 0));
    leave(1, true);
    Operation.Builder create =
        Operation.newBuilder()
            .setCreate(Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE).setHome(1));
    done(send(numbered().setOperation(create)));
    assertThat(isListedLater()).isTrue();
  }
}
