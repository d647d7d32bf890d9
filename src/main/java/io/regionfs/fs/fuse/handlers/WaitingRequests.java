package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.transport.InterruptibleWait;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.words.WordWaiter;
import io.regionfs.memory.words.WordWaits;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The requests that wait for words. They have no thread, and are outside of the {@link
 * RequestGate}, so a restart leaves them to the next process. The thread that ends a wait answers
 * its request, unless that could block it. Thread-safe.
 */
final class WaitingRequests {
  private static final Logger LOG = LoggerFactory.getLogger(WaitingRequests.class);

  private static final int MOST_WAITS = 50_000;
  private static final int THREADS = 16;

  private final Interrupts interrupts;
  private final WordErrors errors;
  private final Set<Waiting> all = ConcurrentHashMap.newKeySet();
  private final Workers workers =
      new Workers(SystemEnvironment.ofProcess(), "fuse-word-answer", THREADS);
  private volatile RequestGate gate = new RequestGate();
  private volatile boolean ending;

  WaitingRequests(Interrupts interrupts, WordErrors errors) {
    this.interrupts = interrupts;
    this.errors = errors;
  }

  /** Answers pass this gate from now on. */
  void answerThrough(RequestGate ofRequests) {
    gate = ofRequests;
  }

  /**
   * Takes over the reply, unless too many requests wait.
   *
   * @param load names the word and the condition
   * @param seen null if the word has not been read yet
   */
  boolean tryAdd(
      WordRequest request,
      WordCall load,
      WordFile file,
      WordCall.@Nullable Result seen,
      Reply out) {
    if (all.size() >= MOST_WAITS || !out.tryReserveWait()) {
      return false;
    }
    OptionalLong value = seen == null ? OptionalLong.empty() : OptionalLong.of(seen.current());
    WordWaits.Wait wait = file.file().words().beginWait(load, value, request.nanosLeft());
    Waiting waiting = new Waiting(request, load, file, wait, out.handOver());
    all.add(waiting);
    interrupts.add(waiting);
    if (ending) {
      waiting.interrupt(Errno.ENOTCONN);
    }
    var _ = wait.outcome().whenComplete(waiting::onEnded);
    return true;
  }

  private final class Waiting implements InterruptibleWait {
    final WordRequest request;
    final WordCall load;
    final WordFile file;
    final WordWaits.Wait wait;
    final Reply reply;
    final Instant since = Instant.now();
    final CompletableFuture<Void> answered = new CompletableFuture<>();

    /** The next process must find that an add-and-wait has added. */
    final Runnable removeRecord = RequestProgress.of(RequestProgress.Change.WORD).keepRecord();

    /** Null unless a signal, the kernel's timeout or the end of the mount has come. */
    volatile @Nullable Errno interruption;

    Waiting(WordRequest request, WordCall load, WordFile file, WordWaits.Wait wait, Reply reply) {
      this.request = request;
      this.load = load;
      this.file = file;
      this.wait = wait;
      this.reply = reply;
    }

    @Override
    public long unique() {
      return reply.unique();
    }

    @Override
    public boolean isRepeatable() {
      return true;
    }

    @Override
    public void interrupt(Errno errno) {
      interruption = errno;
      wait.fail(new FsException(errno, "the wait was interrupted"));
    }

    void onEnded(@Nullable Boolean met, @Nullable Throwable failure) {
      request.onSeen(wait.value());
      Errno interrupted = interruption;
      if (failure instanceof FsException e && interrupted == null) {
        answer(true, () -> errors.forProgram(file.file().words().explain(e), request));
      } else if (met == null) {
        answer(false, () -> interrupted != null ? interrupted : Errno.EIO);
      } else if (met) {
        answer(file.mayHavePages(), this::acquire);
      } else {
        answer(false, () -> Errno.ETIMEDOUT);
      }
    }

    private @Nullable Errno acquire() {
      file.file().words().requireUsable();
      file.after(load, request.isRelaxed());
      return null;
    }

    private void answer(boolean mayBlock, Supplier<@Nullable Errno> lastStep) {
      RequestGate requests = gate;
      if (!mayBlock && requests.tryEnterRequest()) {
        send(requests, lastStep);
      } else {
        workers.execute(() -> {
          requests.enterRequest();
          send(requests, lastStep);
        });
      }
    }

    private void send(RequestGate entered, Supplier<@Nullable Errno> lastStep) {
      try (reply) {
        Errno errno = resultOf(lastStep);
        interrupts.remove(this);
        request.send(reply, errno);
      } finally {
        removeRecord.run();
        all.remove(this);
        entered.leave();
        answered.complete(null);
      }
    }

    private @Nullable Errno resultOf(Supplier<@Nullable Errno> lastStep) {
      try {
        return lastStep.get();
      } catch (FsException e) {
        return errors.forProgram(e, request);
      } catch (Throwable e) {
        LOG.error("A wait for a word of inode {} failed: EIO", file.inode(), e);
        return Errno.EIO;
      }
    }

    WordWaiter describe() {
      boolean atLeast = !request.waitsForChange();
      int pid = file.thread() == 0 ? 0 : Processes.processOf(file.thread());
      return new WordWaiter(
          file.inode(), load.offset(), pid, since, atLeast, load.until(), request.isParty());
    }
  }

  List<WordWaiter> waiters() {
    return all.stream().map(Waiting::describe).toList();
  }

  /**
   * Ends all waits with ENOTCONN, also later ones.
   *
   * @return false if a request is still unanswered
   */
  boolean endAll(Duration patience) {
    ending = true;
    List<Waiting> left = List.copyOf(all);
    left.forEach(waiting -> waiting.interrupt(Errno.ENOTCONN));
    CompletableFuture<Void> answered =
        CompletableFuture.allOf(
            left.stream().map(waiting -> waiting.answered).toArray(CompletableFuture<?>[]::new));
    return SystemEnvironment.ofProcess().awaitUninterruptibly(answered, patience.toNanos());
  }
}
