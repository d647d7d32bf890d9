package io.regionfs.jobs.agent;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.copy.archive.ChangeTimes;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.copy.HardLinks;
import io.regionfs.copy.archive.copy.UnreadableException;
import io.regionfs.copy.archive.snapshot.Workers;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A host's part of a stage-in or a stage-out. It cuts its share into batches, and has {@link
 * Workers} pass each name to a {@link CopyWorker.Policy}. Names begin with {@code ./}, and are
 * bytes: each is a string in ISO 8859-1.
 */
public final class TreeCopy {
  /** Making a file takes about as long as copying so many bytes. */
  private static final long FILE_BYTES = 256 << 10;

  /** The work of a batch, and the size from which a file is large. */
  private static final long BATCH_BYTES = 64 << 20;

  /** Small files mostly wait for a server, so even a few are spread over all workers. */
  private static final int LEAST_BATCHES = 16;

  /** It bounds the room that unfinished copies take, and the streams that a disk has to serve. */
  private static final int MOST_LARGE_FILES = 4;

  private static final int ATTEMPTS = 4;

  /**
   * Network filesystems answer ESTALE while other hosts change the same directory. The others come
   * from a signal, and from a name that has got another type of file between two calls.
   */
  private static final Set<Integer> TRANSIENT =
      Set.of(Errno.ESTALE.code(), Errno.EINTR.code(), Errno.ELOOP.code(), Errno.EINVAL.code());

  private static final String INTERRUPTED = "the copy was interrupted";

  private final LongConsumer progress;
  private final Semaphore largeFiles = new Semaphore(MOST_LARGE_FILES);

  /** How many workers may have unfinished files. */
  private final AtomicInteger running = new AtomicInteger();

  private volatile boolean aborted;

  /** The work for one batch. */
  interface BatchWork<R> {
    R run(List<AgentCall.Item> items) throws IOException;
  }

  private interface PolicyFactory {
    CopyWorker.Policy of(CopyWorker worker) throws SystemCallException;
  }

  /** What a policy gets at once. */
  private record Task(List<String> names, boolean isLarge, HardLinks links) {}

  /**
   * @param progress gets the bytes that pass, and one for each file
   */
  TreeCopy(LongConsumer progress) {
    this.progress = progress;
  }

  /** Ends all copies, and gives them a moment to remove their unfinished files. */
  void abort(Duration patience) {
    aborted = true;
    try {
      boolean _ = HostProcesses.await(() -> running.get() == 0, patience);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  private void onProgress(long bytes) throws InterruptedIOException {
    progress.accept(bytes);
    if (aborted) {
      throw new InterruptedIOException(INTERRUPTED);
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

  private static double work(List<AgentCall.Item> items) {
    return items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
  }

  /** Directories, each as an item. */
  public static List<AgentCall.Item> items(List<String> directories) {
    return directories.stream().flatMap(name -> together(List.of(name)).stream()).toList();
  }

  /** Names as one item, so that one worker takes them in their order. */
  public static List<AgentCall.Item> together(List<String> names) {
    return names.isEmpty() ? List.of() : List.of(new AgentCall.Item(0, names, ""));
  }

  /** Works on batches of the items in parallel. The results are in the items' order. */
  static <R> List<R> inBatches(List<AgentCall.Item> items, BatchWork<R> work) throws IOException {
    int count = (int) Math.max(LEAST_BATCHES, Math.min(items.size(), work(items) / BATCH_BYTES));
    List<List<AgentCall.Item>> batches =
        shares(items, count).stream().filter(batch -> !batch.isEmpty()).toList();
    Map<Integer, R> results = new ConcurrentSkipListMap<>();
    try (Workers workers = new Workers()) {
      workers.forEach(
          IntStream.range(0, batches.size()).boxed().toList(),
          number -> results.put(number, work.run(batches.get(number))));
    }
    return List.copyOf(results.values());
  }

  AgentCall.Tree list(AgentCall.Source source) throws IOException {
    return new TreeListing(source, progress).list();
  }

  /** A stage-in need not close a mount that admits only its user. */
  AgentCall.Copied narrow(AgentCall.Copy request) throws SystemCallException {
    List<String> remarks = new ArrayList<>();
    if (request.lastCopy() || admitsOtherUsers(Path.of(request.to()))) {
      try (TargetTree target = new TargetTree(request.to())) {
        TargetRights rights = new TargetRights(request, target);
        for (String name : names(request.items())) {
          rights.narrow(name).ifPresent(remarks::add);
          progress.accept(1);
        }
      }
    }
    return new AgentCall.Copied("", remarks, List.of());
  }

  private static boolean admitsOtherUsers(Path mountPoint) {
    return MountTable.now()
        .above(DefaultDirectories.resolved(mountPoint))
        .filter(mount -> mount.hasOption("allow_other"))
        .isPresent();
  }

  AgentCall.Prepared prepare(AgentCall.Prepare request) throws SystemCallException {
    try (TargetTree target = new TargetTree(request.target())) {
      return target.prepare(request.directories(), () -> progress.accept(1));
    }
  }

  static void restore(AgentCall.Restore request) throws SystemCallException {
    try (TargetTree target = new TargetTree(request.target())) {
      target.restore(request.modes());
    }
  }

  /**
   * A last copy goes on after a failure, because the cluster may end before anybody can try again.
   * Its directories must have been {@linkplain #prepare prepared}.
   */
  AgentCall.Copied copy(AgentCall.Copy request) throws IOException {
    PolicyFactory policy = request.lastCopy() ? UnfinishedCopies::new : StageInPolicy::new;
    return run(request, policy, new CopyNotes(request));
  }

  AgentCall.Copied finishDirectories(AgentCall.Directories request) throws IOException {
    Set<String> made = Set.copyOf(request.made());
    CopyNotes notes = new CopyNotes(request.copy());
    try (TargetTree target = new TargetTree(request.copy().to())) {
      TargetRights rights = new TargetRights(request.copy(), target);
      for (String name :
          Stream.concat(Stream.of("."), names(request.copy().items()).stream()).toList()) {
        try {
          StageOutDirectories.keepHiddenNames(name, target, rights);
        } catch (IOException e) {
          notes.fail("cannot write " + target.shown(name) + ": " + e.getMessage());
        }
        progress.accept(1);
      }
    }
    return run(request.copy(), worker -> new StageOutDirectories(worker, made), notes);
  }

  void orderChangeTimes(AgentCall.Share copied) throws SystemCallException {
    ChangeTimes.order(
        RawNames.of(copied.directory()), names(copied.items()), () -> progress.accept(1));
  }

  private AgentCall.Copied run(AgentCall.Copy request, PolicyFactory policy, CopyNotes notes)
      throws IOException {
    int source = AtSyscalls.openDirectory(RawNames.of(request.from()));
    running.incrementAndGet();
    try {
      var _ = inBatches(request.items(), batch -> run(request, source, batch, policy, notes));
    } catch (InterruptedIOException e) {
      throw new CommandException(INTERRUPTED, e);
    } finally {
      running.decrementAndGet();
      LibC.INSTANCE.close(source);
    }
    if (request.lastCopy() && (request.directories() || !request.items().isEmpty())) {
      try (TargetTree target = new TargetTree(request.to())) {
        target.sink().sync();
      } catch (SystemCallException e) {
        notes.fail("cannot write " + request.to() + ": " + e.getMessage());
      }
    }
    return notes.reply();
  }

  /** After a failure the worker starts afresh, because its descriptors may be stale. */
  private CopyNotes run(
      AgentCall.Copy request,
      int source,
      List<AgentCall.Item> batch,
      PolicyFactory factory,
      CopyNotes notes)
      throws IOException {
    Deque<Task> left = tasks(request, batch);
    int attempts = 0;
    while (!left.isEmpty() && (request.lastCopy() || !notes.hasFailed())) {
      try (CopyWorker worker = new CopyWorker(request, source, this::onProgress, notes);
          CopyWorker.Policy policy = factory.of(worker)) {
        for (; !left.isEmpty(); left.removeFirst()) {
          run(left.getFirst(), policy);
          attempts = 0;
        }
      } catch (UnreadableException e) {
        if (!TRANSIENT.contains(e.failure().errno()) || ++attempts == ATTEMPTS) {
          String reason = MountAttributes.reason(source, e.name(), e.failure());
          notes.fail("cannot read " + CopyNotes.shown(request.from(), e.name()) + ": " + reason);
          giveUp(request, left.removeFirst(), notes);
          attempts = 0;
        }
      } catch (SystemCallException e) {
        if (!TRANSIENT.contains(e.errno()) || ++attempts == ATTEMPTS) {
          String name = CopyNotes.shown(request.to(), left.getFirst().names.getFirst());
          notes.fail("cannot write " + name + ": " + e.getMessage());
          giveUp(request, left.removeFirst(), notes);
          attempts = 0;
        }
      }
    }
    return notes;
  }

  private static void giveUp(AgentCall.Copy request, Task task, CopyNotes notes) {
    if (request.lastCopy() && !request.directories()) {
      notes.onMissing(task.names);
    }
  }

  /** Subdirectories come before their parent, whose mode may shut this user out. */
  private static Deque<Task> tasks(AgentCall.Copy request, List<AgentCall.Item> batch) {
    Deque<Task> tasks = new ArrayDeque<>();
    for (AgentCall.Item item : batch) {
      HardLinks links = new HardLinks();
      List<List<String>> groups =
          request.lastCopy() && !request.directories()
              ? Journals.groups(item.names())
              : item.names().stream().map(List::of).toList();
      groups.forEach(names -> tasks.add(new Task(names, item.bytes() >= BATCH_BYTES, links)));
    }
    return request.directories() ? tasks.reversed() : tasks;
  }

  private void run(Task task, CopyWorker.Policy policy) throws IOException {
    int permits = task.isLarge ? 1 : 0;
    largeFiles.acquireUninterruptibly(permits);
    try {
      onProgress(1);
      policy.copy(task.names, task.links);
    } finally {
      largeFiles.release(permits);
    }
  }

  static List<String> names(List<AgentCall.Item> items) {
    return items.stream().flatMap(item -> item.names().stream()).toList();
  }

  public static String parent(String name) {
    return name.substring(0, name.lastIndexOf('/'));
  }
}
