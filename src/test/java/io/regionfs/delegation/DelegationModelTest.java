package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.meta.Metadata;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.Attributes;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.RegionStat;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Nodes that get directories for themselves, and nodes that ask the service every time: random
 * calls have the same outcome, whichever node makes them.
 */
class DelegationModelTest {
  private static final int CALLS =
      Integer.getInteger("regionfs.model.calls", Rounds.of(1_500, 15_000));
  private static final int KILLS = Integer.getInteger("regionfs.model.kills", 300);
  private static final int NODES = 3;
  private static final int NAMES = 4;
  private static final int DEPTH = 4;

  private final long seed = Long.getLong("regionfs.model.seed", System.nanoTime());
  private final Random random = new Random(seed);

  /** What the homes of files know, by the file, for the nodes that get directories. */
  private final Map<InodeId, RegionStat> written = new HashMap<>();

  /** A call on one cluster; the result is in words. */
  private interface Call {
    String on(Node node);
  }

  @Test
  void nobodySeesADifference(@TempDir Path directory) throws IOException {
    System.out.println("DelegationModelTest: seed " + seed);
    Path other = Files.createDirectory(directory.resolve("other"));
    try (DelegatingCluster delegating =
            new DelegatingCluster(directory, DelegatingCluster.LONG_LEASE);
        DelegatingCluster plain = new DelegatingCluster(other, DelegatingCluster.LONG_LEASE)) {
      List<Node> tested = new ArrayList<>();
      List<Node> models = new ArrayList<>();
      for (int i = 0; i < NODES; i++) {
        tested.add(delegating.node("n" + i, true));
        models.add(plain.node("n" + i, false));
      }
      int node = 0;
      for (int i = 0; i < CALLS; i++) {
        // Mostly the same node goes on, so that it gets to work by itself.
        node = random.nextInt(8) == 0 ? random.nextInt(NODES) : node;
        if (random.nextInt(KILLS) == 0) {
          tested.set(node, tested.get(node).killAndRestart());
          settle(delegating, tested.get(node));
          models.set(node, models.get(node).killAndRestart());
        }
        Call call = call();
        assertThat(result(call, tested.get(node)))
            .as("seed %d, call %d by node %d", seed, i, node)
            .isEqualTo(result(call, models.get(node)));
      }
      for (int i = 0; i < NODES; i++) {
        assertThat(tree(tested.get(i), InodeId.ROOT, ""))
            .as("seed %d, at the end", seed)
            .isEqualTo(tree(models.get(i), InodeId.ROOT, ""));
      }
    }
  }

  /**
   * The node may have been killed before the service heard that it closed a file. Then the service
   * asks the home, and here this test.
   */
  private void settle(DelegatingCluster cluster, Node node) {
    List<Namespace.Unsettled> unsettled =
        cluster.replica.read(names -> names.unsettled(1, (int) names.lastInode()));
    for (Namespace.Unsettled file : unsettled) {
      RegionStat stat = written.get(new InodeId(file.inode()));
      if (stat != null) {
        node.metadata.settle(new InodeId(file.inode()), stat);
      }
    }
  }

  private static String result(Call call, Node node) {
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

  private static InodeId parent(Node node, List<Name> path) {
    InodeId inode = InodeId.ROOT;
    for (Name name : path.subList(0, path.size() - 1)) {
      inode = node.metadata.lookup(inode, name).inode();
    }
    return inode;
  }

  private static Name last(List<Name> path) {
    return path.get(path.size() - 1);
  }

  private static Attributes find(Node node, List<Name> path) {
    return node.metadata.lookup(parent(node, path), last(path));
  }

  private Call call() {
    List<Name> path = path();
    List<Name> other = path();
    int number = random.nextInt(0777);
    int flags = random.nextInt(3);
    FileType type = random.nextInt(3) == 0 ? FileType.FILE : FileType.DIRECTORY;
    return switch (random.nextInt(12)) {
      case 0, 1, 2, 3 -> node -> text(node.create(parent(node, path), last(path).toString(), type));
      case 4 ->
          node -> {
            Metadata.Removal removal = node.metadata.unlink(parent(node, path), last(path));
            // Other homes hear of it from the service, sooner or later.
            return "unlinked " + removal.home().equals(node.id());
          };
      case 5 ->
          node -> {
            node.metadata.rmdir(parent(node, path), last(path));
            return "removed";
          };
      case 6, 7 ->
          node -> {
            node.metadata.rename(
                parent(node, path), last(path), parent(node, other), last(other), flags);
            return "renamed";
          };
      case 8 ->
          node ->
              text(node.metadata.link(find(node, path).inode(), parent(node, other), last(other)));
      case 9 ->
          node ->
              text(
                  node.metadata.setAttributes(
                      find(node, path).inode(),
                      new AttributeChange(number, null, null, null, null, null)));
      case 10 -> node -> write(node, find(node, path), number);
      default -> node -> tree(node, find(node, path).inode(), "");
    };
  }

  private String write(Node node, Attributes file, int size) {
    if (file.type() != FileType.FILE) {
      return "not a file";
    }
    Instant now = Instant.ofEpochSecond(size);
    Attributes before = node.metadata.open(file.inode(), true);
    RegionStat stat = new RegionStat(size, size, now, now);
    if (node.getsDirectories()) {
      written.put(file.inode(), stat);
    }
    Metadata.Closed closed = node.metadata.close(file.inode(), stat);
    return before.size() + " " + before.atHome() + " " + closed.atHome();
  }

  private static String text(Attributes found) {
    return found.type() + " " + found.mode() + " " + found.links() + " " + found.size();
  }

  private static String tree(Node node, InodeId directory, String indent) {
    StringBuilder text = new StringBuilder();
    Metadata.DirectoryPage page;
    long cookie = 0;
    do {
      page = node.metadata.list(directory, cookie);
      for (Metadata.Entry entry : page.entries()) {
        cookie = entry.cookie();
        Attributes found = node.metadata.lookup(directory, entry.name());
        text.append(indent).append(entry.name()).append(' ').append(text(found)).append('\n');
        if (found.type() == FileType.DIRECTORY) {
          text.append(tree(node, found.inode(), indent + " "));
        }
      }
    } while (!page.last());
    return text.toString();
  }
}
