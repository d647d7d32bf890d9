package io.regionfs.simulation;

import io.regionfs.client.Transports;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Command;
import io.regionfs.proto.OpenSession;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/**
 * A library program of the previous release, which keeps the {@link ClusterVersion} from rising. It
 * renews no lease. When one has ended, it may join again just while the leader raises the version.
 */
final class OlderProgram {
  private static final Duration DEADLINE = Duration.ofSeconds(1);

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Faults faults;
  private final Transports transports;
  private long joins;
  private boolean wasMember;

  /** To be called while the log is empty. It gets the program's join, as from an older leader. */
  OlderProgram(SimulatedCluster cluster, Faults faults) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.faults = faults;
    this.transports = cluster.addOutsider("older program");
    Operation.Builder join = Operation.newBuilder().setAddNode(nextIdentity());
    cluster.consensus.inherit(Command.newBuilder().setOperation(join).build());
    cluster.consensus.afterEachCommit(this::onCommit);
  }

  private AddNode nextIdentity() {
    return AddNode.newBuilder()
        .setName("older" + ++joins)
        .setKey(joins)
        .setRpcAddress("127.0.0.1:6000")
        .setDataAddress("127.0.0.1:6001")
        .setProgram(true)
        .setFollowsFiles(true)
        .setKnowsCopies(true)
        .setKnowsLayouts(true)
        .setKnowsCaches(true)
        .setKnowsCacheOptions(true)
        .setStaysForCopies(true)
        .setOpensUnderLeases(true)
        .setKnowsEviction(true)
        .setRelease(ClusterVersion.PREVIOUS)
        .build();
  }

  private void onCommit() {
    boolean isMember = cluster.consensus.read(OlderProgram::hasOlderMember);
    if (isMember && cluster.consensus.read(Namespace::clusterVersion) == ClusterVersion.LATEST) {
      scheduler.story.fail("the version has risen, and an older program is a member");
    }
    if (wasMember && !isMember && !faults.areOver() && !scheduler.oneIn(4)) {
      scheduler.after(
          scheduler.random.nextLong(Duration.ofMillis(1200).toNanos()),
          () -> cluster.service().forEach(at -> transports.environment().execute(() -> join(at))));
    }
    wasMember = isMember;
  }

  private static boolean hasOlderMember(Namespace state) {
    return state.nodes().all().stream()
        .anyMatch(node -> node.isLiving() && node.identity().getRelease() < ClusterVersion.LATEST);
  }

  /** Any answer is right: the log shows whether the program was taken. */
  private void join(InetSocketAddress replica) {
    AddNode identity = nextIdentity();
    Request session =
        MetadataProtocol.stamp(Request.newBuilder())
            .setRelease(ClusterVersion.PREVIOUS)
            .setClientId(identity.getKey())
            .setSequence(1)
            .setOperation(Operation.newBuilder().setOpenSession(OpenSession.getDefaultInstance()))
            .build();
    Request.Builder join = session.toBuilder().setSequence(2);
    join.getMembershipBuilder().setJoin(identity);
    try (RpcClient service = transports.calls().client(replica)) {
      for (Request request : List.of(session, join.build())) {
        int errno = service.call(request, DEADLINE).getErrno();
        cluster.tell(identity.getName() + " gets errno " + errno + " for " + request.getCallCase());
      }
    } catch (RpcException e) {
      cluster.tell(identity.getName() + " gets no answer: " + e.getMessage());
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
