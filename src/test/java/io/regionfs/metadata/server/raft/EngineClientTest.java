package io.regionfs.metadata.server.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.testing.Polling;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class EngineClientTest {
  private final Semaphore answers = new Semaphore(0);
  private volatile String address = "127.0.0.2";

  private InetAddress[] lookUp(String name) throws UnknownHostException {
    assertThat(name).isEqualTo("replica");
    answers.acquireUninterruptibly();
    return InetAddress.getAllByName(address);
  }

  @Test
  @Timeout(value = 3, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @SuppressWarnings("try") // the server only has to listen
  void noCallWaitsForASilentNameServer() throws Exception {
    int port = MetaReplicaCluster.freeAddress().getPort();
    Endpoint named = new Endpoint("replica", port);
    PingRequest ping = PingRequest.newBuilder().setSendTimestamp(1).build();
    EngineClient client = new EngineClient(this::lookUp);
    client.init(new RpcOptions());
    try (EngineServer server =
        EngineServer.start(new Endpoint(address, port), ClusterSecret.none(), null)) {
      assertThat(client.checkConnection(named, true)).isFalse();
      assertThatThrownBy(() -> client.invokeSync(named, ping, 60_000))
          .hasMessageContaining("no address is known for replica");

      answers.release();
      Polling.await("it is connected", () -> client.checkConnection(named, true));
      Polling.await(
          "the next lookup hangs",
          () -> client.checkConnection(named) && answers.hasQueuedThreads());
      assertThat(client.invokeSync(named, ping, 60_000)).isNotNull();

      address = "127.0.0.3";
      answers.release();
      Polling.await("it has left the former address", () -> !client.checkConnection(named));
    } finally {
      client.shutdown();
      answers.release();
    }
  }
}
