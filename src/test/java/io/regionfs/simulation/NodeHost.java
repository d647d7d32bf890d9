package io.regionfs.simulation;

import io.regionfs.delegation.FakeRegions;
import io.regionfs.delegation.JournalReplay;
import io.regionfs.delegation.LocalDirectories;
import io.regionfs.meta.DelegatedDirectories;
import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.MetadataClientOptions;
import io.regionfs.meta.RecallHandler;
import io.regionfs.meta.Replicas;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the real metadata client of a node, with its cache, its membership and its delegated
 * directories. Their journal outlives the process.
 */
final class NodeHost extends Host {
  /** A process that has joined. */
  record Node(SimulatedProcess process, MetadataClient metadata, Membership membership) {}

  private static final Membership.Listener NO_OPEN_FILES =
      new Membership.Listener() {
        @Override
        public void dead(List<InodeId> inodes) {}

        @Override
        public void leaseLost() {}
      };

  private final Network network;
  private final List<InetSocketAddress> replicas;
  private final List<Path> journal;
  private final FakeRegions memory = new FakeRegions();
  private final Consumer<Node> programs;

  /**
   * @param journals the directory for the journal; null: the node gets no delegations
   * @param programs starts the programs of each process
   */
  NodeHost(
      Scheduler scheduler,
      int number,
      Network network,
      List<InetSocketAddress> replicas,
      @Nullable Path journals,
      Consumer<Node> programs) {
    super(scheduler, "node" + number, 8000 + number);
    this.network = network;
    this.replicas = replicas;
    this.journal =
        journals == null
            ? List.of()
            : List.of(journals.resolve(name + ".0"), journals.resolve(name + ".1"));
    this.programs = programs;
  }

  @Override
  void boot(SimulatedProcess started) {
    started.execute(() -> programs.accept(join(started)));
  }

  @SuppressWarnings("MustBeClosedChecker") // all ends with the process
  private Node join(SimulatedProcess started) {
    MetadataClient metadata =
        new MetadataClient(
            started,
            Replicas.at(replicas, network.transportOf(started)),
            MetadataClientOptions.PATIENT);
    network.serve(started, address, new RecallHandler(metadata));
    Membership membership =
        Membership.join(
            metadata, new Membership.Identity(name, address.getPort(), address, address));
    if (!journal.isEmpty()) {
      try {
        delegate(metadata, membership);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    membership.start(() -> new Membership.Load(1 << 30, 0, 0, "simulated"), NO_OPEN_FILES);
    return new Node(started, metadata, membership);
  }

  private void delegate(MetadataClient metadata, Membership membership) throws IOException {
    DelegatedDirectories.Service service = metadata.delegationService();
    NodeId id = membership.node();
    if (JournalReplay.run(service, id, journal, memory, hosts -> true, () -> {})) {
      membership.joinAgain();
    }
    LocalDirectories directories =
        new LocalDirectories(service, id, journal, null, memory, JournalBackups.NONE);
    directories.start();
    metadata.delegate(directories);
  }
}
