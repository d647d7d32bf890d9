package io.regionfs.simulation;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * The files whose bytes programs use. They are made and removed all the time, in a shared directory
 * and in one for each node.
 */
final class FileTree {

  private static final long QUOTA_BYTES = 1 << 20;

  /** The longest rests that an open may get, unless the file is contended. */
  private static final List<Integer> REST_MILLIS = List.of(5, 50, 600, 600, 600, 10_000);

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Features features;
  private final Faults faults;
  private final InodeId top;
  private final List<InodeId> directories = new ArrayList<>();
  final int mostFiles;
  private final int replacedOneIn;

  /** Those that programs can choose. */
  private final List<SharedFile> current = new ArrayList<>();

  /** Those that are removed when nobody uses them any more. */
  private final List<SharedFile> retired = new ArrayList<>();

  private final List<SharedFile> all = new ArrayList<>();

  /** The next file that is made or gets another layout. */
  private CompletableFuture<SharedFile> nextChanged = new CompletableFuture<>();

  private interface Use {
    void make() throws InterruptedException;
  }

  FileTree(
      SimulatedCluster cluster, Features features, Faults faults, NodeHost.Node node, InodeId top) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.features = features;
    this.faults = faults;
    this.top = top;
    mostFiles = features.contended() ? 1 : scheduler.oneOf(List.of(1, 2, 4));
    replacedOneIn =
        scheduler.oneOf(features.moves() ? List.of(3, 10, 30) : List.of(3, 30, 30, 1000, 1000));
    if (features.stripes()) {
      Programs.setAttribute(node, top, "stripe", "2x64K");
    }
    for (int i = 0; i < features.nodes(); i++) {
      directories.add(
          node.calls().makeDirectory(top, Name.of("of" + i), 0777, Program.CALLER).inode());
    }
    if (features.quota()) {
      var _ =
          cluster.operator().limitBytes(top, QUOTA_BYTES); // waits until the node has heard of it
    }
  }

  void work(Program program) throws InterruptedException {
    if (current.size() < mostFiles || scheduler.oneIn(replacedOneIn)) {
      create(program);
    } else if (features.seals() && scheduler.oneIn(20)) {
      seal(program, scheduler.oneOf(current));
    } else {
      SharedFile file = scheduler.oneOf(current);
      boolean mayWrite = !file.sealed && !scheduler.oneIn(features.contended() ? 8 : 3);
      attempt(
          program,
          file,
          () -> {
            if (mayWrite && scheduler.oneIn(8)) {
              openOften(program, file);
            }
            long lostLeases = program.node.membership().lostLeases();
            use(program, file, open(program, file, mayWrite), mayWrite, lostLeases);
          });
    }
    List<SharedFile> full = current.stream().filter(file -> file.sealed || file.isFull()).toList();
    if (current.size() > mostFiles || (!full.isEmpty() && scheduler.oneIn(5))) {
      SharedFile file = scheduler.oneOf(full.isEmpty() ? current : full);
      current.remove(file);
      if (scheduler.oneIn(4)) {
        remove(program, file);
      } else {
        retired.add(file);
      }
    }
    SharedFile idle = retired.stream().filter(file -> file.users == 0).findFirst().orElse(null);
    if (idle != null) {
      retired.remove(idle);
      readAll(program, idle);
      remove(program, idle);
    }
  }

  /** Long enough for a lease, which the program may leave to a recall or to its idle time. */
  private void writeSeries(Program program, SharedFile file, OpenFile opened)
      throws InterruptedException {
    if (features.copies() > 1 && scheduler.oneIn(2)) {
      allowWriteBehind(program, Objects.requireNonNull(file.inode), !scheduler.oneIn(8));
    }
    for (int i = scheduler.oneOf(List.of(10, 14, 30)); i > 0 && !file.isFull(); i--) {
      file.writeOnce(program, opened);
      if (scheduler.oneIn(8)) {
        file.poll(program);
      } else if (scheduler.oneIn(8)) {
        program.node.process().sleep(Duration.ofMillis(scheduler.random.nextInt(15)));
      }
    }
    if (scheduler.oneIn(4)) {
      opened.flush(1);
    }
  }

  private static void allowWriteBehind(Program program, InodeId file, boolean allowed) {
    try {
      Programs.setAttribute(program.node, file, "writebehind", allowed ? "1" : "0");
    } catch (FsException e) {
      if (e.errno() != Errno.EOPNOTSUPP) { // an older program keeps the cluster's version down
        throw e;
      }
    }
  }

  /** The node then keeps its write session between the opens. */
  private void openOften(Program program, SharedFile file) throws InterruptedException {
    for (int i = 0; i < 6; i++) {
      changeOnce(program, file);
    }
  }

  private void changeOnce(Program program, SharedFile file) throws InterruptedException {
    try (OpenFile opened = open(program, file, true)) {
      syncIfNeeded(program);
      file.use(program, opened, true, SharedFile.WRITE);
    }
  }

  /** Keeps a file open for as long as others use it. */
  void follow(Program program, int index) throws InterruptedException {
    if (index >= current.size()) {
      return;
    }
    SharedFile file = current.get(index);
    boolean reads = scheduler.oneIn(4);
    attempt(
        program,
        file,
        () -> {
          try (OpenFile opened = open(program, file, false)) {
            while (current.contains(file) && !faults.areOver()) {
              if (reads) {
                file.readAll(program, opened);
              } else {
                file.poll(program);
              }
              faults.rest(
                  program.node.process(),
                  scheduler.someNanos(Duration.ofMillis(100), Duration.ofSeconds(2)));
            }
          }
        });
  }

  /** Makes one change just when a file is new, or while its layout changes. */
  void barge(Program program) throws InterruptedException {
    CompletableFuture<SharedFile> next = nextChanged;
    if (program.node.process().await(next, Duration.ofSeconds(5))) {
      SharedFile file = next.join();
      program
          .node
          .process()
          .sleep(
              Duration.ofNanos(
                  scheduler.someNanos(Duration.ofNanos(200_000), Duration.ofMillis(30))));
      attempt(program, file, () -> changeOnce(program, file));
      readAll(program, file);
    }
  }

  private void onChange(SharedFile file) {
    CompletableFuture<SharedFile> present = nextChanged;
    nextChanged = new CompletableFuture<>();
    present.complete(file);
  }

  private void create(Program program) throws InterruptedException {
    int own = program.node.membership().node().value() % directories.size();
    InodeId directory = scheduler.oneIn(4) ? top : directories.get(own);
    Features.Load load = scheduler.oneOf(features.fileLoads());
    Name name = Name.of("file" + all.size());
    SharedFile file =
        load == Features.Load.APPENDS
            ? new AppendedFile(directory, name, scheduler, faults)
            : new OverwrittenFile(directory, name, scheduler, faults, load == Features.Load.LOCKS);
    all.add(file);
    file.tell(program, "create ...");
    attempt(
        program,
        file,
        scheduler.oneIn(features.moves() ? 2 : 3)
            ? () -> mknod(program, file)
            : () -> createAndUse(program, file));
  }

  /** Its first writer has to make its region. */
  private void mknod(Program program, SharedFile file) throws InterruptedException {
    onCreated(
        program,
        file,
        program.node.calls().makeFile(file.directory, file.name, 0666, Program.CALLER));
    current.add(file);
    if (features.moves()) {
      changeLayout(program.node, file);
    } else {
      onChange(file);
    }
  }

  private void createAndUse(Program program, SharedFile file) throws InterruptedException {
    long lostLeases = program.node.membership().lostLeases();
    FileSystem.Created made =
        program
            .node
            .calls()
            .create(file.directory, file.name, 0666, Program.O_RDWR, Program.CALLER);
    try {
      onCreated(program, file, made.attributes());
    } catch (FsException e) {
      made.file().close();
      throw e;
    }
    // Often nobody knows the file before it is closed, so that its directory stays delegated.
    boolean alone = scheduler.oneIn(2);
    try {
      if (!alone) {
        current.add(file);
      }
      use(program, file, made.file(), true, lostLeases);
    } finally {
      if (alone && !scheduler.isClosing()) {
        current.add(file);
      }
    }
  }

  private void onCreated(Program program, SharedFile file, Attributes made) {
    file.tell(program, "created as " + made.inode() + " " + made.layout().parts());
    syncIfNeeded(program);
    file.inode = made.inode();
  }

  /** Otherwise a loss of power may take a name, or the open that began to fill an empty file. */
  private void syncIfNeeded(Program program) {
    if (features.needsSync()) {
      program.node.calls().sync();
    }
  }

  /** As a kernel does, it looks the names up first. That recalls another host's directory. */
  private OpenFile open(Program program, SharedFile file, boolean mayWrite) {
    FileSystem files = program.node.calls();
    file.tell(program, mayWrite ? "open ..." : "open for reading ...");
    InodeId found = files.inodeOf(file.directory, file.name);
    if (!found.equals(file.inode)) {
      file.fail("its name leads to " + found);
    }
    return files.open(found, mayWrite ? Program.O_RDWR : Program.O_RDONLY, Program.CALLER);
  }

  /**
   * @param lostLeases as the node had counted them before the open
   */
  private void use(
      Program program, SharedFile file, OpenFile opened, boolean mayWrite, long lostLeases)
      throws InterruptedException {
    try (opened) {
      if (mayWrite) {
        syncIfNeeded(program);
      }
      // Calls of a burst follow each other so soon that a host gets a write lease.
      Duration longest =
          Duration.ofMillis(features.contended() ? 300 : scheduler.oneOf(REST_MILLIS));
      Duration shortest = longest.dividedBy(features.contended() ? 10 : 1000);
      int choice =
          features.contended()
              ? scheduler.oneOf(List.of(SharedFile.WRITE, SharedFile.RESIZE))
              : scheduler.random.nextInt(SharedFile.CHOICES);
      int changesOneIn = scheduler.oneOf(List.of(1, 30, 30));
      for (int i =
              scheduler.oneOf(
                  features.contended() ? List.of(1, 7, 7, 10) : List.of(0, 1, 3, 10, 30));
          i > 0;
          i--) {
        faults.rest(program.node.process(), scheduler.someNanos(shortest, longest));
        if (mayWrite && features.buffers() && scheduler.oneIn(3)) {
          writeSeries(program, file, opened);
        }
        file.use(program, opened, mayWrite, choice);
        choice =
            scheduler.oneIn(changesOneIn) ? scheduler.random.nextInt(SharedFile.CHOICES) : choice;
        if (features.contended() && !current.contains(file) && scheduler.oneIn(2)) {
          break; // to the file that the others use
        }
      }
      faults.rest(program.node.process(), scheduler.someNanos(Duration.ofNanos(50_000), longest));
      file.tell(program, "close");
    } catch (FsException e) {
      boolean gone = e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE;
      if (gone && !file.isLost() && !faults.outages.hasLostLease(program.node, lostLeases)) {
        scheduler.story.fail(
            file.toString(), new AssertionError(file + " is gone while it is open", e));
      }
      throw e;
    }
  }

  private void seal(Program program, SharedFile file) throws InterruptedException {
    file.sealed = true;
    file.tell(program, "seal");
    attempt(
        program,
        file,
        () ->
            Programs.setAttribute(
                program.node,
                program.node.calls().inodeOf(file.directory, file.name),
                "sealed",
                "1"));
  }

  private void remove(Program program, SharedFile file) throws InterruptedException {
    file.removed = true;
    file.tell(program, "unlink");
    attempt(program, file, () -> program.node.calls().unlink(file.directory, file.name));
  }

  private void attempt(Program program, SharedFile file, Use calls) throws InterruptedException {
    file.users++;
    try {
      calls.make();
    } catch (FsException e) {
      file.tell(program, e.getMessage() + "");
      boolean right =
          switch (e.errno()) {
            case ENOENT -> file.removed;
            case ESTALE -> file.removed || file.sealed;
            case EPERM -> file.sealed;
            default -> Cause.isNamed(e);
          };
      if (!right) {
        scheduler.story.fail(file.toString(), e);
      }
    }
    file.users--;
  }

  /** Moves a file to any host, or changes how many hosts keep it. Either may be refused. */
  void changeLayout(NodeHost.Node node) throws InterruptedException {
    if (!current.isEmpty()) {
      changeLayout(node, scheduler.oneOf(current));
    }
  }

  private void changeLayout(NodeHost.Node node, SharedFile file) throws InterruptedException {
    InodeId inode = Objects.requireNonNull(file.inode);
    try {
      Layout layout = node.metadata().lookup(file.directory, file.name).layout();
      onChange(file);
      if (scheduler.oneIn(3)) {
        String copies = Integer.toString(1 + scheduler.random.nextInt(3));
        scheduler.story.tell(file.toString(), file + " gets " + copies + " copies");
        Programs.setAttribute(node, inode, "replicas", copies);
      } else {
        NodeId from = scheduler.oneOf(layout.hosts());
        List<NodeHost> others =
            cluster.nodes.stream().filter(host -> !layout.hosts().contains(host.id())).toList();
        NodeHost to =
            scheduler.oneOf(others.isEmpty() || scheduler.oneIn(3) ? cluster.nodes : others);
        scheduler.story.tell(file.toString(), file + " moves from " + from + " to " + to);
        var _ = cluster.operator().move(inode, from, to.name);
      }
    } catch (FsException | CommandException e) {
      scheduler.story.tell(file.toString(), file + " stays as it is: " + e.getMessage());
    }
  }

  /** For a time without faults and changes. */
  void readAll(Program program) throws InterruptedException {
    for (SharedFile file : all) {
      if (file.inode != null && !file.removed) {
        readAll(program, file);
      }
    }
  }

  private void readAll(Program program, SharedFile file) throws InterruptedException {
    attempt(
        program,
        file,
        () -> {
          try (OpenFile opened = open(program, file, false)) {
            file.readAll(program, opened);
          }
        });
  }

  /** For the same time. */
  void compareCopies() {
    for (SharedFile file : current) {
      InodeId inode = Objects.requireNonNull(file.inode);
      if (!file.isLost()
          && file.isCertain()
          && cluster.consensus.layoutOf(inode).isReplicated()
          && cluster.operator().differentBackups(inode) > 0) {
        file.fail("its copies differ");
      }
    }
  }
}
