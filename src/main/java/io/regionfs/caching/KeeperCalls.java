package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.Load;
import io.regionfs.proto.ReadFiles;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a file's tracker does as its <i>keeper</i>: it begins a copy for whichever host asks, and so
 * is the first link of the chain. So a file is loaded once, and a cache spreads over the memory of
 * all hosts, also if only one reads it. Only while all files of a prefetch fit into a host does
 * that host load them itself, which saves a transfer and a copy. Safe for use by many threads.
 */
final class KeeperCalls {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperCalls.class);

  /** For a call that holds a place which other calls need: see {@link RangeWaits}. */
  private static final Duration BRIEF_WAIT = Duration.ofMillis(20);

  private final FetchContext context;
  private final Fetches fetches;
  private final PieceAdmission admission;
  private final CachedCopies cached;
  private final Peers peers;

  KeeperCalls(FetchContext context, Fetches fetches, PieceAdmission admission) {
    this.context = context;
    this.fetches = fetches;
    this.admission = admission;
    this.cached = context.cached();
    this.peers = context.peers();
  }

  private Attributes attributes(InodeId inode) {
    CachedCopy known = cached.find(inode);
    return known != null ? known.file() : context.host().origins().attributesOf(inode);
  }

  /**
   * Answers a host that begins to fetch or read a file which this host keeps, or is to take over.
   */
  List<CachedAt> load(Load load) {
    InodeId inode = new InodeId(load.getReplica().getInode());
    Attributes file = attributes(inode);
    if (!file.hasOrigin() || file.size() == 0) {
      throw new FsException(Errno.EINVAL, "file " + inode + " has no bytes at an origin");
    }
    peers.awaitCensus(file);
    long ticket = load.getTicket();
    boolean all = ticket != 0;
    CachedCopy own = fetches.admit(all ? PieceClaim.prefetch(file, ticket) : PieceClaim.none(file));
    if (own != null) {
      if (all && !peers.keeps(file, 0)) {
        // It has spilled over from its keeper, so it is no duplicate.
        for (int piece = 0; piece < CachedCopy.piecesOf(file); piece++) {
          cached.onLoadFromOrigin(own, piece);
        }
      }
      cached.onOpened(own);
      peers.tracker().note(peers.own(inode, own.number()));
    }
    return peers.tracker().join(load.getReplica());
  }

  /**
   * Loads a small file that a host asks for, if this host keeps it. Completes when the call has to
   * be answered. The caller learns of a failure when it goes on to the next source.
   */
  CompletableFuture<?> loadSmall(ReadFiles ask) {
    Duration wait = ask.getMayWait() ? RangeWaits.LONGEST_WAIT : BRIEF_WAIT;
    CompletableFuture<Boolean> loaded =
        fetches.load(() -> admit(ask), 0, wait).exceptionally(KeeperCalls::logged);
    boolean onlyAsks = ask.getWithoutBytes() && !ask.getMayWait();
    return onlyAsks ? CompletableFuture.completedFuture(null) : loaded;
  }

  private static boolean logged(Throwable failure) {
    Throwable cause = failure.getCause();
    if (cause instanceof FsException || cause instanceof RejectedExecutionException) {
      LOG.debug("A small file is not loaded: {}", cause.getMessage());
    } else {
      LOG.error("Loading a small file failed", failure);
    }
    return false;
  }

  private @Nullable CachedCopy admit(ReadFiles ask) {
    Attributes file = attributes(new InodeId(ask.getInodes(0)));
    if (ask.getWithoutBytes() && ask.getMayWait() && !peers.keeps(file, 0)) {
      context.host().metadata().distrustRecentNodes(); // the caller takes this host for the keeper
    }
    if (file.size() == 0 || !file.isSmall() || !peers.keeps(file, 0)) {
      return null;
    }
    return ask.getWithoutBytes()
        ? admission.onPagedOpen(file)
        : fetches.admit(PieceClaim.needed(file, 0, 0));
  }
}
