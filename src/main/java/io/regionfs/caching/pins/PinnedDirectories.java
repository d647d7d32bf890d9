package io.regionfs.caching.pins;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.memory.DirectoryPins;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.SpareRegions;
import io.regionfs.memory.store.files.PinDirectory;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.CacheOutcome;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.Prefetch;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the steps of {@link DirectoryPins}. It reads the tree, has its files prefetched, and
 * links their copies into the program's hold. Any failure sends the program to the mount, where its
 * reads report what is wrong. If this host's copies are for passthrough instead, it only prefetches
 * them. Safe for use by many threads; its lock comes before those of the copies.
 */
public final class PinnedDirectories implements DirectoryPins, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PinnedDirectories.class);
  static final String NO_ROOM = "this host has no free memory for it";

  /** Nobody says when a program gives its hold up. */
  private static final Duration SWEEP_PERIOD = Duration.ofMillis(500);

  private static final Duration ABANDONED = Duration.ofSeconds(15);

  private final Environment environment;
  private final NodeId self;
  private final Metadata metadata;
  private final SpareRegions spare;
  private final CachedCopies cached;
  private final Function<Prefetch, CompletableFuture<CacheReply>> prefetches;
  private final PinDirectory directory;
  private final Holds holds;
  private final Lock lock;
  private final DeferredTask sweeper;
  private final Map<Asker, Load> loads = new ConcurrentHashMap<>();

  /** Guarded by the lock. */
  private boolean closed;

  private record Asker(InodeId directory, String id, int uid) {}

  /** The files of a tree, while they are fetched. */
  private record Load(SealedTree tree, Prefetch prefetch, long askedNanos) {}

  private interface Step<T> {
    T run() throws IOException;
  }

  /** Counts the holds of an earlier process. */
  public PinnedDirectories(
      NodeId self,
      Metadata metadata,
      LentMemory memory,
      CachedCopies cached,
      Function<Prefetch, CompletableFuture<CacheReply>> prefetches) {
    this.environment = memory.environment();
    this.self = self;
    this.metadata = metadata;
    this.spare = memory.spare();
    this.cached = cached;
    this.prefetches = prefetches;
    this.directory = new PinDirectory(memory.directory().path());
    this.holds = new Holds(directory, cached);
    this.lock = environment.newLock();
    this.sweeper = new DeferredTask(environment, "cache-pins", this::sweep);
    try {
      holds.recover();
    } catch (IOException e) {
      LOG.warn("Cannot read the pinned copies of the last process: {}", e.getMessage());
    }
    sweep();
  }

  @Override
  public String answer(InodeId top, String id, Reader reader) {
    if (!id.isEmpty() && !PinDirectory.ID.matcher(id).matches()) {
      throw new FsException(Errno.EINVAL, "no id of a hold");
    }
    Asker asker = new Asker(top, id, reader.uid());
    try {
      if (id.isEmpty()) {
        return spare.sharesFilesWith(reader.uid()) ? locked(directory::make) : "";
      }
      return advance(asker, reader);
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      return refuse(asker, e.detail());
    } catch (IOException e) {
      return refuse(asker, "the memory directory cannot be used: " + e.getMessage());
    } finally {
      sweeper.runWithin(SWEEP_PERIOD);
    }
  }

  private String refuse(Asker asker, String reason) {
    loads.remove(asker);
    LOG.debug("Directory {} is read through the mount: {}", asker.directory, reason);
    return asker.id.isEmpty() ? "" : MOUNT + RawNames.of(reason);
  }

  private String advance(Asker asker, Reader reader) throws IOException {
    if (!spare.sharesFiles()) {
      return fetch(asker, loadOf(asker, reader)) ? refuse(asker, "") : WAIT;
    }
    if (!spare.sharesFilesWith(reader.uid())) {
      return refuse(asker, "the mount belongs to another user");
    }
    String source = directory.sourceIfHeld(asker.id);
    if (source == null) {
      return refuse(asker, "this program cannot use the mount's memory directory");
    }
    if (!locked(() -> holds.hasTree(asker.id))) {
      Load load = loadOf(asker, reader);
      if (!fetch(asker, load)) {
        return WAIT;
      }
      if (!locked(() -> tryMakeTree(asker.id, source, load))) {
        loads.remove(asker);
        return WAIT;
      }
    }
    loads.remove(asker);
    return LOCAL + holds.pathOf(asker.id, source);
  }

  private Load loadOf(Asker asker, Reader reader) throws IOException {
    Load known = loads.get(asker);
    if (known != null) {
      return known;
    }
    SealedTree tree = new SealedTree(metadata, asker.directory, reader);
    if (tree.files().values().stream().anyMatch(file -> file.layout().hosts().contains(self))) {
      throw new FsException(Errno.EEXIST, "this host stores a part of it");
    }
    cached.measureRoom();
    return locked(() -> plan(tree));
  }

  /** The program may just have given up its last version, whose memory the new one needs. */
  private Load plan(SealedTree tree) throws IOException {
    var _ = holds.sweep();
    List<Attributes> lacking = lacking(tree);
    if (!cached.pins().hasRoomFor(lacking)) {
      throw new FsException(Errno.ENOSPC, NO_ROOM);
    }
    Prefetch.Builder prefetch =
        Prefetch.newBuilder().setTicket(environment.random().nextLong() | 1);
    lacking.forEach(file -> prefetch.addInodes(file.inode().value()));
    return new Load(tree, prefetch.build(), 0);
  }

  private List<Attributes> lacking(SealedTree tree) throws IOException {
    List<Attributes> lacking = new ArrayList<>();
    for (Map.Entry<String, Attributes> file : tree.files().entrySet()) {
      if (!holds.hasFile(file.getKey())) {
        lacking.add(file.getValue());
      }
    }
    return lacking;
  }

  /** Returns false if the files are still under way after a moment. */
  private boolean fetch(Asker asker, Load load) {
    loads.put(asker, new Load(load.tree, load.prefetch, environment.nanos()));
    CompletableFuture<CacheReply> reply = prefetches.apply(load.prefetch);
    try {
      environment.await(reply);
    } catch (InterruptedException e) {
      throw FsException.interruptedWhile("copies are fetched").apply(e);
    }
    List<CacheOutcome> outcomes = reply.getNow(CacheReply.getDefaultInstance()).getOutcomesList();
    for (CacheOutcome outcome : outcomes) {
      if (!outcome.getError().isEmpty()) {
        throw new FsException(Errno.EIO, outcome.getError());
      }
    }
    return outcomes.stream().allMatch(CacheOutcome::getFinished);
  }

  /** Returns false if the load has counted on a file of another hold, which has ended since. */
  private boolean tryMakeTree(String id, String source, Load load) throws IOException {
    if (holds.hasTree(id)) {
      return true;
    }
    Set<Long> fetched = Set.copyOf(load.prefetch.getInodesList());
    if (!lacking(load.tree).stream().allMatch(file -> fetched.contains(file.inode().value()))) {
      return false;
    }
    holds.makeTree(id, source, load.tree);
    return true;
  }

  private <T> T locked(Step<T> step) throws IOException {
    FsException.lockUnlessInterrupted(lock, "copies are pinned");
    try {
      if (closed) {
        throw new FsException(Errno.EIO, "this host is leaving the cluster");
      }
      return step.run();
    } finally {
      lock.unlock();
    }
  }

  private void sweep() {
    long now = environment.nanos();
    loads.values().removeIf(load -> now - load.askedNanos > ABANDONED.toNanos());
    boolean remain = true;
    try {
      remain = locked(holds::sweep) || !loads.isEmpty();
    } catch (IOException | FsException e) {
      LOG.debug("Pinned copies are looked after again soon: {}", e.getMessage());
    } finally {
      if (remain) {
        sweeper.runWithin(SWEEP_PERIOD);
      }
    }
  }

  /** The mount has ended, and the directories end with it. Programs keep what they have mapped. */
  @Override
  public void close() {
    sweeper.close();
    lock.lock();
    try {
      closed = true;
      holds.removeAll();
    } catch (IOException e) {
      LOG.warn("Cannot remove the pinned copies: {}", e.getMessage());
    } finally {
      lock.unlock();
    }
  }
}
