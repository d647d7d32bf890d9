package io.regionfs.fs;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.MetadataClientOptions;
import io.regionfs.meta.RecallHandler;
import io.regionfs.metaserver.LocalLog;
import io.regionfs.metaserver.MetadataOptions;
import io.regionfs.metaserver.MetadataService;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.InodeId;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.local.LocalTransport;
import io.regionfs.threads.SystemEnvironment;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** Three nodes that cache under leases, with fake regions and a service that counts its queries. */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
final class LeasingNodes implements AutoCloseable {
  final FakeRegions regions = new FakeRegions();
  final AtomicInteger queries = new AtomicInteger();
  final Node home;
  final Node reader;

  /** Polls the files of which its kernel has pages. */
  final Node third;

  private final LocalTransport transport = new LocalTransport();
  private final Replica replica = new Replica();
  private final MetadataService service;
  private final RpcServer server;

  LeasingNodes() throws IOException {
    MetadataOptions options = new MetadataOptions("test", "here", Duration.ofHours(1));
    service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            options,
            replica,
            new LocalLog(replica),
            null,
            transport,
            new CompositeMeterRegistry());
    server =
        transport.serve(
            TestService.loopback(0),
            (request, responder) -> {
              if (request.hasQuery() && !request.getQuery().hasNodes()) {
                queries.incrementAndGet();
              }
              service.handle(request, responder);
            });
    home = new Node(1, Coherence.OPEN);
    reader = new Node(2, Coherence.OPEN);
    third = new Node(3, Coherence.NOTIFY);
  }

  long commits() {
    return replica.read(names -> names.commands());
  }

  final class Node implements Membership.Listener, AutoCloseable {
    private final RpcClient client = transport.client(server.address());
    final MetadataClient metadata =
        new MetadataClient(
            SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
    final RegionFileSystem fs;
    final Files files;
    private final RecallHandler recalls = new RecallHandler(metadata);
    private final Membership membership;

    private Node(int number, Coherence coherence) throws IOException {
      RpcServer answers = transport.serve(TestService.loopback(0), recalls);
      membership =
          Membership.join(
              metadata, TestService.identity(number, answers.address(), TestService.loopback(1)));
      fs =
          new RegionFileSystem(
              metadata,
              regions,
              membership.node(),
              new FsOptions("fake", true, coherence, Lifetime.FILE, true),
              EndlessLease.HELD);
      files = new Files(fs);
      membership.start(() -> TestService.LOAD, this);
    }

    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public void leaseLost() {}

    @Override
    public void close() {
      fs.close();
      membership.close();
      recalls.close();
      metadata.close();
      client.close();
    }
  }

  @Override
  public void close() {
    List.of(third, reader, home).forEach(Node::close);
    server.close();
    service.close();
    transport.close();
  }
}
