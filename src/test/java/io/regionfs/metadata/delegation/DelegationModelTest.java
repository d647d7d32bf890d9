package io.regionfs.metadata.delegation;

import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.Metadata;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Nodes that get directories for themselves, and nodes that ask the service every time: random
 * calls have the same outcome, whichever node makes them.
 */
class DelegationModelTest extends DelegationScript {
  private static final int CALLS =
      Integer.getInteger("regionfs.model.calls", Rounds.of(400, 1_500, 15_000));
  private static final int KILLS = Integer.getInteger("regionfs.model.kills", 300);
  private static final int NODES = 3;
  private static final int NAMES = 4;
  private static final int DEPTH = 4;

  private final Random random = new Random(SEED);

  /** A call on one cluster; the result is in words. */
  private interface Call {
    String on(NodeHost node);
  }

  @Test
  void nobodySeesADifference() throws IOException {
    try (SimulatedCluster plain = newCluster()) {
      cluster.addAll(NODES, 1 << 20);
      plain.addAll(NODES, 1 << 20, ALWAYS_ASKS);
      List<NodeHost> tested = cluster.nodes;
      List<NodeHost> models = plain.nodes;
      int node = 0;
      for (int i = 0; i < CALLS; i++) {
        // Mostly the same node goes on, so that it gets to work by itself.
        node = random.nextInt(8) == 0 ? random.nextInt(NODES) : node;
        if (random.nextInt(KILLS) == 0) {
          tested.get(node).kill();
          cluster.startAgain(tested.get(node));
          awaitSizes();
          models.get(node).kill();
          plain.startAgain(models.get(node));
        }
        Call call = call();
        assertThat(result(call, tested.get(node)))
            .as("seed %d, call %d by node %d", SEED, i, node)
            .isEqualTo(result(call, models.get(node)));
      }
      for (int i = 0; i < NODES; i++) {
        assertThat(tree(tested.get(i), InodeId.ROOT, ""))
            .as("seed %d, at the end", SEED)
            .isEqualTo(tree(models.get(i), InodeId.ROOT, ""));
      }
    }
  }

  /** The service asks the homes about files whose close a killed node has not reported. */
  private void awaitSizes() {
    cluster.await(
        () ->
            cluster.consensus.read(names -> names.unsettled(1, (int) names.lastInode())).isEmpty(),
        () -> "a size stays unknown");
  }

  private static String result(Call call, NodeHost node) {
    try {
      return call.on(node);
    } catch (FsException e) {
      return e.errno().toString();
    }
  }

  private List<Name> path() {
    List<Name> path = new ArrayList<>();
    for (int i = random.nextInt(DEPTH); i >= 0; i--) {
      path.add(Name.of("n" + random.nextInt(NAMES)));
    }
    return path;
  }

  private static InodeId parent(NodeHost node, List<Name> path) {
    InodeId inode = InodeId.ROOT;
    for (Name name : path.subList(0, path.size() - 1)) {
      inode = node.metadata().lookup(inode, name).inode();
    }
    return inode;
  }

  private static Name last(List<Name> path) {
    return path.getLast();
  }

  private static Attributes find(NodeHost node, List<Name> path) {
    return node.metadata().lookup(parent(node, path), last(path));
  }

  private Call call() {
    List<Name> path = path();
    List<Name> other = path();
    int number = random.nextInt(0777);
    int flags = random.nextInt(3);
    FileType type = random.nextInt(3) == 0 ? FileType.FILE : FileType.DIRECTORY;
    return switch (random.nextInt(12)) {
      case 0, 1, 2, 3 ->
          node -> text(create(node, parent(node, path), last(path).toString(), type));
      case 4 ->
          node -> {
            Metadata.Removal removal = node.metadata().unlink(parent(node, path), last(path));
            // Other homes hear of it from the service, sooner or later.
            return "unlinked " + removal.home().equals(node.id());
          };
      case 5 ->
          node -> {
            node.metadata().rmdir(parent(node, path), last(path));
            return "removed";
          };
      case 6, 7 ->
          node -> {
            node.metadata()
                .rename(parent(node, path), last(path), parent(node, other), last(other), flags);
            return "renamed";
          };
      case 8 ->
          node ->
              text(
                  node.metadata().link(find(node, path).inode(), parent(node, other), last(other)));
      case 9 ->
          node ->
              text(
                  node.metadata()
                      .setAttributes(
                          find(node, path).inode(),
                          new AttributeChange(number, null, null, null, null, null)));
      case 10 -> node -> write(node, find(node, path), number);
      default -> node -> tree(node, find(node, path).inode(), "");
    };
  }

  private String write(NodeHost node, Attributes file, int size) {
    if (file.type() != FileType.FILE) {
      return "not a file";
    }
    Instant now = Instant.ofEpochSecond(size);
    Attributes before = node.metadata().open(file.inode(), true);
    RegionStat stat = new RegionStat(size, size, now, now);
    if (cluster.nodes.contains(node)) {
      resize(cluster.host(file.home()), file.inode(), size);
    }
    Metadata.Closed closed = node.metadata().close(file.inode(), stat);
    return before.size() + " " + before.atHome() + " " + closed.atHome();
  }

  private static String text(Attributes found) {
    return found.type() + " " + found.mode() + " " + found.links() + " " + found.size();
  }

  private static String tree(NodeHost node, InodeId directory, String indent) {
    StringBuilder text = new StringBuilder();
    Metadata.DirectoryPage page;
    long cookie = 0;
    do {
      page = node.metadata().list(directory, cookie);
      for (Metadata.Entry entry : page.entries()) {
        cookie = entry.cookie();
        Attributes found = node.metadata().lookup(directory, entry.name());
        text.append(indent).append(entry.name()).append(' ').append(text(found)).append('\n');
        if (found.type() == FileType.DIRECTORY) {
          text.append(tree(node, found.inode(), indent + " "));
        }
      }
    } while (!page.last());
    return text.toString();
  }
}
