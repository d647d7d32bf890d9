package io.regionfs.memory.server;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.CallerAccess;
import io.regionfs.memory.Regions;
import io.regionfs.memory.remote.WriteLeases;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.Access;
import io.regionfs.proto.Borrow;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the {@link HomeCall}s of other hosts:
 *
 * <ul>
 *   <li>Quick calls are answered in the transport's thread, unless they would wait.
 *   <li>Copies from other homes have threads of their own, because they wait for these homes, which
 *       may be waiting for this one in the same way.
 *   <li>Recalls of write leases too, because they wait for a write of this host.
 *   <li>Steps of moves too, so that forwarded writes do not wait for them.
 *   <li>A call that meets a buffer lease waits for the recall without a thread.
 *   <li>All other calls are answered in a few more threads.
 * </ul>
 *
 * <p>If too many calls are waiting, the answer is EAGAIN.
 */
public final class HomeHandler implements RpcHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HomeHandler.class);
  private static final Duration LAST_ANSWERS = Duration.ofSeconds(30);
  private static final int MOST_CALLERS = 16_384;

  private final Environment environment;
  private final DataCalls calls;
  private final WordCalls words;
  private final LeaseCalls leaseCalls;
  private final ReplicationCalls replicationCalls;
  private final AdminCalls adminCalls;
  private final LoadCalls loadCalls;
  private final @Nullable Replicator replicator;
  private final CallDeduplicator answered;
  private final WriteBackWaits writeBacks;
  private final RunningChanges changes = new RunningChanges();
  private final Map<HomeCall.CallCase, LongAdder> counts = new EnumMap<>(HomeCall.CallCase.class);

  /** Null: this host keeps no cached copies. */
  private volatile @Nullable CacheHandler cache;

  private volatile MappedFiles mapped = MappedFiles.NONE;

  private final CallQueue ordinary;
  private final CallQueue copier;
  private final CallQueue recalls;
  private final CallQueue moves;

  /**
   * The caller closes {@code memory} and {@code others}.
   *
   * @param others the regions of other homes; they fail with ETIMEDOUT if a home is not reached for
   *     a while
   * @param replicator null: regions have no backups, and stay where they are
   * @param leases that other homes have given this host; null: it takes none
   */
  public HomeHandler(
      LentMemory memory,
      Regions others,
      @Nullable Replicator replicator,
      @Nullable WriteLeases leases) {
    Supplier<Replicator> replication =
        () -> {
          if (replicator == null) {
            throw new FsException(Errno.EOPNOTSUPP, "this host cannot make replicas or move files");
          }
          return replicator;
        };
    this.replicator = replicator;
    environment = memory.environment();
    answered = new CallDeduplicator(environment, MOST_CALLERS);
    writeBacks = new WriteBackWaits(environment);
    ordinary = new CallQueue(environment, "home-call");
    copier = new CallQueue(environment, "home-copy");
    recalls = new CallQueue(environment, "lease-recall");
    moves = new CallQueue(environment, "hand-over");

    calls = new DataCalls(memory, others);
    leaseCalls = new LeaseCalls(memory, leases);
    words = new WordCalls(memory);
    memory.wordWatches().reportFilesTo(this::writeBackForWaiters);
    replicationCalls = new ReplicationCalls(memory, replication);
    adminCalls = new AdminCalls(memory, replication);
    loadCalls = new LoadCalls(memory, replicator);
    for (HomeCall.CallCase kind : HomeCall.CallCase.values()) {
      counts.put(kind, new LongAdder());
    }
  }

  /** Stores into this host's mappings have to reach waiters as they reach borrowers. */
  private void writeBackForWaiters(List<InodeId> files) {
    try {
      var _ = mapped.onBorrowed(files, false);
    } catch (FsException e) {
      LOG.debug("No pages are written back for waiters: {}", e.getMessage());
    }
  }

  /** To be called before the first call arrives. */
  public void answerCacheBy(CacheHandler now) {
    cache = now;
    calls.readCachedBy(now);
  }

  /** Sets what commits this node's removals and frees its dead files. The task may wait. */
  public void finishRemovalsBy(Runnable task) {
    loadCalls.finishRemovalsBy(task);
  }

  /** To be called before the first call arrives. */
  public void answerBorrowersBy(MappedFiles now) {
    mapped = now;
  }

  /**
   * The number of calls since the start, by kind. The names of the kinds are in lower case.
   * One-sided reads and writes are not calls.
   */
  public Map<String, Long> callCounts() {
    Map<String, Long> result = new TreeMap<>();
    counts.forEach((kind, count) -> {
      if (count.sum() > 0) {
        result.put(kind.name().toLowerCase(Locale.ROOT), count.sum());
      }
    });
    return result;
  }

  /** What a host hears when it connects. */
  public Reply introduction() {
    return calls.introduction();
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    if (request.hasIntroduction()) {
      var _ =
          changes
              .endOfFenced(request.getSender().getNode())
              .thenRun(() -> responder.reply(Reply.getDefaultInstance()));
      return;
    }
    HomeCall call = request.getHome();
    LongAdder count = counts.get(call.getCallCase());
    if (count != null) {
      count.increment();
    }
    if (call.hasCache() && CacheHandler.isQuick(call.getCache())) {
      answerCache(request, responder);
      return;
    }
    if (call.hasLoad()) {
      loadCalls.answer(call.getLoad(), responder::reply);
      return;
    }
    if (call.hasAwaitWords()) {
      words.poll(call, responder);
      return;
    }
    if (call.hasBorrow()) {
      answerBorrower(call, responder);
      return;
    }
    CacheHandler known = cache;
    CompletableFuture<?> loaded =
        known != null && call.hasReadFiles() ? known.loadFor(call.getReadFiles()) : null;
    if (loaded != null) {
      var _ = loaded.whenComplete((done, e) -> dispatch(request, responder));
      return;
    }
    // A write-back may itself be waiting for a backup or a move.
    CompletableFuture<Void> ready =
        call.hasAttach() && call.getCopy() == 0 && !calls.hasCopies(call)
            ? mapped.onAttaching(new InodeId(call.getInode()))
            : null;
    if (ready == null || ready.isDone()) {
      ready = leaseCalls.recallFor(call);
    }
    if (ready == null || ready.isDone()) {
      dispatch(request, responder);
    } else {
      var _ =
          writeBacks
              .briefly(ready)
              .whenComplete((done, e) -> {
                if (e == null) {
                  dispatch(request, responder);
                } else {
                  responder.reply(failure(call, e.getCause()));
                }
              });
    }
  }

  private void dispatch(Request request, RpcResponder responder) {
    HomeCall call = request.getHome();
    boolean quick = calls.isQuick(call) || words.isQuick(call);
    if (quick && !wouldWait(call)) {
      serve(request, responder);
    } else if (!(quick ? ordinary : queueFor(call)).offer(() -> serve(request, responder))) {
      responder.reply(HomeReplies.failure(new FsException(Errno.EAGAIN, "the home is overloaded")));
    }
  }

  /** If another thread locks the region just after this check, a quick call waits for that one. */
  private boolean wouldWait(HomeCall call) {
    return calls.isRegionBusy(call)
        || (call.getCopy() != 0 && replicator != null && replicator.incoming().holdsJournals());
  }

  private CallQueue queueFor(HomeCall call) {
    return switch (call.getCallCase()) {
      case RECALL_WRITE_LEASE -> recalls;
      case COPY_FROM_HOME, KEEP_COPIES, CHECK_COPIES, REPLACE_LOST -> copier;
      case HAND_OVER -> moves;
      case JOURNAL -> call.getJournal().hasSendAll() ? copier : ordinary;
      default -> mayWaitForCopies(call) ? copier : ordinary;
    };
  }

  /** Calls that belong to a write of another host must not wait for those that wait for it. */
  private boolean mayWaitForCopies(HomeCall call) {
    return call.getCopy() == 0 && call.getWriteLease() == 0 && calls.hasCopies(call);
  }

  private void serve(Request request, RpcResponder responder) {
    if (responder.isFenced()) {
      responder.reply(ErrorReplies.fenced());
      return;
    }
    switch (request.getHome().getCallCase()) {
      case APPEND,
          RESERVE_APPEND,
          COMMIT_APPEND,
          STORE,
          COPY_FROM,
          COPY_FROM_HOME,
          TRUNCATE,
          ALLOCATE,
          FENCE,
          CHANGE_WORD,
          MIRROR_WORD,
          EARLIER_WORDS,
          TAKE_WRITE_LEASE,
          RECALL_WRITE_LEASE ->
          changeOnce(request, responder, responder::reply);
      case USE_WORD -> useWord(request, responder);
      case CACHE -> answerCache(request, responder);
      default -> responder.reply(answer(request, responder));
    }
  }

  private void changeOnce(Request request, RpcResponder responder, Consumer<Reply> send) {
    answered.once(
        request, () -> changes.run(request, responder, () -> answer(request, responder)), send);
  }

  private void useWord(Request request, RpcResponder responder) {
    Consumer<Reply> send = reply -> words.send(request.getHome(), reply, responder);
    if (request.getHome().getUseWord().hasChange()) {
      changeOnce(request, responder, send);
    } else {
      send.accept(answer(request, responder));
    }
  }

  /** Also for a read-only host. No thread waits while pages are written back. */
  private void answerBorrower(HomeCall call, RpcResponder responder) {
    Borrow ask = call.getBorrow();
    var _ =
        CompletableFuture.completedFuture(ask.getInodesList())
            .thenApply(numbers -> numbers.stream().map(InodeId::new).toList())
            .thenCompose(files ->
                ask.getOpening()
                    ? writeBacks.forTicket(ask.getTicket(), () -> mapped.onBorrowed(files, true))
                    : mapped.onBorrowed(files, false))
            .handle((done, e) -> e == null ? HomeReplies.DONE : failure(call, e.getCause()))
            .thenAccept(responder::reply);
  }

  /** No thread waits while the bytes that a peer wants are fetched. */
  private void answerCache(Request request, RpcResponder responder) {
    var _ =
        CompletableFuture.completedFuture(request.getHome())
            .thenCompose(call -> askCache(call, CallerAccess.of(request, responder)))
            .handle((reply, e) ->
                e == null ? HomeReplies.cache(reply) : failure(request.getHome(), e.getCause()))
            .thenAccept(responder::reply);
  }

  private CompletableFuture<CacheReply> askCache(HomeCall call, Access access) {
    checkAccess(call, access);
    CacheHandler known = cache;
    if (known == null) {
      throw new FsException(Errno.EOPNOTSUPP, "this host keeps no cached copies");
    }
    return known.answer(call.getCache());
  }

  private static void checkAccess(HomeCall call, Access access) {
    if (access != Access.REMOTE_WRITE && !isReading(call)) {
      throw new FsException(Errno.EROFS, "the calling host is a read-only host");
    }
  }

  private static Reply failure(HomeCall call, @Nullable Throwable thrown) {
    if (thrown instanceof FsException e) {
      LOG.debug("{} of region {} refused: {}", call.getCallCase(), call.getInode(), e.getMessage());
      return HomeReplies.failure(e);
    }
    LOG.error("{} of region {} failed", call.getCallCase(), call.getInode(), thrown);
    return HomeReplies.failure(new FsException(Errno.EIO, "the home failed; its log says why"));
  }

  private Reply answer(Request request, RpcResponder responder) {
    HomeCall call = request.getHome();
    try {
      Access access = CallerAccess.of(request, responder);
      checkAccess(call, access);
      if (call.hasChangeWord() && answered.mayHaveMissed(call)) {
        throw new FsException(
            Errno.ECONNRESET,
            "the home was restarted during an atomic operation, which may have taken effect or not");
      }
      changes.admit(request);
      catchUp(call);
      if (call.hasReadFiles()) {
        List<CachedAt> holders = joinToRead(call);
        return holders.isEmpty()
            ? calls.readFiles(call.getReadFiles(), responder)
            : HomeReplies.files(FileBytesList.newBuilder().addAllHolders(holders));
      }
      if (call.hasReadWords()) {
        return calls.readWords(call, responder);
      }
      if (WordCalls.answers(call)) {
        return words.answer(call);
      }
      if (LeaseCalls.answers(call)) {
        return leaseCalls.answer(call);
      }
      if (AdminCalls.answers(call)) {
        return adminCalls.answer(call);
      }
      return ReplicationCalls.answers(call)
          ? replicationCalls.answer(call)
          : calls.answer(call, new NodeId(request.getNode()), access, responder.connectionEnd());
    } catch (RuntimeException e) {
      return failure(call, e);
    }
  }

  /** The hosts that are to send a small sealed file instead of this one. */
  private List<CachedAt> joinToRead(HomeCall call) {
    CacheHandler known = cache;
    return known != null && call.getReadFiles().hasJoin()
        ? known.join(call.getReadFiles().getJoin())
        : List.of();
  }

  /** Changes of a backup may wait in a journal. They come before any call that could miss them. */
  private void catchUp(HomeCall call) {
    if (replicator == null) {
      return;
    }
    if (call.hasFindMissing()
        || call.hasMakeCopy()
        || call.hasBeginPart()
        || call.hasDropCopy()
        || call.hasTakeNoFiles()) {
      replicator.incoming().catchUp();
    } else if (call.getCopy() != 0) {
      replicator.incoming().catchUp(new InodeId(call.getInode()));
    }
  }

  /** Whether a host that may not change anything may make this call. */
  private static boolean isReading(HomeCall call) {
    return switch (call.getCallCase()) {
      case ATTACH, STAT, SEEK, DIGESTS, DESCRIBE, FIND_MISSING, EQUAL_BACKUPS, RETURN_LOAN -> true;
      case READ_WORDS -> true;
      case READ_FILES -> call.getReadFiles().getJoin().getNumber() == 0;
      case CACHE -> CacheHandler.isReading(call.getCache());
      case USE_WORD -> !call.getUseWord().hasChange();
      case EXPOSE -> !call.getExpose().getWrite();
      default -> false;
    };
  }

  /** Answers the calls that have been accepted. */
  @Override
  public void close() {
    loadCalls.close();
    words.close();
    CompletableFuture<Void> drained =
        CompletableFuture.allOf(ordinary.close(), copier.close(), recalls.close(), moves.close());
    try {
      if (!environment.await(drained, LAST_ANSWERS)) {
        LOG.warn("calls are still being answered");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
