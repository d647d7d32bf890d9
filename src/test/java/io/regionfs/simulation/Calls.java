package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Stands between the programs and their nodes, as the kernel does. It fails the run if a call fails
 * without a {@link Cause}, or waits although its host, the service and its file are there.
 */
final class Calls {
  /** For a call's own messages, which may be late, and for a fail-over. */
  private static final long SLACK_NANOS = Duration.ofSeconds(10).toNanos();

  /** So long a call hopes for a listed backup, which may be gone too. */
  private static final long FAIL_OVER_NANOS = Duration.ofSeconds(30).toNanos();

  /** So long after a write-back has found no room, the next ones of its file do not look again. */
  private static final long NO_ROOM_NANOS = Duration.ofMillis(500).toNanos();

  private static final long LEASE_NANOS = MetadataOptions.DEFAULT_LEASE.toNanos();
  private static final long TICK_NANOS = Duration.ofMillis(250).toNanos();

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Faults faults;
  private final List<Call> open = new ArrayList<>();

  /** When the holder of a lock on each file has last finished a call. */
  private final Map<InodeId, Long> usedUnderLock = new HashMap<>();

  /** Why write-backs of each file may have failed. A later fsync reports their errors. */
  private final Map<InodeId, Set<Cause>> ofWriteBacks = new HashMap<>();

  /** The files of which a write-back has failed, or has ended with its node and had a cause to. */
  private final Set<InodeId> refusedWriteBacks = new HashSet<>();

  /** When a kernel has last read or written a page of each file. */
  private final Map<InodeId, Long> pagedAt = new HashMap<>();

  private record FileAt(NodeHost.Node node, Set<InodeId> inodes) {}

  /** When a write-back of each has last failed while there was no room. */
  private final Map<FileAt, Long> foundNoRoomAt = new HashMap<>();

  Calls(SimulatedCluster cluster, Faults faults) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.faults = faults;
    cluster.consensus.afterEachCommit(this::noteCauses);
    var _ =
        cluster.network.intercept((sent, responder, next) -> {
          if (sent.request().getHome().hasAppend() && sent.request().getHome().getCopy() == 0) {
            open.forEach(call -> call.onAppendSent(sent));
          }
          next.handle(sent.request(), responder);
        });
    tick();
  }

  /** The same node, with its {@link NodeHost.Node#calls} checked. */
  NodeHost.Node watch(NodeHost.Node node) {
    return new NodeHost.Node(
        node.process(), node.core(), watch(FileSystem.class, node.files(), node, List.of()));
  }

  <T> T watch(Class<T> type, T target, NodeHost.Node node, List<Object> inodes) {
    long lostBeforeOpen = node.membership().lostLeases();
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, given) -> {
              List<Object> arguments = new ArrayList<>(given == null ? List.of() : List.of(given));
              arguments.addAll(inodes);
              boolean locked = target instanceof OpenFile file && file.hasLocks();
              Call call =
                  new Call(
                      cluster,
                      node,
                      method.getName(),
                      arguments,
                      locked ? lostBeforeOpen : node.membership().lostLeases());
              call.noteCauses(faults.outages);
              open.add(call);
              try {
                Object result = method.invoke(target, given);
                call.promisedFile(result).ifPresent(faults.outages::onPromised);
                return watchResult(result, node, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause() instanceof FsException failure
                    ? explain(call, failure)
                    : e.getTargetException();
              } finally {
                onEnd(call, locked);
              }
            }));
  }

  private @Nullable Object watchResult(
      @Nullable Object result, NodeHost.Node node, List<Object> arguments) {
    if (result instanceof FileSystem.Created made) {
      List<Object> inodes = List.of(made.attributes().inode(), arguments.get(0));
      return new FileSystem.Created(
          made.attributes(), watch(OpenFile.class, made.file(), node, inodes));
    }
    if (result instanceof OpenFile file) {
      return watch(OpenFile.class, file, node, arguments.subList(0, 1));
    }
    return result instanceof OpenDirectory listing
        ? watch(OpenDirectory.class, listing, node, arguments)
        : result;
  }

  private void onEnd(Call call, boolean locked) {
    open.remove(call);
    open.stream().filter(call::wasAheadOf).forEach(next -> next.advancedAt = scheduler.now());
    if (locked || call.waitsForLock()) {
      call.inodes.forEach(inode -> usedUnderLock.put(inode, scheduler.now()));
    }
    if (call.isForPages()) {
      call.inodes.forEach(inode -> pagedAt.put(inode, scheduler.now()));
    }
    if (call.writesBack()) {
      keepCauses(call);
    }
    if (call.causes.contains(Cause.KILLED)) {
      var _ = Thread.interrupted();
    }
  }

  private void keepCauses(Call writeBack) {
    for (InodeId file : writeBack.inodes) {
      ofWriteBacks.computeIfAbsent(file, _ -> EnumSet.noneOf(Cause.class)).addAll(writeBack.causes);
      if (writeBack.node.process().isDead() && !writeBack.causes.isEmpty()) {
        refusedWriteBacks.add(file);
      }
    }
  }

  private FsException explain(Call call, FsException failure) {
    if (call.writesBack()) {
      refusedWriteBacks.addAll(call.inodes);
    }
    if (failure.errno() == Errno.ESTALE && call.mayHaveLostNewFile()) {
      return new Cause.Explained(failure, Cause.LEASE_LOST);
    }
    if (Cause.isNamed(failure) || !Cause.isNeededFor(failure.errno())) {
      return failure;
    }
    call.noteCauses(faults.outages);
    if (call.reportsWriteBacks()) {
      call.inodes.forEach(inode -> inheritCauses(call, inode));
    }
    if (call.failsForLostStores() && call.inodes.stream().anyMatch(this::mayBeMarked)) {
      call.causes.add(Cause.STORES_LOST);
    }
    if (call.writesBack() && failure.errno() == Errno.ENOSPC) {
      noteRecentLackOfRoom(call);
    }
    for (Cause cause : call.causes) {
      // Nobody sees the error of a killed program.
      if (cause.errno == failure.errno() || (cause == Cause.KILLED && failure.isOutcomeUnknown())) {
        return new Cause.Explained(failure, cause);
      }
    }
    scheduler.story.fail(new AssertionError(describe(call, "fails without a cause"), failure));
    return failure;
  }

  /** Only a write-back with a cause can fail. */
  private boolean mayBeMarked(InodeId file) {
    return refusedWriteBacks.contains(file)
        || open.stream()
            .anyMatch(
                call -> call.writesBack() && call.inodes.contains(file) && !call.causes.isEmpty());
  }

  private void noteRecentLackOfRoom(Call writeBack) {
    FileAt file = new FileAt(writeBack.node, Set.copyOf(writeBack.inodes));
    Long last = foundNoRoomAt.get(file);
    if (writeBack.causes.contains(Cause.HOST_FULL)) {
      foundNoRoomAt.put(file, scheduler.now());
    } else if (last != null && writeBack.begin - last < NO_ROOM_NANOS) {
      writeBack.causes.add(Cause.HOST_FULL);
    }
  }

  /** A write-back sets the mark before it returns. */
  private void inheritCauses(Call sync, InodeId file) {
    sync.causes.addAll(ofWriteBacks.getOrDefault(file, Set.of()));
    open.stream()
        .filter(call -> call.writesBack() && call.inodes.contains(file))
        .forEach(call -> sync.causes.addAll(call.causes));
  }

  private String describe(Call call, String wrong) {
    Consensus consensus = cluster.consensus;
    call.inodes.forEach(inode ->
        cluster.tell(
            "inode "
                + inode
                + ": holder "
                + consensus.holderOf(inode)
                + ", "
                + consensus.layoutOf(inode).parts()));
    cluster.tell(
        "nodes: " + cluster.nodes.stream().map(host -> host + " is " + host.id()).toList());
    return call + " " + wrong;
  }

  private void noteCauses() {
    open.stream().filter(Call::writesBack).forEach(this::keepCauses);
    open.removeIf(call -> call.node.process().isDead());
    open.forEach(call -> call.noteCauses(faults.outages));
  }

  private void tick() {
    scheduler.after(TICK_NANOS, this::tick);
    noteCauses();
    for (Call call : open) {
      if (!call.causes.contains(Cause.HOLDER_AWAY) && scheduler.now() > dueAt(call)) {
        scheduler.story.fail(describe(call, "still waits") + scheduler.stacks());
      }
    }
  }

  private long dueAt(Call call) {
    long steady = Math.max(faults.steadySince(call.node), cluster.consensus.ledSince());
    long from = Math.max(Math.max(call.begin, call.advancedAt), steady + LEASE_NANOS);
    if (call.waitsForLock()) {
      for (InodeId inode : call.inodes) {
        from = Math.max(from, usedUnderLock.getOrDefault(inode, 0L));
      }
    }
    for (Map.Entry<InodeId, Long> paged : pagedAt.entrySet()) {
      if (call.mayAwaitPagesOf(paged.getKey())) {
        from = Math.max(from, paged.getValue());
      }
    }
    return from + SLACK_NANOS + (call.causes.contains(Cause.COPIES_AWAY) ? FAIL_OVER_NANOS : 0);
  }

  /** Kills a program that is in a call on one of these hosts, if there is any. */
  void killProgramOn(List<Host> hosts) {
    List<Call> victims =
        open.stream()
            .filter(Call::canBeKilled)
            .filter(
                call -> hosts.stream().anyMatch(host -> host.process().equals(call.node.process())))
            .toList();
    if (!victims.isEmpty()) {
      Call victim = scheduler.oneOf(victims);
      cluster.tell("a program is killed in " + victim);
      victim.kill();
    }
  }
}
