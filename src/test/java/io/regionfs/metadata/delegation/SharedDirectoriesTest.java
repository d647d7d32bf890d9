package io.regionfs.metadata.delegation;

import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.Metadata;
import io.regionfs.simulation.NodeHost;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Threads of several nodes change the same directories at the same time, and directories go from
 * node to node. Each thread has names of its own, so it knows what must be there.
 */
@Tag("slow")
class SharedDirectoriesTest extends DelegationScript {
  private static final int CALLS = Integer.getInteger("regionfs.shared.calls", 1_000);
  private static final int NODES = 3;
  private static final int THREADS_PER_NODE = 3;
  private static final int DIRECTORIES = 5;

  /** One thread with the files that it has made. */
  private record Worker(
      String name, List<NodeHost> nodes, List<InodeId> directories, Random random) {
    private static final int NAMES = 4;
    private static final int TURN = 100;

    Map<String, InodeId> run(int calls) {
      Map<String, InodeId> files = new HashMap<>();
      for (int i = 0; i < calls; i++) {
        // Mostly where no other node works now, so that this one gets the directory for itself.
        int own = nodes.get(0).id().value() + i / TURN;
        int number = random.nextInt(TURN) == 0 ? random.nextInt(directories.size()) : own;
        InodeId directory = directories.get(number % directories.size());
        change(directory, files);
        check(directory, files);
      }
      return files;
    }

    private String anyName() {
      return name + "-" + random.nextInt(NAMES);
    }

    private static String key(InodeId directory, String file) {
      return directory + "/" + file;
    }

    private void change(InodeId directory, Map<String, InodeId> files) {
      String file = anyName();
      String key = key(directory, file);
      InodeId known = files.get(key);
      if (known == null) {
        files.put(
            key,
            random.nextBoolean() ? write(directory, file) : file(nodes.get(0), directory, file));
        return;
      }
      String other = anyName();
      InodeId target = random.nextInt(TURN) == 0 ? directories.get(0) : directory;
      if (random.nextInt(4) == 0 && !files.containsKey(key(target, other))) {
        nodes.get(0).metadata().rename(directory, Name.of(file), target, Name.of(other), 0);
        files.put(key(target, other), known);
      } else {
        nodes.get(0).metadata().unlink(directory, Name.of(file));
      }
      files.remove(key);
    }

    /** Makes a file as a mount does, and sometimes changes it meanwhile. */
    private InodeId write(InodeId directory, String file) {
      Metadata own = nodes.get(0).metadata();

      InodeId made = openFile(nodes.get(0), directory, file, nodes.get(0).id());
      if (random.nextInt(TURN / 4) == 0) {
        AttributeChange change =
            new AttributeChange(0600, null, null, null, null, null, Kill.NOTHING);
        nodes
            .get(1)
            .metadata()
            .setAttributes(
                nodes.get(1).metadata().lookup(directory, Name.of(file)).inode(), change);
        assertThat(own.attributes(made).mode()).as("mode of %s", file).isEqualTo(0600);
      }
      assertThat(own.attributes(made).atHome()).isTrue();
      Instant now = nodes.get(0).process().timeOfDay();
      own.closeAll(List.of(new Metadata.Closing(made, new RegionStat(5, 4096, now, now))));
      assertThat(own.attributes(made).size()).as("size of %s", file).isEqualTo(5);
      return made;
    }

    /** Looks at one file, mostly from the node of this thread. */
    private void check(InodeId directory, Map<String, InodeId> files) {
      NodeHost node = nodes.get(random.nextInt(TURN) == 0 ? 1 : 0);
      String file = anyName();
      assertThat(find(node, directory, file))
          .as("%s in %s at node %s", file, directory, node.id())
          .isEqualTo(files.getOrDefault(key(directory, file), InodeId.ROOT));
    }

    private static InodeId find(NodeHost node, InodeId directory, String file) {
      try {
        return node.metadata().lookup(directory, Name.of(file)).inode();
      } catch (FsException e) {
        assertThat(e.errno()).isEqualTo(Errno.ENOENT);
        return InodeId.ROOT;
      }
    }
  }

  @Test
  void nothingIsLostOrSeenLate() {
    List<NodeHost> nodes = Stream.generate(this::add).limit(NODES).toList();
    List<InodeId> directories = directories(nodes.get(0));
    Map<String, InodeId> expected = new HashMap<>();
    List<Runnable> threads = new ArrayList<>();
    for (int i = 0; i < NODES * THREADS_PER_NODE; i++) {
      List<NodeHost> seen = List.of(nodes.get(i % NODES), nodes.get((i + 1) % NODES));
      Worker worker = new Worker("w" + i, seen, directories, new Random(SEED + i));
      threads.add(() -> expected.putAll(worker.run(CALLS)));
    }
    cluster.inParallel(threads);
    for (NodeHost node : nodes) {
      assertThat(all(node, directories)).isEqualTo(expected);
    }
  }

  /** Some of them below others. */
  private static List<InodeId> directories(NodeHost node) {
    List<InodeId> directories = new ArrayList<>();
    for (int i = 0; i < DIRECTORIES; i++) {
      InodeId parent = i < 2 ? InodeId.ROOT : directories.get(i - 2);
      directories.add(mkdir(node, parent, "d" + i));
    }
    node.metadata().sync(); // the others ask by number
    return directories;
  }

  private static Map<String, InodeId> all(NodeHost node, List<InodeId> directories) {
    Map<String, InodeId> all = new HashMap<>();
    for (InodeId directory : directories) {
      for (Metadata.Entry entry : node.metadata().list(directory, 0).entries()) {
        if (entry.type() == FileType.FILE) {
          all.put(directory + "/" + entry.name(), entry.inode());
        }
      }
    }
    return all;
  }
}
