package io.regionfs.memory.replication;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HandOverStep;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.TakeOverProgress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves one replica of a part to this host: the part's primary adds a backup here and syncs it.
 * Then it promotes the backup, or drops the one that is to move. So the part never has fewer
 * replicas than before, and programs go on writing.
 *
 * <pre>
 * from       to         when
 * waiting    syncing    the earlier move of the file to this host has ended
 * syncing    syncing    a move of the part to another host has the {@link MoveTurn}
 * syncing    promoting  all backups are filled, and the primary moves
 * syncing    replacing  all backups are filled, and a backup moves
 * either     done       the primary has changed the layout, or this host has replaced it
 * any step   syncing    the layout has changed, or the primary is silent and this host is in sync
 * any step   failed     another error, or too many of those; the primary drops the added backup
 * </pre>
 */
final class Migration {
  private static final Logger LOG = LoggerFactory.getLogger(Migration.class);

  /** The service may have to wait until a host's cache lease has ended. */
  private static final Duration STEP = Duration.ofSeconds(5);

  /** Another change of the layout makes an attempt fail. The next one keeps what was synced. */
  private static final int ATTEMPTS = 8;

  /** In this time a silent primary answers again, or loses its lease. */
  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(30);

  private static final Duration PAUSE = Duration.ofMillis(100);

  private final Environment environment;
  private final InodeId inode;
  private final NodeId from;
  private final Replicator replicator;
  private final LayoutService layoutService;
  private final BooleanSupplier drained;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private volatile TakeOverProgress progress = TakeOverProgress.getDefaultInstance();
  private volatile boolean throttled;

  /** The host that was asked for a backup; null: none yet. */
  private @Nullable NodeId primary;

  /**
   * @param from the part's primary, or the host whose backup moves
   * @param drained whether this host is
   */
  Migration(InodeId inode, NodeId from, Replicator replicator, BooleanSupplier drained) {
    this.drained = drained;
    this.environment = replicator.hosts().environment();
    this.inode = inode;
    this.from = from;
    this.replicator = replicator;
    this.layoutService = replicator.hosts().homes();
  }

  /** Whether to leave room for programs from now on. */
  void throttle(boolean now) {
    throttled = now;
  }

  TakeOverProgress progress() {
    return progress;
  }

  /**
   * @param earlier the last move of the file to this host, which may go on after its command has
   *     ended. Two parts of a file would share a region
   */
  void run(@Nullable Migration earlier) {
    TakeOverProgress.Builder result = TakeOverProgress.newBuilder().setFinished(true);
    try {
      if (earlier != null) {
        environment.await(earlier.ended);
      }
      long size = migrate();
      result.setSize(size).setCopied(size);
    } catch (InterruptedException e) {
      result.setErrno(Errno.EINTR.code()).setDetail("the target is being unmounted");
    } catch (FsException e) {
      LOG.info("region {} stays at host {}: {}", inode, from, e.getMessage());
      result.setErrno(e.errno().code()).setDetail(e.detail());
      abort();
    } catch (RuntimeException e) {
      LOG.error("region {} was not taken over from host {}", inode, from, e);
      result.setErrno(Errno.EIO.code()).setDetail("the new home failed; its log says why");
    } finally {
      ended.complete(null);
    }
    progress = result.build();
  }

  /** Returns how many of the file's bytes belong to the part. */
  private long migrate() {
    Layout first = layoutService.attributes(inode).layout();
    int part = partIn(first);
    boolean promotes = first.roleOf(from) == ReplicaSet.Role.PRIMARY;
    long silentSince = 0;
    for (int failures = 0; ; ) {
      try {
        return attempt(part, promotes);
      } catch (FsException e) {
        if (e.errno() == Errno.ESTALE || e instanceof NotPrimaryException) {
          if (++failures == ATTEMPTS) {
            throw e;
          }
        } else {
          silentSince = silentSince == 0 ? environment.nanos() : silentSince;
          if (!promotes || !mayStillArrive(e) || environment.nanos() - silentSince > SILENT_NANOS) {
            throw e;
          }
          new Throttle(environment).pause(PAUSE);
        }
        LOG.debug("the move of region {} is tried again", inode, e);
      }
    }
  }

  /** A backup in sync replaces a primary that has ended, so the move has not failed yet. */
  private boolean mayStillArrive(FsException failure) {
    if ((failure.errno() != Errno.EIO && failure.errno() != Errno.ETIMEDOUT)
        || Thread.currentThread().isInterrupted()) {
      return false;
    }
    ReplicaSet.Role role = layoutService.attributes(inode).layout().roleOf(layoutService.self());
    return role == ReplicaSet.Role.IN_SYNC || role == ReplicaSet.Role.PRIMARY;
  }

  private int partIn(Layout layout) {
    if (layout.partOf(from) >= 0) {
      return layout.partOf(from);
    }
    if (layout.roleOf(layoutService.self()) == ReplicaSet.Role.PRIMARY) {
      return layout.partOf(layoutService.self()); // a former process has finished the move
    }
    if (!layout.hasSeveralParts() && layout.part(0).lacksReplicas()) {
      return 0; // a small backup is not in the layout until it is in sync
    }
    throw new FsException(Errno.ESTALE, "the file is not at host " + from);
  }

  private long attempt(int part, boolean promotes) {
    Attributes file = layoutService.attributes(inode);
    if (part >= file.layout().parts().size()) {
      return 0; // a truncation has removed the part
    }
    LayoutSteps.requireNoOtherPart(file.layout(), layoutService.self(), part);
    NodeId source = file.layout().part(part).primary();
    if (source.equals(layoutService.self())) {
      return file.layout().bytesIn(part, file.size());
    }
    primary = source;
    long size = sync(source);
    if (drained.getAsBoolean()) { // its drain may have counted on the replica that would end now
      throw new FsException(Errno.ENOSPC, "the other host is being drained");
    }
    if (promotes) {
      // First: under a later version, another backup may have replaced the candidate.
      long version = layoutService.attributes(inode).layout().version();
      replicator.failover().takeOver(inode, () -> promote(source, version));
    } else {
      var _ = ask(source, step(HandOverStep.HAND_OVER_STEP_DROP).setFrom(from.value()));
    }
    return file.layout().bytesIn(part, size);
  }

  private long sync(NodeId source) {
    Throttle throttle = new Throttle(environment);
    for (long copied = 0; ; ) {
      TakeOverProgress now = ask(source, step(HandOverStep.HAND_OVER_STEP_SYNC)).getTakeOver();
      progress = now.toBuilder().setFinished(false).build();
      if (now.getFinished()) {
        return now.getSize();
      }
      if (now.getWaits()) {
        environment.sleep(PAUSE, FsException.interruptedWhile("another move is awaited"));
        continue;
      }
      if (now.getCopied() < copied) {
        throw new FsException(Errno.ESTALE, "copying had to begin again and again");
      }
      copied = now.getCopied();
      throttle.pauseIf(throttled);
    }
  }

  /** Returns the final size and times at the former primary. */
  private RegionStat promote(NodeId source, long version) {
    return ProtoConversions.regionStat(
        ask(source, step(HandOverStep.HAND_OVER_STEP_PROMOTE).setLayoutVersion(version)).getStat());
  }

  private void abort() {
    NodeId source = primary;
    if (source != null) {
      // Without this call, the primary drops the backup after a few seconds.
      BackgroundWork.logged(() -> {
        var _ = ask(source, step(HandOverStep.HAND_OVER_STEP_ABORT));
      });
    }
  }

  private HandOver.Builder step(HandOverStep step) {
    return HandOver.newBuilder().setStep(step).setTo(layoutService.self().value());
  }

  private HomeReply ask(NodeId source, HandOver.Builder step) {
    return replicator.hosts().handOver(inode, source, step.build(), STEP);
  }
}
