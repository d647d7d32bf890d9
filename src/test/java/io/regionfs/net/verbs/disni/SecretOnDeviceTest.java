package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.darpc.DarpcOptions;
import io.regionfs.net.rpc.darpc.DarpcTransport;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** An RDMA device connects only hosts that know the same secret. */
@Tag("rdma")
@EnabledIfSystemProperty(
    named = RdmaUnderTest.ADDRESS,
    matches = ".+",
    disabledReason = RdmaUnderTest.NONE)
class SecretOnDeviceTest {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final int BYTES = 4096;

  private final ClusterSecret secret = Secrets.fresh();
  private final InetSocketAddress anyPort = new InetSocketAddress(RdmaUnderTest.address(), 0);

  @BeforeAll
  static void seat() throws IOException {
    RdmaUnderTest.seat();
  }

  @MustBeClosed
  private static Fabric fabric(ClusterSecret known) throws IOException {
    return DisniFabric.open(
        RdmaUnderTest.address(), "under test", Pinning.ALWAYS, HeartbeatTimes.DEFAULT, known);
  }

  @MustBeClosed
  private static DarpcTransport transport(ClusterSecret known) {
    return new DarpcTransport(DarpcOptions.defaults(), RdmaUnderTest.address(), known, false);
  }

  @Test
  void memoryIsReachedWithTheSecret() throws Exception {
    long from = RawMemory.allocate(BYTES);
    long to = RawMemory.allocate(BYTES);
    RawMemory.fill(from, BYTES, (byte) 7);
    RawMemory.fill(to, BYTES, (byte) 0);
    try (Fabric home = fabric(secret);
        Fabric borrower = fabric(secret);
        FabricListener listener = home.listen(anyPort);
        RegisteredMemory remote = home.register(to, BYTES, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(from, BYTES, Access.LOCAL)) {
      for (int i = 0; i < 3; i++) {
        try (Connection connection = borrower.connect(listener.address(), LONG)) {
          Batch batch = connection.newBatch();
          batch.write(from, local.localKey(), remote.remoteAddress(), remote.remoteKey(), BYTES);
          connection.execute(batch, LONG);
          assertThat(RawMemory.getLong(to)).isEqualTo(0x0707070707070707L);
        }
      }
    } finally {
      RawMemory.free(from);
      RawMemory.free(to);
    }
  }

  @Test
  void memoryIsOutOfReachWithoutIt() throws Exception {
    try (Fabric home = fabric(secret);
        FabricListener listener = home.listen(anyPort)) {
      refuses(listener, Secrets.fresh(), "compare the secret files");
      refuses(listener, ClusterSecret.none(), "give --secret-file");
      assertThat(listener.connections()).isZero();
    }
    try (Fabric open = fabric(ClusterSecret.none());
        FabricListener listener = open.listen(anyPort)) {
      refuses(listener, secret, "it has no secret");
    }
  }

  @Test
  void aPortWithoutAListenerIsNoRefusal() throws Exception {
    try (Fabric home = fabric(secret);
        Fabric borrower = fabric(secret)) {
      InetSocketAddress unused;
      try (FabricListener listener = home.listen(anyPort)) {
        unused = listener.address();
      }
      assertThatThrownBy(() -> borrower.connect(unused, LONG).close())
          .hasCauseInstanceOf(ConnectException.class)
          .hasMessageNotContaining("secret");
    }
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // closed by the check
  void aReadOnlyHostCannotUseTheKeyOfWritableMemory() throws Exception {
    ReadOnlyKeys.check(known -> fabric(known), RdmaUnderTest.address());
  }

  private static void refuses(FabricListener listener, ClusterSecret known, String why)
      throws IOException {
    try (Fabric borrower = fabric(known)) {
      assertThatThrownBy(() -> borrower.connect(listener.address(), LONG).close())
          .isInstanceOf(TransferException.class)
          .hasMessageContaining(why);
    }
  }

  @Test
  void callsAreAnsweredWithTheSecretOnly() throws Exception {
    try (DarpcTransport serving = transport(secret);
        RpcServer server =
            serving.serve(anyPort, (request, to) -> to.reply(Reply.getDefaultInstance()))) {
      assertThat(answer(server, secret)).isEmpty();
      assertThat(answer(server, Secrets.fresh())).contains("compare the secret files");
      assertThat(answer(server, ClusterSecret.none())).contains("give --secret-file");
      assertThat(answer(server, secret)).isEmpty();
    }
  }

  /** Empty, or why there was none. */
  private static String answer(RpcServer server, ClusterSecret known) throws InterruptedException {
    Request question =
        Request.newBuilder()
            .setQuery(Query.newBuilder().setService(Ping.getDefaultInstance()))
            .build();
    try (DarpcTransport calling = transport(known);
        RpcClient client = calling.client(server.address())) {
      client.call(question, LONG);
      return "";
    } catch (RpcException e) {
      return String.valueOf(e.getMessage());
    }
  }
}
