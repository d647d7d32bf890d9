package io.regionfs.net.rpc.darpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcContract;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.soft.SoftDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import io.regionfs.proto.Reply;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The contract over DaRPC on soft verbs, between hosts that know the cluster's secret. */
@Tag("slow")
class DarpcSecretTest extends RpcContract {
  private static final int SILENT = 4000;

  private final SoftDevice device = SoftDevice.install(SoftDeviceOptions.defaults());
  private final ClusterSecret secret = Secrets.fresh();

  @Override
  protected RpcTransport createTransport() {
    return with(secret);
  }

  private static DarpcTransport with(ClusterSecret known) {
    return new DarpcTransport(DarpcOptions.defaults(), null, known, false);
  }

  @AfterEach
  void nothingIsLeft() {
    transport().close();
    assertThat(device.registrations()).as("registered memory").isZero();
  }

  @Test
  void onlyWhoKnowsTheSecretIsAnswered() throws IOException {
    refuses(secret, Secrets.fresh(), "compare the secret files");
    refuses(secret, ClusterSecret.none(), "give --secret-file");
    refuses(ClusterSecret.none(), secret, "it has no secret");
  }

  @Test
  void requestsOfAReadOnlyHostAreMarkedWhateverTheySay() throws Exception {
    Path file = Secrets.file();
    List<Boolean> marks = new CopyOnWriteArrayList<>();
    try (DarpcTransport cluster = with(ClusterSecret.in(file));
        DarpcTransport reader = with(Secrets.forReadOnlyHost(file));
        RpcServer server =
            cluster.serve(
                anyPort(),
                (request, responder) -> {
                  marks.add(request.getReadOnly());
                  RpcContract.echo(request, responder);
                });
        RpcServer ofReader = reader.serve(anyPort(), RpcContract::echo);
        RpcClient writing = cluster.client(server.address());
        RpcClient reading = reader.client(server.address());
        RpcClient calling = cluster.clientOfReadOnlyHost(ofReader.address());
        RpcClient mistaken = cluster.client(ofReader.address())) {
      for (Reply reply :
          List.of(
              writing.call(request(1), LONG),
              reading.call(request(2), LONG),
              reading.call(
                  request(3, ByteString.copyFrom(new byte[3 * RpcTransport.MAX_MESSAGE_BYTES])),
                  LONG))) {
        assertThat(reply.getErrno()).isZero();
      }
      assertThat(marks).containsExactly(false, true, true);
      assertThat(calling.call(request(4), LONG).getErrno()).isZero();
      assertThat(failureOf(mistaken, request(5), LONG)).hasMessageContaining("secret");
    }
  }

  /** They are reset before they cost anything, and nobody has to wait for them. */
  @Test
  void thousandsOfSilentConnectionsKeepNobodyOut() throws Exception {
    List<SocketChannel> silent = new ArrayList<>();
    try (DarpcTransport serving = with(secret);
        RpcServer server = serving.serve(anyPort(), RpcContract::echo)) {
      for (int i = 0; i < SILENT; i++) {
        silent.add(SocketChannel.open(server.address()));
        if (i % 500 == 0) {
          try (DarpcTransport calling = with(secret);
              RpcClient client = calling.client(server.address())) {
            assertThat(client.call(request(i), LONG).getDetail()).isEqualTo(Integer.toString(i));
          }
        }
      }
      assertThat(serving.connectionCount()).isLessThan(10);
      for (SocketChannel one : silent) {
        one.configureBlocking(false);
        Polling.await("the server hangs up", () -> !isOpen(one));
      }
    } finally {
      for (SocketChannel one : silent) {
        one.close();
      }
    }
  }

  private static boolean isOpen(SocketChannel channel) {
    try {
      return channel.read(ByteBuffer.allocate(1)) == 0;
    } catch (IOException e) {
      return false; // reset
    }
  }

  private static void refuses(ClusterSecret servers, ClusterSecret clients, String why)
      throws IOException {
    try (DarpcTransport serving = with(servers);
        DarpcTransport calling = with(clients);
        RpcServer server =
            serving.serve(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), RpcContract::echo);
        RpcClient client = calling.client(server.address())) {
      RpcException failure = failureOf(client, request(1), LONG);
      assertThat(failure.outcome()).isEqualTo(Outcome.NOT_SENT);
      assertThat(failure).hasMessageContaining(why);
      assertThat(serving.connectionCount()).isZero();
    }
  }
}
