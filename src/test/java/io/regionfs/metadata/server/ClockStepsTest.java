package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Close;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Settle;
import io.regionfs.proto.Time;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The time of day at the service is set forward and back. */
class ClockStepsTest extends ServiceFixture<LocalLog> {
  private static final Duration YEAR = Duration.ofDays(365);

  private int revision = CommandRevision.LATEST;

  ClockStepsTest() {
    super(LocalLog::new);
  }

  private Reply later(Request.Builder request) {
    time.pass(Duration.ofMillis(1));
    return done(send(request.setRevision(revision)));
  }

  private Reply command(Operation.Builder operation) {
    return later(numbered().setOperation(operation));
  }

  private Attributes create(String name) {
    return command(
            Operation.newBuilder().setCreate(Tree.creation(ROOT, name, FileType.FILE_TYPE_FILE)))
        .getAttributes();
  }

  private Instant touch(long inode) {
    SetAttributes.Builder nothing = SetAttributes.newBuilder().setInode(inode);
    return ProtoConversions.instant(
        command(Operation.newBuilder().setSetAttributes(nothing)).getAttributes().getCtime());
  }

  private Attributes attributes(long inode) {
    return call(Request.newBuilder().setQuery(Query.newBuilder().setAttributesOf(inode)))
        .getAttributes();
  }

  private int join(int key) {
    AddNode.Builder node =
        AddNode.newBuilder()
            .setName("host" + key)
            .setKey(key)
            .setRpcAddress("10.0.0.1:1")
            .setDataAddress("10.0.0.1:2");
    return later(numbered().setMembership(Membership.newBuilder().setJoin(node)))
        .getJoined()
        .getNode();
  }

  private void leave(int node) {
    later(numbered().setMembership(Membership.newBuilder().setLeave(node)));
  }

  private boolean isKnown(int node) {
    return replica.read(names -> names.nodes().find(node) != null);
  }

  @ParameterizedTest
  @ValueSource(ints = {-24, 1, 24 * 365})
  void timesAreRightWhenTheClockIsRightAgain(int hours) {
    create("before");
    time.setDayAhead(Duration.ofHours(hours));
    Attributes wrong = create("meanwhile");
    assertThat(ProtoConversions.instant(wrong.getMtime())).isEqualTo(time.timeOfDay());
    time.setDayAhead(Duration.ZERO);
    assertThat(ProtoConversions.instant(create("after").getMtime())).isEqualTo(time.timeOfDay());
    assertThat(ProtoConversions.instant(attributes(ROOT).getCtime())).isEqualTo(time.timeOfDay());
    assertThat(touch(wrong.getInode())).isEqualTo(time.timeOfDay());
  }

  @Test
  void commandsOfOlderNodesKeepTheirRule() {
    revision = 0;
    time.setDayAhead(YEAR);
    Attributes wrong = create("meanwhile");
    time.setDayAhead(Duration.ZERO);
    assertThat(touch(wrong.getInode()))
        .isEqualTo(ProtoConversions.instant(wrong.getCtime()).plusNanos(1));
  }

  /** A move that was asked for with the old ctime must never succeed. */
  @Test
  void aHomeDoesNotBringBackAReplacedChangeTime() {
    int node = join(1);
    time.setDayAhead(YEAR);
    Attributes file = create("f");
    time.setDayAhead(Duration.ZERO);
    long inode = file.getInode();
    touch(inode);
    command(
        Operation.newBuilder()
            .setOpen(Open.newBuilder().setInode(inode).setNode(node).setWrite(true)));
    Time old = file.getCtime();
    Settle.Builder home = Settle.newBuilder().setMtime(old).setCtime(old);
    command(
        Operation.newBuilder()
            .setClose(Close.newBuilder().setInode(inode).setNode(node).setSettled(home)));
    assertThat(ProtoConversions.instant(attributes(inode).getCtime())).isEqualTo(time.timeOfDay());
  }

  @Test
  void holdersOfDirectoriesHearTheTime() {
    time.setDayAhead(YEAR);
    Reply reply = command(Operation.newBuilder().setDelegated(Delegated.newBuilder().setNode(1)));
    assertThat(ProtoConversions.instant(reply.getClock())).isEqualTo(time.timeOfDay());
  }

  @ParameterizedTest
  @ValueSource(ints = {-2, 365})
  void aHostIsForgottenADayAfterItHasLeft(int days) {
    int first = join(1);
    leave(first);
    time.setDayAhead(Duration.ofDays(days));
    int second = join(2);
    leave(second);
    time.setDayAhead(Duration.ZERO);
    join(3);
    assertThat(isKnown(first)).isTrue();
    assertThat(isKnown(second)).isTrue();
    time.jump(Duration.ofHours(25));
    join(4);
    assertThat(isKnown(first)).isFalse();
    assertThat(isKnown(second)).isFalse();
  }
}
