package io.regionfs.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.NotPrimaryException;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.NotPrimary;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Calls homes. Each call has a number, so that a home can tell a repeated call from a new one. If a
 * home refuses a call, this is an FsException with the home's errno.
 */
final class HomeClient {
  private final Homes homes;
  private final NodeId self;
  private final long clientId = new SecureRandom().nextLong();

  @GuardedBy("this")
  private long lastSequence;

  @GuardedBy("this")
  private final TreeSet<Long> outstanding = new TreeSet<>();

  /**
   * @param self this host, if all its reads of bytes that homes expose to this client are followed
   *     by {@link WriteLeases#settle}; otherwise {@link NodeId#NONE}
   */
  HomeClient(Homes homes, NodeId self) {
    this.homes = homes;
    this.self = self;
  }

  /**
   * Calls once. If the attempt that contains this call is repeated, it makes a new call with a new
   * number.
   */
  HomeReply once(HomeConnection link, HomeCall call, Duration deadline)
      throws RpcException, InterruptedException {
    long sequence = begin();
    try {
      return granted(link.call(request(sequence, call), deadline));
    } finally {
      end(sequence);
    }
  }

  /**
   * Repeats the call, with the same number, until there is an answer. So the home carries out an
   * append, a store or a copy only once.
   */
  HomeReply untilAnswered(NodeId home, HomeCall call, Duration deadline) {
    return granted(reply(home, call, deadline, false));
  }

  /** The same, but EAGAIN (the home is busy) counts as an answer too. */
  Reply replyOf(NodeId home, HomeCall call, Duration deadline) {
    return reply(home, call, deadline, true);
  }

  private Reply reply(NodeId home, HomeCall call, Duration deadline, boolean againIsAnAnswer) {
    NumberedCall numbered = new NumberedCall(call, deadline, againIsAnAnswer);
    try {
      return homes.untilDone(home, numbered);
    } finally {
      numbered.end();
    }
  }

  /**
   * A call that keeps its number when it is repeated. It gets a new number only after EAGAIN,
   * because the home has not carried out the call then.
   */
  private final class NumberedCall implements Homes.Attempt<Reply> {
    private final HomeCall call;
    private final Duration deadline;
    private final boolean againIsAnAnswer;
    private @Nullable Request request;

    NumberedCall(HomeCall call, Duration deadline, boolean againIsAnAnswer) {
      this.call = call;
      this.deadline = deadline;
      this.againIsAnAnswer = againIsAnAnswer;
    }

    @Override
    public Reply with(HomeConnection link) throws RpcException, InterruptedException {
      Request numbered = request;
      if (numbered == null) {
        numbered = request(begin(), call);
        request = numbered;
      }
      Reply reply = link.call(numbered, deadline);
      if (reply.getErrno() == Errno.EAGAIN.code() && !againIsAnAnswer) {
        end();
        granted(reply);
      }
      return reply;
    }

    void end() {
      Request numbered = request;
      if (numbered != null) {
        HomeClient.this.end(numbered.getSequence());
        request = null;
      }
    }
  }

  static HomeReply granted(Reply reply) {
    if (reply.hasNotPrimary()) {
      NotPrimary refusal = reply.getNotPrimary();
      throw new NotPrimaryException(new InodeId(refusal.getInode()), refusal.getVersion());
    }
    if (reply.getErrno() != 0) {
      throw new FsException(Errno.of(reply.getErrno()), reply.getDetail());
    }
    return reply.getHome();
  }

  private Request request(long sequence, HomeCall call) {
    return Request.newBuilder()
        .setClientId(clientId)
        .setSequence(sequence)
        .setAcknowledged(acknowledged())
        .setNode(self.value())
        .setHome(call)
        .build();
  }

  private synchronized long begin() {
    long sequence = ++lastSequence;
    outstanding.add(sequence);
    return sequence;
  }

  private synchronized void end(long sequence) {
    outstanding.remove(sequence);
  }

  private synchronized long acknowledged() {
    return outstanding.isEmpty() ? lastSequence : outstanding.first() - 1;
  }
}
