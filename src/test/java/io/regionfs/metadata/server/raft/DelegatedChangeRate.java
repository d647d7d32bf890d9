package io.regionfs.metadata.server.raft;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.client.RecallHandler;
import io.regionfs.metadata.delegation.FakeRegions;
import io.regionfs.metadata.delegation.LocalDirectories;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Measures changes per second of three replicas in this process, with 64 hosts that each work in a
 * directory of their own. The time ends when the disks of a majority have all changes. Prints JSON.
 * Run by scripts/bench.
 */
public final class DelegatedChangeRate {
  private static final int REPLICAS = 3;
  private static final int HOSTS = 64;

  private DelegatedChangeRate() {}

  /** A host's part in changes of names, without a mount. */
  private static final class Host implements Membership.Listener, AutoCloseable {
    private final RpcClient client;
    private final MetadataClient metadata;
    private final RecallHandler recalls;
    private final RpcServer answers;
    private final Membership membership;
    private final LocalDirectories local;
    private final InodeId directory;
    private int made;

    @SuppressWarnings("MustBeClosedChecker") // closed with this object
    Host(LocalTransport transport, InetSocketAddress service, String name, Path journals)
        throws IOException {
      client = transport.client(service);
      metadata =
          new MetadataClient(
              SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
      recalls = new RecallHandler(metadata);
      answers = transport.serve(loopback(), recalls);
      InetSocketAddress own = answers.address();
      membership =
          Membership.join(
              metadata,
              new Membership.Identity(name, name.hashCode(), own, own, false, false),
              null);
      local =
          new LocalDirectories(
              metadata.delegationService(),
              membership.node(),
              List.of(journals.resolve(name + ".0"), journals.resolve(name + ".1")),
              null,
              new FakeRegions(),
              JournalBackups.NONE);
      metadata.delegate(local);
      membership.start(() -> new Membership.Load(1000, 10, 1, "soft"), this);
      directory = create(InodeId.ROOT, name, FileType.DIRECTORY);
    }

    private InodeId create(InodeId parent, String name, FileType type) {
      return metadata
          .create(
              new NewInode(parent, Name.of(name), type, 0755, new Caller(0, 0, 0))
                  .home(type == FileType.FILE ? membership.node() : NodeId.NONE))
          .inode();
    }

    /** Creates files, removes every second one, and waits for the service in the end. */
    long work(Duration time) {
      long end = System.nanoTime() + time.toNanos();
      long changes = 0;
      while (System.nanoTime() < end) {
        create(directory, "file-" + made, FileType.FILE);
        changes++;
        if (made % 2 == 1) {
          metadata.unlink(directory, Name.of("file-" + made));
          changes++;
        }
        made++;
      }
      metadata.sync();
      return changes;
    }

    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public CompletableFuture<Void> leaseLost() {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public void close() {
      local.close();
      membership.close();
      answers.close();
      recalls.close();
      metadata.close();
      client.close();
    }
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  /** DIRECTORY ROUNDS SECONDS JOURNALS: of the replicas, and on a tmpfs. */
  @SuppressWarnings("MustBeClosedChecker") // the process ends
  public static void main(String[] arguments) throws Exception {
    int rounds = Integer.parseInt(arguments[1]);
    Duration time = Duration.ofSeconds(Integer.parseInt(arguments[2]));
    LocalTransport transport = new LocalTransport();
    MetaReplicaCluster cluster = MetaReplicaCluster.start(REPLICAS, Path.of(arguments[0]));
    MetaReplicaCluster.Member leading = cluster.leader();
    MetadataService service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            new MetadataOptions("bench", "here", MetadataOptions.DEFAULT_LEASE),
            leading.replica(),
            leading.log(),
            null,
            transport,
            new SimpleMeterRegistry());
    RpcServer server = transport.serve(loopback(), service);
    List<Host> hosts = new ArrayList<>();
    for (int host = 0; host < HOSTS; host++) {
      hosts.add(new Host(transport, server.address(), "host-" + host, Path.of(arguments[3])));
    }
    List<Double> rates = new ArrayList<>();
    for (int round = 0; round <= rounds; round++) {
      double rate = rate(hosts, time);
      if (round > 0) { // the first one warms up
        rates.add(rate);
      }
    }
    System.out.printf(
        Locale.ROOT,
        "{\"hosts\": %d, \"per_s\": %.0f}%n",
        HOSTS,
        rates.stream().sorted().skip(rates.size() / 2).findFirst().orElseThrow());
    System.exit(0); // the engine keeps threads for the life of a process
  }

  private static double rate(List<Host> hosts, Duration time) throws Exception {
    long start = System.nanoTime();
    ExecutorService threads = Executors.newFixedThreadPool(HOSTS);
    List<Future<Long>> counts = new ArrayList<>();
    for (Host host : hosts) {
      counts.add(threads.submit(() -> host.work(time)));
    }
    long changes = 0;
    for (Future<Long> count : counts) {
      changes += count.get(2, TimeUnit.MINUTES);
    }
    threads.shutdown();
    return changes / ((System.nanoTime() - start) / 1e9);
  }
}
