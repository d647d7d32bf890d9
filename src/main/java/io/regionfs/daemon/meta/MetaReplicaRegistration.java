package io.regionfs.daemon.meta;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.threads.Backoff;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.AddReplica;
import io.regionfs.proto.Administration;
import io.regionfs.proto.Found;
import io.regionfs.proto.OpenSession;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rejoin;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers a replica when it starts, by ordinary commands: the id of the cluster, the owner of the
 * root directory, and the replica's disk. Repeating these commands changes nothing.
 */
public final class MetaReplicaRegistration {
  private static final Logger LOG = LoggerFactory.getLogger(MetaReplicaRegistration.class);
  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final Backoff BACKOFF = Backoff.ofMillis(5, 500);

  private final MetaReplicaIdentity identity;
  private final List<RpcClient> replicas;
  private final boolean waitsForRoom;
  private final long client = new SecureRandom().nextLong() | 1;
  private long sequence;
  private int current;

  /**
   * @param replicas clients for all replicas, including this one; the caller closes them
   * @param waitsForRoom whether to wait, rather than fail, while the log has no room
   */
  public MetaReplicaRegistration(
      MetaReplicaIdentity identity, List<RpcClient> replicas, boolean waitsForRoom) {
    this.waitsForRoom = waitsForRoom;
    this.identity = identity;
    this.replicas = List.copyOf(replicas);
  }

  /**
   * Registers the replica. Waits for a leader without a time limit.
   *
   * @throws CommandException if the replica must not take part
   */
  public void carryOut() throws InterruptedException {
    openSession();
    command(
        Operation.newBuilder()
            .setFound(
                Found.newBuilder()
                    .setClusterId(identity.clusterId())
                    .setUid(LibC.INSTANCE.getuid())
                    .setGid(LibC.INSTANCE.getgid()))
            .build());
    command(binding(identity));
  }

  /**
   * Binds the first unused number of the replica or its successors to its disk. The log has this
   * binding before the replica takes part, so no other disk can ever vote under that number. After
   * a crash, the same disk gets the same number.
   */
  public MetaReplicaIdentity claimNumber() throws InterruptedException {
    openSession();
    for (MetaReplicaIdentity candidate = identity; ; candidate = candidate.successor()) {
      Reply reply = outcome(binding(candidate));
      if (reply.getErrno() != Errno.EEXIST.code()) {
        check(reply);
        return candidate;
      }
    }
  }

  /** Asks until the leader has made this replica a voter in the place of its predecessor. */
  public void replacePredecessor() throws InterruptedException {
    Rejoin.Builder rejoin = Rejoin.newBuilder().setDisk(identity.disk());
    rejoin.getReplicaBuilder().setId(identity.id()).setAddress(identity.address());
    String refusal = "";
    while (true) {
      Reply reply =
          attempt(MetaReplicaClient.request(Administration.newBuilder().setRejoin(rejoin)));
      if (reply != null && reply.getErrno() == 0) {
        return;
      }
      if (reply != null && !reply.getDetail().equals(refusal)) {
        refusal = reply.getDetail();
        LOG.info("Replica {} is no member yet, and asks again: {}", identity.id(), refusal);
      }
      TimeUnit.MILLISECONDS.sleep(BACKOFF.longest().toMillis());
    }
  }

  private void openSession() throws InterruptedException {
    command(Operation.newBuilder().setOpenSession(OpenSession.getDefaultInstance()).build());
  }

  private static Operation binding(MetaReplicaIdentity replica) {
    return Operation.newBuilder()
        .setAddReplica(AddReplica.newBuilder().setId(replica.id()).setDisk(replica.disk()))
        .build();
  }

  private void command(Operation operation) throws InterruptedException {
    check(outcome(operation));
  }

  private static void check(Reply reply) {
    if (reply.getErrno() != 0) {
      throw new CommandException(reply.getDetail());
    }
  }

  private Reply outcome(Operation operation) throws InterruptedException {
    sequence++;
    Request request =
        MetaReplicaClient.envelope(client)
            .setSequence(sequence)
            .setAcknowledged(sequence - 1)
            .setOperation(operation)
            .build();
    for (int attempt = 0; ; attempt++) {
      Reply reply = attempt(request);
      if (reply != null && (reply.getErrno() == 0 || isFinal(reply))) {
        return reply;
      }
      TimeUnit.MILLISECONDS.sleep(BACKOFF.pause(1 + attempt / replicas.size()).toMillis());
    }
  }

  /** Other errors are temporary, for example a change of the leader. */
  private boolean isFinal(Reply reply) {
    return reply.getErrno() == Errno.EEXIST.code()
        || reply.getErrno() == Errno.EINVAL.code()
        || (reply.getErrno() == Errno.ENOSPC.code() && !waitsForRoom);
  }

  private @Nullable Reply attempt(Request request) throws InterruptedException {
    try {
      Reply reply = replicas.get(current).call(request, ATTEMPT);
      if (reply.getErrno() != Errno.EAGAIN.code()) {
        return reply;
      }
    } catch (RpcException e) {
      LOG.debug("Not answered: {}", e.getMessage());
    }
    current = (current + 1) % replicas.size();
    return null;
  }
}
