package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.archive.ChangeTimes;
import io.regionfs.daemon.state.Directories;
import io.regionfs.model.Errno;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import io.regionfs.posix.mounts.MountTable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * Copies a share of a tree with GNU tar, which knows sparse files, hard links, ACLs and extended
 * attributes. Names are bytes: each is a string in ISO 8859-1.
 */
public final class TreeCopy {
  /** How many copies run side by side on a host. Small files mostly wait for a server. */
  private static final int STREAMS = 4;

  /** Making a file takes about as long as copying so many bytes. */
  private static final long FILE_BYTES = 256 << 10;

  /** So much is copied by one tar. It bounds the room that unfinished copies take. */
  private static final long BATCH_BYTES = 1 << 30;

  private static final int ATTEMPTS = 4;
  private static final int MOST_NAMED = 100;
  private static final int PRIVATE = 0700;

  private final AtomicLong progress;
  private final TarPipe tar;

  /** How many {@link UnfinishedCopies} there are. */
  private final AtomicInteger unfinished = new AtomicInteger();

  private volatile boolean aborted;

  /**
   * @param progress grows by the bytes that pass
   */
  TreeCopy(AtomicLong progress) {
    this.progress = progress;
    this.tar = new TarPipe(progress);
  }

  /** Ends all copies, and gives them a moment to remove their unfinished files. */
  void abort(Duration patience) {
    aborted = true;
    try {
      HostProcesses.await(
          () -> {
            // The node and the replica are children too, and may have to stay.
            ProcessHandle.current()
                .children()
                .filter(child -> child.info().command().orElse("").matches(".*/tar"))
                .forEach(ProcessHandle::destroyForcibly);
            return unfinished.get() == 0;
          },
          patience);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  private void checkNotAborted() {
    if (aborted) {
      throw new CommandException("the copy was interrupted");
    }
  }

  /** Cuts the list into so many pieces of about equal work. Neighbours stay together. */
  public static List<List<AgentCall.Item>> shares(List<AgentCall.Item> items, int count) {
    double total = work(items);
    List<List<AgentCall.Item>> shares = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      shares.add(new ArrayList<>());
    }
    double before = 0;
    for (AgentCall.Item item : items) {
      double work = item.bytes() + (double) FILE_BYTES;
      shares.get(Math.min(count - 1, (int) ((before + work / 2) / total * count))).add(item);
      before += work;
    }
    return shares;
  }

  /** Directories, each as an item. */
  public static List<AgentCall.Item> items(List<String> directories) {
    return directories.stream().flatMap(name -> together(List.of(name)).stream()).toList();
  }

  /** Directories as one item, so that one tar sets their modes in the right order. */
  public static List<AgentCall.Item> together(List<String> directories) {
    return directories.isEmpty()
        ? List.of()
        : List.of(new AgentCall.Item(0, false, directories, ""));
  }

  /** What the threads of one copy have to report. */
  private static final class Notes {
    final Queue<CommandException> failures = new ConcurrentLinkedQueue<>();
    final Queue<String> remarks = new ConcurrentLinkedQueue<>();
    final Queue<String> vanished = new ConcurrentLinkedQueue<>();

    /** The files of a stage-out that have not got their names. */
    final Set<String> missing = new ConcurrentSkipListSet<>();
  }

  /** The work of one thread. */
  interface ShareWork<R> {
    R run(List<AgentCall.Item> items) throws IOException, InterruptedException;
  }

  /** Shares the items among a few threads. The results are in the items' order. */
  static <R> List<R> inStreams(List<AgentCall.Item> items, ShareWork<R> work)
      throws InterruptedException {
    List<Future<R>> streams =
        shares(items, STREAMS).stream()
            .filter(share -> !share.isEmpty())
            .map(share -> TarPipe.inThread(() -> work.run(share)))
            .toList();
    List<R> results = new ArrayList<>();
    for (Future<R> stream : streams) {
      results.add(TarPipe.result(stream));
    }
    return results;
  }

  private static double work(List<AgentCall.Item> items) {
    return items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
  }

  AgentCall.Tree list(AgentCall.Source source) throws IOException {
    return new TreeListing(source, progress).list();
  }

  /** A stage-in need not close a mount that admits only its user. */
  AgentCall.Copied narrow(AgentCall.Copy request) {
    List<String> remarks = new ArrayList<>();
    if (request.lastCopy() || admitsOtherUsers(Path.of(request.to()))) {
      TargetRights rights = new TargetRights(request);
      for (String name : names(request.items())) {
        rights.narrow(name).ifPresent(remarks::add);
        progress.incrementAndGet();
      }
    }
    return new AgentCall.Copied("", remarks, List.of());
  }

  private static boolean admitsOtherUsers(Path mountPoint) {
    return MountTable.now()
        .above(Directories.resolved(mountPoint))
        .filter(mount -> mount.hasOption("allow_other"))
        .isPresent();
  }

  AgentCall.Copied finishDirectories(AgentCall.Directories request)
      throws IOException, InterruptedException {
    DirectoryAttributes attributes = new DirectoryAttributes(request);
    attributes.apply(progress::incrementAndGet);
    sync(request.copy().to());
    if (!attributes.failures().isEmpty()) {
      throw new CommandException(attributes.failures().get(0));
    }
    return new AgentCall.Copied(attributes.warning(), List.of(), List.of());
  }

  static void orderChangeTimes(AgentCall.Share newest) throws SystemCallException {
    ChangeTimes.order(NativeText.of(newest.directory()), names(newest.items()));
  }

  private static void sync(String directory) throws IOException, InterruptedException {
    Process sync = TarPipe.start(Path.of(directory), List.of("sync", "-f", "."));
    Future<String> complaints = TarPipe.complaints(sync);
    if (sync.waitFor() != 0) {
      throw new CommandException("cannot write " + directory + ": " + TarPipe.result(complaints));
    }
  }

  static List<String> names(List<AgentCall.Item> items) {
    return items.stream().flatMap(item -> item.names().stream()).toList();
  }

  /**
   * A last copy goes on after a failure, because the cluster may end before anybody can try again.
   * Its directories must have been {@linkplain TargetTree#prepare prepared}.
   */
  AgentCall.Copied copy(AgentCall.Copy request) throws IOException, InterruptedException {
    Notes notes = new Notes();
    List<String> warnings =
        inStreams(request.items(), share -> copyInBatches(request, share, notes));
    if (request.lastCopy() && !warnings.isEmpty() && !aborted) {
      sync(request.to());
    }
    if (!notes.failures.isEmpty()) {
      CommandException first = notes.failures.remove();
      throw new CommandException(first.getMessage() + missing(request, notes.missing), first);
    }
    String warning = warnings.stream().filter(text -> !text.isEmpty()).findFirst().orElse("");
    return new AgentCall.Copied(warning, List.copyOf(notes.remarks), List.copyOf(notes.vanished));
  }

  private static String missing(AgentCall.Copy request, Set<String> names) {
    String some =
        names.stream()
            .limit(MOST_NAMED)
            .map(new TargetTree(request.from())::shown)
            .collect(Collectors.joining(", "));
    String more = names.size() > MOST_NAMED ? " and " + (names.size() - MOST_NAMED) + " more" : "";
    return names.isEmpty() ? "" : "; not copied: " + some + more;
  }

  private String copyInBatches(AgentCall.Copy request, List<AgentCall.Item> items, Notes notes)
      throws IOException, InterruptedException {
    String warning = "";
    for (List<AgentCall.Item> batch : batches(request, items)) {
      try {
        String said = copyWithRetries(request, batch, notes);
        warning = warning.isEmpty() ? said : warning;
      } catch (CommandException e) {
        if (!request.lastCopy() || aborted) {
          throw e;
        }
        notes.failures.add(e);
      }
    }
    return warning;
  }

  private static List<String> tarOptions(AgentCall.Copy request, AgentCall.Item item) {
    List<String> options = new ArrayList<>(item.dense() ? List.of() : List.of("--sparse"));
    if (item.names().stream().anyMatch(request.input()::follows)) {
      options.addAll(List.of("--dereference", "--hard-dereference"));
    }
    return options;
  }

  /** All items of a batch need the same options. */
  private static List<List<AgentCall.Item>> batches(
      AgentCall.Copy request, List<AgentCall.Item> items) {
    return items.stream()
        .collect(Collectors.groupingBy(item -> tarOptions(request, item)))
        .values()
        .stream()
        .flatMap(kind ->
            shares(kind, (int) Math.min(kind.size(), Math.ceil(work(kind) / BATCH_BYTES))).stream())
        .filter(batch -> !batch.isEmpty())
        .toList();
  }

  /**
   * Network filesystems may answer ESTALE while other hosts change the same directory. A target
   * without hard links gets a copy for each name.
   */
  private String copyWithRetries(AgentCall.Copy request, List<AgentCall.Item> items, Notes notes)
      throws IOException, InterruptedException {
    List<String> names = names(items);
    if (request.lastCopy()) {
      notes.missing.addAll(names);
    }
    List<String> options = tarOptions(request, items.get(0));
    for (int attempt = 1; ; attempt++) {
      try {
        return copy(request, names, options, notes);
      } catch (CommandException e) {
        String reason = String.valueOf(e.getMessage());
        boolean lacksLinks = reason.contains(": Cannot hard link to ");
        if (attempt == ATTEMPTS || !(lacksLinks || reason.endsWith("Stale file handle"))) {
          throw e;
        }
        if (!reason.endsWith("Stale file handle")) {
          options.add("--hard-dereference");
        }
      }
    }
  }

  private String copy(AgentCall.Copy request, List<String> names, List<String> options, Notes notes)
      throws IOException, InterruptedException {
    if (!request.lastCopy()) {
      makeParents(request.to(), names);
      String warning =
          tar.pipe(
              request,
              names,
              options,
              List.of(),
              () -> notes.vanished.addAll(dropVanished(request, names)));
      names.forEach(new TargetRights(request)::keepGroup);
      return warning;
    }
    unfinished.incrementAndGet();
    try (UnfinishedCopies copies =
        new UnfinishedCopies(request, names, notes.remarks::add, notes.missing::remove)) {
      String warning;
      checkNotAborted();
      try {
        makeParents(request.to(), copies.temporaryNames());
        warning = tar.pipe(request, copies.names(), options, List.of(copies.tarOption()), () -> {});
      } catch (CommandException e) {
        checkNotAborted();
        copies.finish(true, progress::incrementAndGet);
        throw e;
      }
      copies.finish(false, progress::incrementAndGet);
      return warning;
    } finally {
      unfinished.decrementAndGet();
    }
  }

  /**
   * Returns the names that the source has lost during a stage-in. Nothing of them stays in the
   * cluster: tar pads a file that goes stale, and a parent is made before its files are read.
   */
  private static List<String> dropVanished(AgentCall.Copy request, List<String> names) {
    TargetTree source = new TargetTree(request.from());
    TargetTree copy = new TargetTree(request.to());
    List<String> vanished = new ArrayList<>();
    for (int i = names.size() - 1; i >= 0; i--) { // a directory comes before its entries
      String name = names.get(i);
      Optional<FileStat> copied = copy.find(name);
      try {
        if (copied.isEmpty()) {
          vanished.add(name);
        } else if (source.find(name).isEmpty()) {
          copy.remove(name, copied.get().isDirectory());
          vanished.add(name);
        }
      } catch (SystemCallException e) {
        // It is a directory whose files were copied in time.
      }
    }
    return vanished;
  }

  /**
   * tar fails if another one makes a missing parent at the same time. The parents are private until
   * they get their own modes, at the end. A umask would not do, because a default ACL overrides it.
   */
  private static void makeParents(String directory, List<String> names) {
    TargetTree target = new TargetTree(directory);
    Set<String> there = new HashSet<>(Set.of("."));
    for (String parent : parents(names)) {
      Deque<String> missing = new ArrayDeque<>();
      for (String at = parent; there.add(at) && !target.isDirectory(at); at = parent(at)) {
        missing.push(at);
      }
      for (String name : missing) {
        try {
          FilesAt.makeDirectory(FilesAt.AT_FDCWD, target.path(name), PRIVATE);
        } catch (SystemCallException e) {
          if (e.errno() != Errno.EEXIST.code()) {
            throw new CommandException(
                "cannot write " + target.shown(name) + ": " + e.getMessage(), e);
          }
        }
      }
    }
  }

  static List<String> parents(List<String> names) {
    return names.stream().map(TreeCopy::parent).distinct().toList();
  }

  public static String parent(String name) {
    return name.substring(0, name.lastIndexOf('/'));
  }
}
