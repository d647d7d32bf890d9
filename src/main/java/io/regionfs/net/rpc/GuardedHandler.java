package io.regionfs.net.rpc;

import io.regionfs.base.model.Errno;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps the handler of every server, so that each request gets exactly one reply:
 *
 * <ul>
 *   <li>If the handler throws, the reply is EIO.
 *   <li>If its reply is too large, the reply is EOVERFLOW.
 *   <li>If it replies several times to one request, only the first reply is sent.
 *   <li>Pings, which ask whether the process is alive, are answered here.
 *   <li>Large requests are put together from their pieces, and large replies are divided ({@link
 *       LargeMessages}).
 * </ul>
 */
public final class GuardedHandler implements RpcHandler {
  private static final Logger LOG = LoggerFactory.getLogger(GuardedHandler.class);

  private final RpcHandler handler;
  private final boolean readOnly;
  private final LargeMessages large = new LargeMessages();

  public GuardedHandler(RpcHandler handler) {
    this(handler, false);
  }

  private GuardedHandler(RpcHandler handler, boolean readOnly) {
    this.handler = handler;
    this.readOnly = readOnly;
  }

  /** For clients that may not change anything: it marks their requests, whatever these say. */
  public static GuardedHandler ofReadOnlyHosts(RpcHandler handler) {
    return new GuardedHandler(handler, true);
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    Request whole = request.hasPiece() ? large.take(request.getPiece(), responder) : request;
    if (whole != null) {
      answer(whole, responder);
    }
  }

  @SuppressWarnings("CatchingUnchecked") // the caller must get a reply, whatever the handler throws
  private void answer(Request request, RpcResponder responder) {
    if (request.hasPing()) {
      responder.reply(Pings.answer(request));
      return;
    }
    RpcResponder once = new OneReply(responder);
    try {
      handler.handle(readOnly ? request.toBuilder().setReadOnly(true).build() : request, once);
    } catch (Exception | LinkageError | StackOverflowError | AssertionError e) {
      LOG.error("handler failed on a {} request", request.getCallCase(), e);
      once.reply(ErrorReplies.of(Errno.EIO, "the peer failed on this request: " + e));
    }
  }

  private final class OneReply implements RpcResponder {
    private final RpcResponder target;
    private final AtomicBoolean replied = new AtomicBoolean();

    OneReply(RpcResponder target) {
      this.target = target;
    }

    @Override
    public boolean isToReadOnlyHost() {
      return readOnly;
    }

    @Override
    public long attachPayload(int bytes) {
      return target.attachPayload(bytes);
    }

    @Override
    public void reply(Reply reply) {
      if (!replied.compareAndSet(false, true)) {
        LOG.error("a second reply to one request was dropped: {}", reply.getResultCase());
        return;
      }
      int bytes = reply.getSerializedSize();
      if (bytes > RpcTransport.MAX_CALL_BYTES) {
        LOG.error("a {} reply of {} bytes is too large to send", reply.getResultCase(), bytes);
        target.reply(ErrorReplies.of(Errno.EOVERFLOW, "the reply has " + bytes + " bytes"));
      } else {
        target.reply(bytes > RpcTransport.MAX_MESSAGE_BYTES ? large.first(reply) : reply);
      }
    }
  }
}
