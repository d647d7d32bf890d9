package io.regionfs.daemon;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.client.Addresses;
import io.regionfs.client.Listening;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.RpcTransports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ManualDeployment;
import io.regionfs.daemon.meta.BootstrapDecision;
import io.regionfs.daemon.meta.ClusterBootstrap;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.meta.MetaReplicaRegistration;
import io.regionfs.daemon.meta.MetadataReplica;
import io.regionfs.daemon.monitor.ActivityReport;
import io.regionfs.daemon.monitor.KnownPeers;
import io.regionfs.daemon.monitor.MetadataReport;
import io.regionfs.daemon.monitor.MetricsEndpoint;
import io.regionfs.daemon.monitor.PageData;
import io.regionfs.daemon.monitor.PageToken;
import io.regionfs.daemon.monitor.WebPage;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.daemon.state.PageLink;
import io.regionfs.daemon.state.SecretNote;
import io.regionfs.daemon.state.StateLock;
import io.regionfs.metadata.client.KnownMetaReplicas;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one replica of the metadata service, usually alone in its process. It listens at once. Its
 * own thread waits for the other replicas and for a leader.
 */
public final class MetaDaemon implements ServingProcess {
  private static final Logger LOG = LoggerFactory.getLogger(MetaDaemon.class);
  private static final long JOIN_MILLIS = 20_000;
  private static final long MEMBERSHIP_MILLIS = 200;
  private static final long ELECTION_MILLIS = 5_000;
  private static final Duration PAGE_PATIENCE = Duration.ofSeconds(2);

  private final MetaOptions options;
  private final long standsFor;
  private final RpcDispatcher dispatcher = new RpcDispatcher(true, false);
  private final CountDownLatch ended = new CountDownLatch(1);
  private final Thread waiting = DaemonThreads.create(this::startInBackground, "metadata-start");

  @GuardedBy("this")
  private final ResourceCloser closer = new ResourceCloser();

  @GuardedBy("this")
  private boolean closed;

  private volatile @Nullable Parts parts;
  private volatile @Nullable MetaReplicaIdentity identity;
  private volatile @Nullable MetadataReplica replica;
  private volatile boolean registered;
  private volatile String remark = "";
  private volatile String fabricWarning = "";
  private volatile @Nullable CommandException failure;

  private MetaDaemon(MetaOptions options, long standsFor) {
    this.options = options;
    this.standsFor = standsFor;
  }

  /**
   * Starts the replica and returns when it listens.
   *
   * @throws IOException if it cannot listen at an address, or cannot read the state
   * @throws CommandException if the state directory is in use, or the replica must not take part
   */
  public static MetaDaemon start(MetaOptions options) throws IOException, InterruptedException {
    return start(options, ProcessHandle.current().pid());
  }

  /**
   * @param standsFor the process that the lock file names
   */
  public static MetaDaemon start(MetaOptions options, long standsFor)
      throws IOException, InterruptedException {
    MetaDaemon daemon = new MetaDaemon(options, standsFor);
    boolean started = false;
    try {
      daemon.open();
      started = true;
      return daemon;
    } finally {
      if (!started) {
        daemon.close();
      }
    }
  }

  /**
   * Tries for up to 5 s if the cluster exists but has no leader: the leader may refuse this
   * replica, and the user should see that at once.
   */
  private static @Nullable MetaReplicaIdentity attempt(ClusterBootstrap bootstrap)
      throws InterruptedException {
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ELECTION_MILLIS);
    while (true) {
      MetaReplicaIdentity member = bootstrap.attempt();
      if (member != null
          || !bootstrap.state().contains(BootstrapDecision.NO_LEADER)
          || System.nanoTime() - end > 0) {
        return member;
      }
      TimeUnit.MILLISECONDS.sleep(MEMBERSHIP_MILLIS);
    }
  }

  /** The parts of the replica that exist before it knows its cluster. */
  private record Parts(
      RpcTransport transport,
      ClusterSecret secret,
      @Nullable Encryption encryption,
      MeterRegistry registry,
      ClusterBootstrap bootstrap,
      Map<Integer, RpcClient> replicas) {
    MetaReplicaRegistration registration(MetaReplicaIdentity member) {
      return new MetaReplicaRegistration(
          member, List.copyOf(replicas.values()), /* waitsForRoom= */ true);
    }
  }

  private void open() throws IOException, InterruptedException {
    Parts opened = listen();
    parts = opened;
    MetaReplicaIdentity member = attempt(opened.bootstrap());
    if (member == null || opened.bootstrap().needsNewNumber(member)) {
      remark = opened.bootstrap().state();
    } else {
      become(member, opened);
    }
    waiting.start();
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private synchronized Parts listen() throws IOException, InterruptedException {
    InetSocketAddress address = SocketAddressText.resolve(options.listen());
    closer.add("state lock", StateLock.take(options.stateDirectory(), standsFor));
    MetaReplicaIdentity identity =
        MetaReplicaIdentity.in(
            options.stateDirectory(), options.id(), Addresses.text(options.listen()));
    checkAddress(identity, address);
    Path secretFile = SecretDecision.ofThisProcess().ofReplica(options, identity).file();
    ClusterSecret secret = ClusterSecret.in(secretFile);
    if (secret.isOfReadOnlyHost()) {
      throw new CommandException(
          secretFile + " is the secret of read-only hosts: a replica needs the cluster's own");
    }
    new SecretNote(options.stateDirectory()).keep(secret.isPresent());
    SoftDeviceOptions softDevice = options.fabric().softDevice(secret);
    FabricSelection selection =
        FabricSelection.choose(options.fabric(), address.getAddress(), softDevice);
    fabricWarning = selection.warning();
    String open = NoSecretWarning.warning(address.getAddress(), secret);
    if (!open.isEmpty()) {
      LOG.warn("{}", open);
    }
    RpcTransport transport = closer.add("calls", RpcTransports.over(selection, secret));
    MeterRegistry registry = new CompositeMeterRegistry();
    if (options.metrics() != null) {
      MetricsEndpoint metrics = closer.add("metrics", MetricsEndpoint.open(options.metrics()));
      metrics.serveReadiness(this::isReady);
      registry = metrics.registry();
    }
    Map<Integer, RpcClient> replicas = new TreeMap<>();
    options
        .peers()
        .addresses()
        .forEach(
            (id, peer) -> replicas.put(id, closer.add("replica calls", transport.client(peer))));
    Map<Integer, RpcClient> others = new TreeMap<>(replicas);
    others.remove(options.id());
    ClusterBootstrap bootstrap =
        new ClusterBootstrap(
            new BootstrapDecision(identity, options.peers(), options.joins(), options.rejoins()),
            others,
            transport::client);
    dispatcher.connectMetadata(bootstrap);
    closer.add("listener", Listening.serve(transport, address, dispatcher));
    new PageLink(options.stateDirectory()).forget();
    if (options.page() != null) {
      openPage(options.page(), transport);
    }
    LOG.info(
        "Replica {} of a metadata service at {}, disk {}, fabric {}",
        identity.id(),
        Addresses.text(address),
        Long.toHexString(identity.disk()),
        selection.description());
    Encryption ofLog =
        softDevice.encryption() == null ? null : Encryption.withoutReadOnlyHosts(secret);
    return new Parts(transport, secret, ofLog, registry, bootstrap, replicas);
  }

  /** The page of a replica shows the cluster as any client sees it, whoever leads. */
  @GuardedBy("this")
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private void openPage(InetSocketAddress page, RpcTransport transport) throws IOException {
    List<InetSocketAddress> addresses = List.copyOf(options.peers().addresses().values());
    KnownMetaReplicas service =
        closer.add("page calls", KnownMetaReplicas.at(addresses, transport));
    MetadataClient client =
        closer.add(
            "page metadata",
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                service,
                new MetadataClientOptions(PAGE_PATIENCE, PAGE_PATIENCE)));
    ActivityReport report =
        closer.add(
            "activity of all hosts",
            new ActivityReport(
                new ClusterActivity(transport),
                new KnownPeers(client, client),
                new MetadataReport(transport, () -> addresses, client),
                new ManualDeployment(null)));
    PageData data = closer.add("data of the page", new PageData(report));
    PageToken token = new PageLink(options.stateDirectory()).publish(page);
    closer.add("page", WebPage.open(page, data, Addresses.hostName(), token));
  }

  /**
   * Checks the address: the other replicas know this one by it, and the Raft engine needs the next
   * port.
   */
  private void checkAddress(MetaReplicaIdentity identity, InetSocketAddress listen)
      throws IOException {
    String address = Addresses.text(options.listen());
    if (!identity.clusterId().isEmpty() && !identity.address().equals(address)) {
      throw new CommandException(
          "replica "
              + identity.id()
              + " is known in its cluster at "
              + identity.address()
              + ", not at "
              + address
              + ": listen there; to move it, remove it and add one under a new number");
    }
    InetSocketAddress engine = new InetSocketAddress(listen.getAddress(), listen.getPort() + 1);
    if (!Addresses.isFree(engine.getAddress(), engine.getPort())) {
      throw Listening.cannotListen(engine, new BindException("the replicas' own port is in use"));
    }
  }

  /** Opens the replica as a member of its cluster. */
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private synchronized void become(MetaReplicaIdentity member, Parts with) throws IOException {
    if (closed) {
      return;
    }
    MetaReplicaIdentity here = member.at(Addresses.text(options.listen()));
    here.keepWithLog(options.stateDirectory());
    LOG.info("Replica {} of cluster {}", here.id(), here.clusterId());
    MetadataReplica opened =
        closer.add(
            "metadata service",
            MetadataReplica.open(
                MetadataReplica.options(options, here).withSecret(with.secret(), with.encryption()),
                here.address(),
                options.releaseAfter(),
                with.transport(),
                with.registry()));
    dispatcher.connectMetadata(opened);
    replica = opened;
    identity = here;
  }

  private void startInBackground() {
    try {
      Parts with = parts;
      if (with == null) {
        return;
      }
      if (identity == null) {
        MetaReplicaIdentity entering = with.bootstrap().await();
        if (with.bootstrap().needsNewNumber(entering)) {
          entering = with.registration(entering).claimNumber();
        }
        become(entering, with);
      }
      MetaReplicaIdentity member = identity;
      MetadataReplica running = replica;
      if (member != null && running != null) {
        MetaReplicaRegistration registration = with.registration(member);
        if (options.rejoins() && member.id() != options.id()) {
          registration.replacePredecessor();
        }
        awaitMembership(member, running);
        registration.carryOut();
        registered = true;
        LOG.info("Replica {} is registered", member.id());
      }
    } catch (InterruptedException e) {
      LOG.debug("ended while starting", e);
    } catch (IOException | CommandException e) {
      fail(
          e instanceof CommandException f
              ? f
              : new CommandException(String.valueOf(e.getMessage()), e));
    } catch (RuntimeException | Error e) {
      LOG.error("Could not start", e);
      fail(new CommandException("internal error: " + e, e));
    }
  }

  /**
   * Waits until the cluster has added this replica. Before that, another one could get its number.
   */
  private static void awaitMembership(MetaReplicaIdentity member, MetadataReplica running)
      throws InterruptedException {
    while (!running.isMember(member.id())) {
      TimeUnit.MILLISECONDS.sleep(MEMBERSHIP_MILLIS);
    }
  }

  /** Whether the service could do without another replica because of this one. */
  private boolean isReady() {
    MetadataReplica running = replica;
    return registered && running != null && running.knowsLeader();
  }

  private void fail(CommandException reason) {
    LOG.error("Ends: {}", reason.getMessage());
    failure = reason;
    ended.countDown();
  }

  @Override
  public String remark() {
    return Stream.of(remark, fabricWarning)
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining("; "));
  }

  @Override
  public void awaitEnd() throws InterruptedException {
    ended.await();
    CommandException reason = failure;
    if (reason != null) {
      throw reason;
    }
  }

  @Override
  public void close() {
    waiting.interrupt();
    synchronized (this) {
      closed = true;
      closer.close();
    }
    ended.countDown();
    if (Thread.currentThread() != waiting) {
      joinStart();
    }
    LOG.info("Ended");
  }

  private void joinStart() {
    try {
      waiting.join(JOIN_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
