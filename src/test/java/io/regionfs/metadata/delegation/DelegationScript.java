package io.regionfs.metadata.delegation;

import static io.regionfs.simulation.SimulatedCluster.SEED;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.Region;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import io.regionfs.proto.Request;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** The calls that the tests of this package make on simulated nodes, mostly below their files. */
abstract class DelegationScript {

  /** The mount option of a node that gets no directories. */
  static final String ALWAYS_ASKS = "dirsync";

  /** How long a returned directory stays with the service. Short, so that nodes get it again. */
  static final Duration PAUSE = Duration.ofMillis(1);

  final SimulatedCluster cluster = newCluster();

  /** The queries and commands for the service, except those that follow renewals at any time. */
  final List<Network.Call> calls = cluster.network.record(this::isForService);

  static SimulatedCluster newCluster() {
    try {
      return new SimulatedCluster(SEED, PAUSE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @AfterEach
  final void closeCluster() throws IOException {
    cluster.close();
  }

  private boolean isForService(Network.Call call) {
    Request request = call.request();
    return call.to().equals(cluster.replicas.get(0).name)
        && !request.hasMembership()
        && !request.getQuery().hasNodes()
        && !request.getOperation().hasDropped();
  }

  final NodeHost add(String... mountOptions) {
    cluster.addAll(1, 64 << 20, mountOptions);
    return cluster.nodes.getLast();
  }

  /** Nobody reaches the service. Returns what heals that. */
  final Runnable cutService() {
    return cluster.network.isolate(cluster.replicas.get(0).name);
  }

  final NodeId holderOf(InodeId inode) {
    return cluster.consensus.holderOf(inode);
  }

  /** Waits until the service would free the node's directories if the node ended. */
  final void awaitIdle(NodeHost node) {
    cluster.await(
        () ->
            cluster.consensus.read(state -> state.inodes().delegations().isIdle(node.id().value())),
        () -> node + " does not rest");
  }

  /** It belongs to user 7 and group 8. A file has no region. */
  static Attributes create(NodeHost node, InodeId parent, String name, FileType type) {
    NodeId home = type == FileType.FILE ? node.id() : NodeId.NONE;
    return node.metadata()
        .create(
            new NewInode(
                    parent, Name.of(name), type, 0755, new io.regionfs.base.model.Caller(7, 8, 0))
                .home(home));
  }

  static InodeId mkdir(NodeHost node, InodeId parent, String name) {
    return create(node, parent, name, FileType.DIRECTORY).inode();
  }

  static InodeId file(NodeHost node, InodeId parent, String name) {
    return create(node, parent, name, FileType.FILE).inode();
  }

  /** Makes a file, which stays open for writing. */
  static InodeId openFile(NodeHost node, InodeId parent, String name, NodeId home) {
    NewInode file =
        new NewInode(
                parent,
                Name.of(name),
                FileType.FILE,
                0644,
                new io.regionfs.base.model.Caller(7, 8, 0))
            .home(home)
            .opened(true);
    return node.metadata().create(file).inode();
  }

  /** Changes only the region of a file, at its home. */
  static void resize(NodeHost home, InodeId file, long size) {
    try (Region region = home.lent().open(file, home.id(), true)) {
      region.truncate(size);
    }
  }

  static List<String> names(NodeHost node, InodeId directory) {
    List<String> names = new ArrayList<>();
    Metadata.DirectoryPage page;
    long cookie = 0;
    do {
      page = node.metadata().list(directory, cookie);
      for (Metadata.Entry entry : page.entries()) {
        names.add(entry.name().toString());
        cookie = entry.cookie();
      }
    } while (!page.last());
    return names;
  }

  /** Two changes of an existing directory let the node have it. */
  final void acquire(NodeHost node, InodeId directory) {
    for (int i = 0; i < 3; i++) {
      cluster.pass(PAUSE.multipliedBy(20));
      file(node, directory, "passing");
      node.metadata().unlink(directory, Name.of("passing"));
    }
  }
}
