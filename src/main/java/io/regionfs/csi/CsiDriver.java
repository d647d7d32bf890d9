package io.regionfs.csi;

import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollEventLoopGroup;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Serves the identity, controller and node services on a Unix socket. */
public final class CsiDriver implements AutoCloseable {
  public static final String NAME = "csi.regionfs.io";
  private static final long LAST_CALLS_SECONDS = 5;

  /** Its level lasts only as long as this reference. */
  private final Logger grpcLog = Logger.getLogger("io.grpc");

  private final EpollEventLoopGroup loop = new EpollEventLoopGroup(1, DaemonThreads.named("csi"));
  private final List<Server> servers = new ArrayList<>();
  private final HostMount mount;
  private final Claims claims;
  private final InlineVolumes inline;

  /**
   * @param origins caches may show what is below this directory
   * @param inlineBytes of all inline volumes of this host
   */
  public CsiDriver(HostMount mount, Path origins, long inlineBytes) {
    grpcLog.setLevel(Level.WARNING);
    CacheVolumes caches = new CacheVolumes(mount, origins);
    this.mount = mount;
    this.claims = new Claims(mount, caches);
    this.inline = new InlineVolumes(mount, caches, inlineBytes);
  }

  public InlineVolumes inlineVolumes() {
    return inline;
  }

  /**
   * @param kubelet its root directory, at the same path as on the host
   */
  public void listen(Path kubelet) throws IOException {
    Path own = Files.createDirectories(kubelet.resolve("plugins").resolve(NAME));
    Path endpoint = own.resolve("csi.sock");
    serve(
        endpoint,
        new IdentityService(mount),
        new ControllerService(claims),
        new NodeService(mount, claims, inline));
    serve(
        Files.createDirectories(kubelet.resolve("plugins_registry")).resolve(NAME + "-reg.sock"),
        new RegistrationService(endpoint));
  }

  /** netty replaces the socket of an earlier driver, and removes its own at the end. */
  private void serve(Path socket, BindableService... services) throws IOException {
    NettyServerBuilder server =
        NettyServerBuilder.forAddress(new DomainSocketAddress(socket.toString()))
            .channelType(EpollServerDomainSocketChannel.class)
            .withChildOption(ChannelOption.SO_KEEPALIVE, null)
            .bossEventLoopGroup(loop)
            .workerEventLoopGroup(loop);
    List.of(services).forEach(server::addService);
    servers.add(server.build().start());
    Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
  }

  @Override
  public void close() {
    servers.forEach(Server::shutdown);
    try {
      for (Server server : servers) {
        server.awaitTermination(LAST_CALLS_SECONDS, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    var unused = loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
  }
}
