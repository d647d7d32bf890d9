package io.regionfs.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Command;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.ServiceReport;
import io.regionfs.testing.Polling;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A leader of this release, with replicas and nodes that talk as other releases do. */
class UpgradeTest {
  private static final int OLD = ClusterVersion.PREVIOUS;
  private static final int NEW = ClusterVersion.LATEST;
  private static final Duration LEASE = Duration.ofHours(1);
  private static final Duration LOOK = Duration.ofSeconds(1);
  private static final long CLIENT = 5;
  private static final InetSocketAddress FOLLOWER =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 7);

  private final ManualEnvironment time = new ManualEnvironment();
  private final MetaReplicaState replicaState = new MetaReplicaState();
  private final LocalTransport transport = new LocalTransport();
  private @Nullable MetadataService service;
  private volatile Reply ofFollower = Reply.getDefaultInstance();
  private long sequence;

  @AfterEach
  void close() {
    if (service != null) {
      service.close();
    }
    transport.close();
  }

  private static AddNode.Builder node(String name) {
    return Tree.joining(name, name.hashCode()).getAddNode().toBuilder();
  }

  private static AddNode.Builder tooOld(String name) {
    return node(name).setRelease(ClusterVersion.UNNUMBERED);
  }

  private static AddNode.Builder older(String name) {
    return node(name).setRelease(OLD);
  }

  private static Operation.Builder expiry(int node) {
    return Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(node));
  }

  private Reply applyToLog(Operation.Builder operation) {
    return replicaState.apply(Command.newBuilder().setOperation(operation).build());
  }

  /** Takes over the log of an older leader, in which these nodes have joined. */
  private void takeOver(@Nullable MetaReplicaGroup group, AddNode.Builder... members) {
    replicaState.apply(Tree.openSession(CLIENT));
    for (AddNode.Builder member : members) {
      applyToLog(Operation.newBuilder().setAddNode(member));
    }
    lead(group);
  }

  private void lead(@Nullable MetaReplicaGroup group) {
    service =
        new MetadataService(
            time,
            new MetadataOptions("cluster", "here", LEASE),
            replicaState,
            new LocalLog(replicaState),
            group,
            group == null ? null : transport,
            new SimpleMeterRegistry());
  }

  private Reply call(Request.Builder request) {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    Objects.requireNonNull(service)
        .handle(request.setClientId(CLIENT).setSequence(++sequence).build(), reply::complete);
    return reply.join();
  }

  private Reply join(AddNode.Builder node) {
    Request.Builder request = Request.newBuilder().setRelease(node.getRelease());
    request.getMembershipBuilder().setJoin(node);
    return call(request);
  }

  private ServiceReport report() {
    Query.Builder query = Query.newBuilder().setService(Ping.getDefaultInstance());
    return call(Request.newBuilder().setQuery(query)).getService();
  }

  /** Lets the leader look until it reports this. */
  private void awaitReport(int version, String... heldBackBy) {
    Polling.await(() -> {
      time.pass(LOOK);
      ServiceReport report = report();
      return report.getClusterVersion() == version
          && report.getHeldBackByList().equals(List.of(heldBackBy));
    });
  }

  private long fingerprint() {
    return replicaState.read(Namespace::fingerprint);
  }

  @Test
  void aNewClusterHasTheLatestVersionFromItsFirstCommandOn() {
    lead(null);

    assertThat(replicaState.<Long>read(Namespace::commands)).isEqualTo(1);
    assertThat(report().getClusterVersion()).isEqualTo(NEW);
  }

  @Test
  void theVersionRisesWhenTheLastRunningNodeIsNew() {
    takeOver(null, older("a"), older("b").setProgram(true));
    awaitReport(OLD, "host a (0.10.0)", "program b (0.10.0)");

    assertThat(join(node("a").setRelease(NEW)).getClusterVersion()).isEqualTo(OLD);
    awaitReport(OLD, "program b (0.10.0)");

    Request.Builder leave = Request.newBuilder().setRelease(OLD);
    leave.getMembershipBuilder().setLeave(2);
    call(leave);
    awaitReport(NEW);
  }

  @Test
  void aHostThatIsDownHoldsNothingBackAndIsRefusedWhenItReturns() {
    takeOver(null, older("a"));
    applyToLog(expiry(1));
    awaitReport(NEW);
    long before = fingerprint();

    Reply refusal = join(older("a"));

    assertThat(refusal.getErrno()).isEqualTo(Errno.EPROTONOSUPPORT.code());
    assertThat(refusal.getDetail()).contains("has RegionFS 0.10.0", "install 0.11.0");
    assertThat(fingerprint()).isEqualTo(before);
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // closed with the transport
  void anOlderOrSilentReplicaHoldsTheVersionBack() throws IOException {
    transport.serve(FOLLOWER, (request, responder) -> responder.reply(ofFollower));
    takeOver(new TwoReplicas());
    awaitReport(OLD, "replica 2 (does not answer)");

    followerSays(AdministrationReply.newBuilder().setRelease(OLD));
    Request.Builder registration = Request.newBuilder();
    registration.getOperationBuilder().getAddReplicaBuilder().setId(2).setDisk(2);
    assertThat(call(registration.setRelease(OLD - 1)).getDetail()).contains("has RegionFS 0.9.0");
    assertThat(call(registration.setRelease(OLD)).getErrno()).isZero();
    awaitReport(OLD, "replica 2 (0.10.0)");

    followerSays(AdministrationReply.newBuilder().setRelease(NEW));
    awaitReport(NEW);
  }

  private void followerSays(AdministrationReply.Builder status) {
    ofFollower = Reply.newBuilder().setAdministration(status.setId(2)).build();
  }

  @Test
  void releasesThatAreTwoApartNeverRunTogether() {
    takeOver(null, older("a"), tooOld("b"));
    Request.Builder journal = Request.newBuilder();
    journal.getOperationBuilder().getDelegatedBuilder().setNode(2).setAllReturned(true);
    long before = fingerprint();

    assertThat(join(tooOld("c")).getDetail()).contains("has RegionFS 0.9.0", "works as 0.10.0");
    assertThat(join(node("d").setRelease(NEW + 1)).getDetail())
        .contains("has RegionFS 0.12.0", "upgrade all its processes to 0.11.0");
    // After ENOENT or EINVAL, the node would drop its journal.
    assertThat(call(journal.setNode(2)).getErrno()).isEqualTo(Errno.EPROTONOSUPPORT.code());
    assertThat(fingerprint()).isEqualTo(before);
  }

  @Test
  void theNextReleaseJoinsButItsCommandsStayOutOfTheLog() {
    lead(null);
    replicaState.apply(Tree.openSession(CLIENT));
    assertThat(join(node("a").setRelease(NEW + 1)).getErrno()).isZero();
    long before = fingerprint();

    Reply refusal =
        call(MetadataProtocol.stamp(Request.newBuilder()).setOperation(Operation.newBuilder()));

    assertThat(refusal.getErrno()).isEqualTo(Errno.EINVAL.code());
    assertThat(fingerprint()).isEqualTo(before);
  }

  @Test
  void theLogOrdersARiseAndTheJoinOfAnOlderNode() {
    Operation.Builder rise = Operation.newBuilder().setRaiseVersion(NEW);
    Operation.Builder join = Operation.newBuilder().setAddNode(older("a"));
    applyToLog(join);
    assertThat(applyToLog(rise).getErrno()).isEqualTo(Errno.EBUSY.code());

    applyToLog(expiry(1));
    assertThat(applyToLog(rise).getErrno()).isZero();
    assertThat(applyToLog(join).getErrno()).isEqualTo(Errno.EPROTONOSUPPORT.code());
  }

  @Test
  void aSnapshotKeepsTheVersionAndOneOfAnUnknownVersionIsRefused() throws IOException {
    MetaReplicaState restored = new MetaReplicaState();
    applyToLog(Operation.newBuilder().setRaiseVersion(NEW));
    restored.restore(snapshot());
    assertThat(restored.<Integer>read(Namespace::clusterVersion)).isEqualTo(NEW);

    applyToLog(Operation.newBuilder().setRaiseVersion(NEW + 1));
    assertThatIOException()
        .isThrownBy(() -> restored.restore(snapshot()))
        .withMessageContaining("start it with 0.12.0");
  }

  private ByteArrayInputStream snapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    return new ByteArrayInputStream(bytes.toByteArray());
  }

  /** The leader is replica 1. The group never changes. */
  private static final class TwoReplicas implements MetaReplicaGroup {
    @Override
    public AdministrationReply status() {
      AdministrationReply.Builder status = AdministrationReply.newBuilder().setId(1);
      status.addVotersBuilder().setId(1).setAddress("127.0.0.1:6");
      status.addVotersBuilder().setId(2).setAddress("127.0.0.1:" + FOLLOWER.getPort());
      return status.build();
    }

    @Override
    public CompletableFuture<Void> add(int id, String address) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Void> replace(int id, String address) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Void> remove(int id) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Void> transfer(int id) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Verified> verify() {
      throw new UnsupportedOperationException();
    }
  }
}
