package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvWC;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.PayloadTarget;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of a connection to one client.
 *
 * <ul>
 *   <li>The thread of the {@link ServerPoller} receives the requests, one at a time.
 *   <li>Any thread may send a reply. Replies wait in a queue while all send buffers are in flight.
 *   <li>A client with more than {@link #MAX_UNANSWERED} unanswered requests gets no more receive
 *       buffers until replies have been sent.
 * </ul>
 */
final class ServerConnection extends RpcEndpoint {
  /** The most unanswered requests of one client. */
  static final int MAX_UNANSWERED = 256;

  private static final byte[] NOTHING = new byte[0];

  private record Answer(ProtobufMessage message, int ticket, SendRing.@Nullable Write payload) {
    void release() {
      if (payload != null) {
        payload.source().release();
      }
    }
  }

  private final class Responder implements RpcResponder {
    private final int ticket;
    private final PayloadTarget target;
    private volatile SendRing.@Nullable Write payload;

    Responder(int ticket, PayloadTarget target) {
      this.ticket = ticket;
      this.target = target;
    }

    @Override
    public long attachPayload(int bytes) {
      assert payload == null;
      PayloadBuffers.Buffer source =
          bytes > 0 && bytes <= target.getLength() ? sources.apply(getPd()).take(bytes) : null;
      if (source == null) {
        return 0;
      }
      payload = new SendRing.Write(source, bytes, target);
      return source.address;
    }

    @Override
    public void reply(Reply reply) {
      answer(new Answer(new ProtobufMessage(reply), ticket, payload));
    }
  }

  private final RpcHandler handler;
  private final RpcHandler ofReadOnlyHosts;
  private final Function<IbvPd, PayloadBuffers> sources;
  private final Consumer<ServerConnection> whenLost;
  private @Nullable ServerPoller poller; // set before the endpoint allocates its resources
  private volatile boolean readOnly; // set before the client may send

  @GuardedBy("posting")
  private final Queue<Answer> answers = new ArrayDeque<>();

  @GuardedBy("posting")
  private final Queue<Integer> withheldReceives = new ArrayDeque<>();

  @GuardedBy("posting")
  private int unanswered;

  private final Object accepting = new Object();
  private final Object dispatching = new Object();

  @GuardedBy("dispatching")
  private boolean detached;

  /**
   * @param ofReadOnlyHosts answers instead of {@code handler} if the client has proved only that it
   *     is a read-only host
   */
  ServerConnection(
      EndpointGroup<ServerConnection> group,
      RdmaCmId id,
      RpcHandler handler,
      RpcHandler ofReadOnlyHosts,
      Function<IbvPd, PayloadBuffers> sources,
      Consumer<ServerConnection> whenLost)
      throws IOException {
    super(group, id, true);
    this.handler = handler;
    this.ofReadOnlyHosts = ofReadOnlyHosts;
    this.sources = sources;
    this.whenLost = whenLost;
  }

  /**
   * Sets up the buffers and the queue pair with this poller, and accepts the client, which may then
   * send.
   */
  void accept(ServerPoller chosen, ServerProof.Admission admission)
      throws IOException, InterruptedException {
    synchronized (accepting) {
      if (isLost()) {
        throw new IOException(String.valueOf(lossReason()));
      }
      poller = chosen;
      readOnly = admission.isReadOnly();
      chosen.admit(this, this::allocateResources);
      PrivateData.accept(getIdPriv(), getConnParam(), admission.accept(NOTHING));
    }
  }

  @Override
  RpcCompletionQueue openQueue() throws IOException {
    if (poller == null) {
      throw new IOException("not accepted yet");
    }
    return poller.queue();
  }

  /** A successful completion, on the poller's thread. */
  void dispatch(IbvWC completion) {
    synchronized (dispatching) {
      if (!detached) {
        completed(completion);
      }
    }
  }

  @Override
  public void dispatchReceive(ByteBuffer buffer, int ticket, int index) throws IOException {
    heard();
    Request request = Request.parseFrom(ProtobufMessage.received(buffer, receivedBytes()));
    synchronized (posting) {
      if (isLost()) {
        return;
      }
      unanswered++;
      if (unanswered > MAX_UNANSWERED) {
        withheldReceives.add(index);
      } else {
        postRecv(index);
      }
    }
    (readOnly ? ofReadOnlyHosts : handler)
        .handle(request, new Responder(ticket, request.getPayloadTarget()));
  }

  private void answer(Answer answer) {
    IOException broken;
    synchronized (posting) {
      if (isLost()) {
        answer.release();
        return;
      }
      answers.add(answer);
      try {
        postAnswers();
        return;
      } catch (IOException e) {
        broken = e;
      }
    }
    lose("could not post a reply: " + broken.getMessage());
  }

  @GuardedBy("posting")
  private void postAnswers() throws IOException {
    for (Answer next = answers.peek(); next != null; next = answers.peek()) {
      SendRing.Write payload = next.payload();
      if (!(payload == null
          ? post(next.message(), next.ticket())
          : post(next.message(), next.ticket(), payload))) {
        return; // dispatchSend calls this method again when a send has completed
      }
      answers.remove().release();
      unanswered--;
      Integer withheld = withheldReceives.poll();
      if (withheld != null) {
        postRecv(withheld);
      }
    }
  }

  @Override
  public void dispatchSend(int ticket) throws IOException {
    synchronized (posting) {
      if (!isLost()) {
        postAnswers();
      }
    }
  }

  /** Called by the watcher at regular intervals. Clients send pings when they have no calls. */
  void tick(int silentTicksAllowed) {
    if (silentTicks() > silentTicksAllowed) {
      lose("the client is silent");
    }
  }

  @Override
  void lost(String reason) {
    whenLost.accept(this);
  }

  /** Frees the connection's resources. Blocks for up to some seconds. */
  void release() throws IOException, InterruptedException {
    lose("closed");
    synchronized (posting) {
      answers.forEach(Answer::release);
      answers.clear();
    }
    synchronized (dispatching) {
      detached = true;
    }
    synchronized (accepting) {
      hangUp();
      if (poller != null) {
        poller.dismiss(this, this::close);
      } else {
        close();
      }
    }
  }
}
