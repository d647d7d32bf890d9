package io.regionfs.metadata.server.raft;

import com.alipay.remoting.config.BoltClientOption;
import com.alipay.remoting.config.BoltServerOption;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.rpc.impl.BoltRaftRpcFactory;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcClient;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcServer;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.SPI;
import io.netty.handler.ssl.SslHandler;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Creates the clients and servers of the engine's own connections. The engine finds this class
 * through META-INF/services. With a secret, {@link ClientGate} and {@link ServerGate} guard the
 * connections. With encryption, TLS is in front of them.
 */
@SPI(name = "regionfs", priority = 1)
public final class EngineRpcFactory extends BoltRaftRpcFactory {
  @Override
  public RpcClient createRpcClient(ConfigHelper<RpcClient> helper) {
    RpcClient client = new EngineClient(InetAddress::getAllByName);
    if (helper != null) {
      helper.config(client);
    }
    return client;
  }

  /** The engine passes the options of its node, which have the cluster's secret. */
  @Override
  public ConfigHelper<RpcClient> defaultJRaftClientConfigHelper(RpcOptions options) {
    if (!(options instanceof SecretNodeOptions node) || !node.secret().isPresent()) {
      return super.defaultJRaftClientConfigHelper(options);
    }
    LogRefusals refusals = new LogRefusals();
    ChannelGates gates =
        new ChannelGates(() -> {
          HeldWrites held = new HeldWrites();
          ClientGate gate = new ClientGate(node.secret(), held, refusals);
          return node.encryption() == null
              ? List.of(gate, held)
              : List.of(new TlsClientGate(refusals), tls(node.encryption()), gate, held);
        });
    return client ->
        ((BoltRpcClient) client)
            .getRpcClient()
            .option(BoltClientOption.EXTENDED_NETTY_CHANNEL_HANDLER, gates);
  }

  private static SslHandler tls(Encryption encryption) {
    try {
      return new SslHandler(encryption.client());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Lets only replicas in that know the cluster's secret. To be called before the server starts.
   */
  static void guard(
      RpcServer server, Endpoint endpoint, ClusterSecret secret, @Nullable Encryption encryption) {
    if (secret.isPresent()) {
      ServerProof proof =
          new ServerProof(
              secret,
              ConnectionPurpose.LOG,
              new InetSocketAddress(endpoint.getIp(), endpoint.getPort()));
      WaitingChannels waiting = new WaitingChannels();
      ((BoltRpcServer) server)
          .getServer()
          .option(
              BoltServerOption.EXTENDED_NETTY_CHANNEL_HANDLER,
              new ChannelGates(() -> {
                ServerGate gate = new ServerGate(proof, waiting);
                return encryption == null
                    ? List.of(gate)
                    : List.of(new TlsServerGate(encryption, proof), gate);
              }));
    }
  }

  /**
   * Creates a server that listens at this address only. The engine's own server would listen at all
   * addresses of the host.
   */
  @Override
  public RpcServer createRpcServer(Endpoint endpoint, ConfigHelper<RpcServer> helper) {
    com.alipay.remoting.rpc.RpcServer bolt =
        new com.alipay.remoting.rpc.RpcServer(endpoint.getIp(), endpoint.getPort(), true);
    EngineThreads.useOursForCalls(); // a replica without a server calls nobody
    RpcServer server = new BoltRpcServer(bolt);
    if (helper != null) {
      helper.config(server);
    }
    return server;
  }
}
