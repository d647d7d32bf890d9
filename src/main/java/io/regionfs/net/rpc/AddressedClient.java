package io.regionfs.net.rpc;

import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls one node or process, whoever has its address by now. Each request says whom it is meant
 * for. If another process gets it, the call fails as if nobody were there.
 */
public final class AddressedClient implements RpcClient {
  private final RpcClient client;
  private final Request envelope;

  /**
   * @param client closed with this object
   * @param envelope has the addressee or the ticket
   */
  public AddressedClient(RpcClient client, Request envelope) {
    this.client = client;
    this.envelope = envelope;
  }

  @Override
  public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    return call(request, deadline, abandoned, null);
  }

  @Override
  public Reply call(
      Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    Reply reply =
        client.call(request.toBuilder().mergeFrom(envelope).build(), deadline, abandoned, payload);
    if (reply.getMisdirected()) {
      throw new RpcException(RpcException.Outcome.NOT_SENT, reply.getDetail());
    }
    return reply;
  }

  @Override
  public void hangUp() {
    client.hangUp();
  }

  @Override
  public void close() {
    client.close();
  }
}
