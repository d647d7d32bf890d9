package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.Backoff;
import io.regionfs.copy.archive.MountAttributes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/**
 * Copies a host's share in batches. Each worker passes the names of a batch to a {@link
 * CopyWorker.Policy}, and repeats those whose failure may pass. Thread-safe.
 */
public final class ParallelCopy {
  /** It bounds the room that unfinished copies take, and the streams that a disk has to serve. */
  private static final int MOST_LARGE_FILES = 4;

  private static final int ATTEMPTS = 6;
  private static final Backoff PAUSES = Backoff.ofMillis(10, 200);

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

  private interface PolicyFactory {
    CopyWorker.Policy of(CopyWorker worker) throws SystemCallException;
  }

  /** What a policy gets at once. */
  private record Task(List<String> names, boolean isLarge, HardLinks links) {}

  /**
   * @param progress gets the bytes that pass, and one for each file
   */
  public ParallelCopy(LongConsumer progress) {
    this.progress = progress;
  }

  /** Ends all copies, also later ones. Does not wait. */
  public void abort() {
    aborted = true;
  }

  /** Whether no worker has an unfinished file. */
  public boolean isIdle() {
    return running.get() == 0;
  }

  private void onProgress(long bytes) throws InterruptedIOException {
    progress.accept(bytes);
    if (aborted) {
      throw new InterruptedIOException(INTERRUPTED);
    }
  }

  /**
   * A last copy goes on after a failure, because the cluster may end before anybody can try again.
   * Its directories must have been {@linkplain TargetTree#prepare prepared}.
   */
  public CopyNotes copy(StagingMessages.Copy request) throws IOException {
    Set<String> journals = Set.copyOf(request.input().journals());
    PolicyFactory policy =
        request.lastCopy() ? worker -> new StageOutPolicy(worker, journals) : StageInPolicy::new;
    return run(request, policy, new CopyNotes(request));
  }

  public CopyNotes finishDirectories(StagingMessages.Directories request) throws IOException {
    Set<String> made = Set.copyOf(request.made());
    CopyNotes notes = new CopyNotes(request.copy());
    try (TargetTree target = new TargetTree(request.copy().to())) {
      TargetRights rights = new TargetRights(request.copy(), target);
      for (String name :
          Stream.concat(Stream.of("."), Shares.names(request.copy().items()).stream()).toList()) {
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

  private CopyNotes run(StagingMessages.Copy request, PolicyFactory policy, CopyNotes notes)
      throws IOException {
    int source = AtSyscalls.openDirectory(RawNames.of(request.from()));
    running.incrementAndGet();
    try {
      var _ =
          Shares.inBatches(request.items(), batch -> run(request, source, batch, policy, notes));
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
    return notes;
  }

  /** After a failure the worker starts afresh, because its descriptors may be stale. */
  private CopyNotes run(
      StagingMessages.Copy request,
      int source,
      List<StagingMessages.Item> batch,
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
        if (!isRetried(e.failure(), ++attempts, notes)) {
          String reason = MountAttributes.reason(source, e.name(), e.failure());
          notes.fail("cannot read " + CopyNotes.shown(request.from(), e.name()) + ": " + reason);
          giveUp(request, left.removeFirst(), notes);
          attempts = 0;
        }
      } catch (SystemCallException e) {
        if (!isRetried(e, ++attempts, notes)) {
          String name = CopyNotes.shown(request.to(), left.getFirst().names.getFirst());
          notes.fail("cannot write " + name + ": " + e.getMessage());
          giveUp(request, left.removeFirst(), notes);
          attempts = 0;
        }
      }
    }
    return notes;
  }

  /** Pauses only until a file has failed for good, or a stale target would take hours. */
  private static boolean isRetried(SystemCallException failure, int attempts, CopyNotes notes) {
    boolean isRetried = TRANSIENT.contains(failure.errno()) && attempts < ATTEMPTS;
    if (isRetried && !notes.hasFailed()) {
      LockSupport.parkNanos(PAUSES.pause(attempts).toNanos());
    }
    return isRetried;
  }

  private static void giveUp(StagingMessages.Copy request, Task task, CopyNotes notes) {
    if (request.lastCopy() && !request.directories()) {
      notes.onMissing(task.names);
    }
  }

  /** Subdirectories come before their parent, whose mode may shut this user out. */
  private static Deque<Task> tasks(StagingMessages.Copy request, List<StagingMessages.Item> batch) {
    Deque<Task> tasks = new ArrayDeque<>();
    for (StagingMessages.Item item : batch) {
      HardLinks links = new HardLinks();
      List<List<String>> groups =
          request.lastCopy() && !request.directories()
              ? Journals.groups(item.names())
              : item.names().stream().map(List::of).toList();
      groups.forEach(
          names -> tasks.add(new Task(names, item.bytes() >= Shares.BATCH_BYTES, links)));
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
}
