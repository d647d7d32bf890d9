package io.regionfs.kubernetes.csi;

import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Serves the identity, controller and node services on a Unix socket. */
public final class CsiDriver implements AutoCloseable {
  public static final String NAME = "csi.regionfs.io";
  private static final long LAST_CALLS_SECONDS = 5;

  /** Its level lasts only as long as this reference. */
  private final Logger grpcLog = Logger.getLogger("io.grpc");

  private final EventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(1, DaemonThreads.named("csi"), EpollIoHandler.newFactory());
  private final ScheduledExecutorService renewals =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("csi-keys"));
  private final List<Server> servers = new ArrayList<>();

  /** With their inodes. */
  private final Map<Path, Long> sockets = new HashMap<>();

  private final HostMount mount;
  private final Claims claims;
  private final InlineVolumes inline;

  /**
   * @param origins caches may show what is below this directory
   * @param secrets holds the mounted secrets of buckets
   * @param inlineBytes of all inline volumes of this host
   */
  public CsiDriver(HostMount mount, Path origins, Path secrets, long inlineBytes) {
    grpcLog.setLevel(Level.WARNING);
    CacheVolumes caches = new CacheVolumes(mount, origins, secrets);
    this.mount = mount;
    this.claims = new Claims(mount, caches);
    this.inline = new InlineVolumes(mount, caches, inlineBytes);
    var _ =
        renewals.scheduleWithFixedDelay(
            new KeyRenewal(claims.provisioned(), caches),
            0,
            KeyRenewal.PAUSE_SECONDS,
            TimeUnit.SECONDS);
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

  /**
   * netty removes its path at the end, when that may be the next driver's. So it gets one of its
   * own.
   */
  private void serve(Path socket, BindableService... services) throws IOException {
    Path bound = socket.resolveSibling("." + ProcessHandle.current().pid());
    NettyServerBuilder server =
        NettyServerBuilder.forAddress(new DomainSocketAddress(bound.toString()))
            .channelType(EpollServerDomainSocketChannel.class)
            .withChildOption(ChannelOption.SO_KEEPALIVE, null)
            .bossEventLoopGroup(loop)
            .workerEventLoopGroup(loop);
    List.of(services).forEach(server::addService);
    servers.add(server.build().start());
    Files.setPosixFilePermissions(bound, PosixFilePermissions.fromString("rw-------"));
    sockets.put(socket, AtSyscalls.stat(RawNames.of(bound)).inode());
    Files.move(bound, socket, StandardCopyOption.ATOMIC_MOVE);
  }

  @Override
  public void close() throws IOException {
    renewals.shutdown();
    for (Map.Entry<Path, Long> socket : sockets.entrySet()) {
      FileStat found = AtSyscalls.statIfThere(AtSyscalls.AT_FDCWD, RawNames.of(socket.getKey()));
      if (found != null && found.inode() == socket.getValue()) {
        Files.delete(socket.getKey());
      }
    }
    servers.forEach(Server::shutdown);
    try {
      for (Server server : servers) {
        server.awaitTermination(LAST_CALLS_SECONDS, TimeUnit.SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    var _ = loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
  }
}
