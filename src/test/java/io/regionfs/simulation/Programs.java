package io.regionfs.simulation;

import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What runs on the simulated nodes. Each program stays in one directory for a while, so nodes cache
 * directories, get them for themselves, and have to give them up.
 */
final class Programs {
  private static final int ON_EACH_NODE = 2;

  private final Scheduler scheduler;
  private final Consensus consensus;
  private final List<Directory> directories = new ArrayList<>();
  private final int movesOneIn;
  private final int changesOneIn;

  /** The last process of each host. */
  private final Map<String, NodeHost.Node> nodes = new TreeMap<>();

  private final List<NodeHost.Node> running = new ArrayList<>();

  /** Null until the files are made. */
  private @Nullable Files files;

  private boolean ending;

  private record Files(SharedLock lock, LimitedTree limited) {}

  private interface Step {
    void take() throws InterruptedException;
  }

  Programs(Scheduler scheduler, Consensus consensus) {
    this.consensus = consensus;
    this.scheduler = scheduler;
    this.movesOneIn = scheduler.oneOf(List.of(3, 30, 200));
    this.changesOneIn = scheduler.oneOf(List.of(2, 5, 30));
  }

  /** For a thread of a node that has joined. The first one makes the files. */
  void startOn(NodeHost.Node node) {
    Files shared = files != null ? files : makeFiles(node);
    files = shared;
    nodes.put(node.process().host, node);
    for (int i = 0; i < ON_EACH_NODE; i++) {
      Directory[] current = {scheduler.oneOf(directories)};
      repeat(node, () -> current[0] = workIn(current[0], node));
    }
    repeat(node, () -> shared.lock.holdForAWhile(node));
    repeat(node, () -> shared.limited.change(node));
    repeat(node, () -> directories.get(0).keepOpenForAWhile(node));
    // The others soon need a call. This one reads from the cache for as long as that answers.
    Directory watched = directories.get(1);
    if (scheduler.oneIn(2)) {
      repeat(node, () -> watched.readValue(node));
    }
  }

  private Files makeFiles(NodeHost.Node node) {
    for (String path : List.of("/d", "/e", "/f", "/d/g")) {
      InodeId parent = path.startsWith("/d/") ? directories.get(0).inode : InodeId.ROOT;
      InodeId made = make(node, parent, path, FileType.DIRECTORY);
      directories.add(new Directory(path, made, scheduler));
    }
    InodeId file = make(node, InodeId.ROOT, "/lock", FileType.FILE);
    InodeId top = make(node, InodeId.ROOT, "/limited", FileType.DIRECTORY);
    Files made =
        new Files(
            new SharedLock(file, scheduler),
            new LimitedTree(node, top, scheduler, consensus::expiries));
    node.metadata().sync();
    return made;
  }

  private static InodeId make(NodeHost.Node node, InodeId parent, String path, FileType type) {
    Name name = Name.of(path.substring(path.lastIndexOf('/') + 1));
    return node.metadata().create(Directory.newInode(node, parent, name, type, 0)).inode();
  }

  private Directory workIn(Directory directory, NodeHost.Node node) {
    if (scheduler.oneIn(changesOneIn)) {
      directory.change(node);
    } else {
      directory.read(node);
    }
    return scheduler.oneIn(movesOneIn) ? scheduler.oneOf(directories) : directory;
  }

  private void repeat(NodeHost.Node node, Step step) {
    start(
        node,
        () -> {
          while (!ending) {
            step.take();
            Duration most = Duration.ofMillis(scheduler.oneIn(50) ? 8000 : 400);
            node.process().sleep(Duration.ofNanos(scheduler.someNanos(Duration.ofMillis(1), most)));
          }
        });
  }

  private void start(NodeHost.Node node, Step program) {
    running.add(node);
    node.process()
        .execute(
            () -> {
              try {
                program.take();
              } catch (InterruptedException e) {
                throw new AssertionError("nobody interrupts a program", e);
              }
              running.remove(node);
            });
  }

  /** On how many hosts a living node has started its programs. */
  long livingNodes() {
    return nodes.values().stream().filter(node -> !node.process().isDead()).count();
  }

  /** Programs end after their present call. */
  void end() {
    ending = true;
  }

  /** The hosts on which a program has not ended. */
  List<String> busyHosts() {
    return running.stream()
        .map(NodeHost.Node::process)
        .filter(process -> !process.isDead())
        .map(process -> process.host)
        .distinct()
        .toList();
  }

  /** Has each node read everything, so that a lost change shows. */
  void readAll() {
    for (NodeHost.Node node : nodes.values()) {
      start(node, () -> directories.forEach(directory -> directory.readAll(node)));
      start(node, () -> Objects.requireNonNull(files).limited.check(node));
    }
  }

  void check() {
    directories.forEach(Directory::check);
  }
}
