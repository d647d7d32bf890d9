package io.regionfs.daemon;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.MetaReplicasNote;
import io.regionfs.daemon.state.NodeState;
import io.regionfs.metadata.client.KnownMetaReplicas;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.client.RestartNotices;
import io.regionfs.net.rpc.RpcTransport;
import java.io.IOException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a supervisor's {@link RestartNotices}, because a new JVM on a busy host needs longer than a
 * lease for its first call. It has a connection only while it sends them.
 */
final class RestartNoticeSender {
  private static final Logger LOG = LoggerFactory.getLogger(RestartNoticeSender.class);
  private static final Duration PERIOD = RestartNotices.PERIOD;
  private static final long NOBODY = 0;
  private static final String UNREACHED = "has not reached the metadata service";

  private final NodeOptions options;
  private final ServiceRoute route;
  private final BooleanSupplier restarting;
  private volatile String trouble = "";

  /**
   * @param restarting whether programs wait for a successor; asked by another thread
   */
  RestartNoticeSender(NodeOptions options, BooleanSupplier restarting) {
    this.options = options;
    this.route = new ServiceRoute(options);
    this.restarting = restarting;
  }

  /** Its thread ends with the process. A service within the node needs no notices. */
  void start() {
    if (!options.ownsCluster()) {
      trouble = UNREACHED;
      DaemonThreads.start(this::run, "lease-keeper");
    }
  }

  /** Empty once the service has accepted this container's secret. */
  String trouble() {
    return trouble;
  }

  private void run() {
    try {
      while (true) {
        step();
        Thread.sleep(PERIOD.toMillis());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void step() throws InterruptedException {
    try {
      if (!trouble.isEmpty()) {
        route.probe();
        trouble = "";
        sendNotices(NOBODY, () -> false); // loads the code while there is time
      }
      if (restarting.getAsBoolean()) {
        sendNotices(NodeState.keyIn(options.stateDirectory()).orElse(NOBODY), restarting);
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("The lease cannot be kept", e);
      trouble = UNREACHED + ": " + e.getMessage();
    }
  }

  private void sendNotices(long key, BooleanSupplier again)
      throws IOException, InterruptedException {
    try (RpcTransport calls = route.open();
        KnownMetaReplicas replicas =
            KnownMetaReplicas.at(new MetaReplicasNote(options).addresses(), calls);
        MetadataClient metadata =
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                replicas,
                new MetadataClientOptions(PERIOD, PERIOD))) {
      do {
        new RestartNotices(metadata, key).send();
        Thread.sleep(PERIOD.toMillis());
      } while (again.getAsBoolean());
    }
  }
}
