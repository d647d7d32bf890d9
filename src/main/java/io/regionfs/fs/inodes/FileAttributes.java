package io.regionfs.fs.inodes;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.LastReportedException;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The attributes that stat(2) shows. They come from the metadata service. While a file is being
 * written, its size and times come from its home. If the home is lost, the values that were
 * committed last are shown ({@link io.regionfs.fs.FileSystem#isSizeOutdated}). If the home is only
 * unreachable, the caller waits for it.
 *
 * <p>An inode that is delegated to an absent host shows what that host has reported last. Such a
 * file looks like one whose home was lost during a write, because it may be one.
 *
 * <p>A new modification time is set at the home first, then at the service. The end of each write
 * session commits the home's value, so this value must never be older than the service's.
 */
public final class FileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(FileAttributes.class);

  private static final AttributeChange NOTHING = AttributeChange.of(Kill.NOTHING);

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final OpenInodes inodes;

  public FileAttributes(
      Environment environment, Metadata metadata, Regions regions, OpenInodes inodes) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.inodes = inodes;
  }

  public Attributes of(InodeId inode) {
    Attributes committed;
    try {
      committed = metadata.attributes(inode);
    } catch (LastReportedException e) {
      return ofAbsentHolder(e.attributes());
    }
    return merged(committed);
  }

  /** EIO instead of ENOENT in a directory that is delegated to an absent host. */
  public Attributes lookup(InodeId parent, Name name) {
    Attributes committed;
    try {
      committed = metadata.lookup(parent, name);
    } catch (LastReportedException e) {
      return ofReportedName(e);
    }
    return merged(committed);
  }

  /** The absent host may hold only the directory, so the inode is asked for by itself. */
  private Attributes ofReportedName(LastReportedException lookup) {
    try {
      return of(lookup.attributes().inode());
    } catch (FsException e) {
      // The holder is back, and may have given the name to another inode.
      throw e.errno() == Errno.ENOENT ? lookup : e;
    }
  }

  private static Attributes ofAbsentHolder(Attributes reported) {
    if (reported.type() != FileType.FILE) {
      return reported;
    }
    return neverEmpty(
        new Attributes(
            reported.identity(),
            reported.access(),
            reported.links(),
            reported.stat(),
            reported.atime(),
            new Attributes.Storage(reported.layout(), Seal.NONE, /* atHome= */ true)));
  }

  /**
   * The attributes from the service. If the home is the authority on size and times, they are
   * replaced by the home's values.
   */
  public Attributes merged(Attributes committed) {

    Attributes current = atHome(committed);
    Attributes merged = current != null ? current : withoutHome(committed);
    inodes.sizeOutdated(committed.inode(), current == null);

    return inodes.withAccessTime(
        merged.storage().lacksStores() ? withoutHoles(merged, merged.size()) : merged);
  }

  private Attributes withoutHome(Attributes committed) {
    return committed.size() == 0 && isNotMadeYet(committed) ? committed : neverEmpty(committed);
  }

  /**
   * A file that may have lost bytes must not pass as empty, because tar(1) and sendfile(2) do not
   * read such a file. So it shows one byte, which is never stored and whose read fails.
   */
  private static Attributes neverEmpty(Attributes committed) {
    return withoutHoles(committed, Math.max(1, committed.size()));
  }

  /**
   * For a file that cannot be read. If it seemed to have holes, {@code tar --sparse} would search
   * for them, and ignore the errors of that search.
   */
  private static Attributes withoutHoles(Attributes file, long size) {
    long pages = Math.min(Math.ceilDiv(size, Block.BYTES), Long.MAX_VALUE / Block.BYTES);
    long allocated = Math.max(pages * Block.BYTES, file.allocatedBytes());
    return file.with(new RegionStat(size, allocated, file.mtime(), file.ctime()));
  }

  /** Whether the home had no region only because the file's first writer had not reached it. */
  private boolean isNotMadeYet(Attributes file) {
    try {
      if (!metadata.node(file.home()).alive()) {
        return false;
      }
      var _ = regions.isEmpty(file.inode(), file.home()); // it may be written by now
      return true;
    } catch (FsException e) {
      acceptLoss(file, e);
      // After a reboot, a home cannot tell that for the inode numbers that were given out before.
      Duration age = Duration.between(file.ctime(), environment.timeOfDay());
      return age.abs().compareTo(OpenRegion.ATTACH_GRACE) < 0;
    }
  }

  /** Null if only a lost home knew the size. */
  private @Nullable Attributes atHome(Attributes committed) {
    if (committed.type() != FileType.FILE || !committed.atHome()) {
      return committed;
    }
    try {
      return committed.with(statAtHome(committed));
    } catch (FsException e) {
      acceptLoss(committed, e);
      return committed.layout().hasSeveralParts() ? withSizeOfHome(committed) : null;
    }
  }

  /** Another part may be the lost one. Its memory is unknown then, but the size is not. */
  private @Nullable Attributes withSizeOfHome(Attributes committed) {
    try {
      RegionStat home = regions.stat(committed.inode(), committed.home());
      return committed.with(
          new RegionStat(
              home.size(),
              Math.max(home.allocatedBytes(), committed.allocatedBytes()),
              home.mtime().isAfter(committed.mtime()) ? home.mtime() : committed.mtime(),
              home.ctime()));
    } catch (FsException e) {
      acceptLoss(committed, e);
      return null;
    }
  }

  private RegionStat statAtHome(Attributes file) {
    try (var hold = inodes.pin(file.inode())) {
      return hold != null
          ? hold.inode().region().stat()
          : regions.stat(file.inode(), file.layout());
    }
  }

  /**
   * chmod, chown, utimens and truncate. The size is changed first, because this changes times.
   * EISDIR for the size of a directory, EINVAL for the size of another inode that is not a file.
   */
  public Attributes change(InodeId inode, AttributeChange asked, Caller caller) {
    // Root's chown is frequent, and root keeps a set-group-id bit that gives no privilege.
    boolean dependsOnGroup = asked.kill() == Kill.ALL && caller.uid() != 0;
    Attributes now = null;
    AttributeChange change = asked;
    if (asked.size() != null || asked.mtime() != null || dependsOnGroup) {
      now = metadata.attributes(inode);
      change = asked.killing(PrivilegeRemoval.by(caller, asked.kill(), now));
    }
    if (now != null && change.size() != null) {
      resize(now, change.size(), change.kill(), caller);
      now = now.hasOrigin() ? metadata.attributes(inode) : now; // that has copied it
    }
    AttributeChange rest = withoutNeedlessKill(inode, withoutSize(change, now));
    if (change.atime() != null) {
      inodes.accessTimeSet(inode);
    }
    Attributes changed =
        isNothing(rest) ? metadata.attributes(inode) : metadata.setAttributes(inode, rest);
    return merged(changed);
  }

  private void resize(Attributes file, long size, Kill kill, Caller caller) {
    if (file.type() != FileType.FILE) {
      throw new FsException(
          file.type() == FileType.DIRECTORY ? Errno.EISDIR : Errno.EINVAL,
          "size of inode " + file.inode());
    }
    OffsetChecks.checkSize(size);
    inodes.truncate(file.inode(), size, kill, caller);
  }

  /**
   * The part of a change that the service makes. When this returns, the home has the new
   * modification time of a file.
   */
  private AttributeChange withoutSize(AttributeChange change, @Nullable Attributes now) {
    TimeChange mtime = change.mtime();
    if (mtime != null && now != null && now.type() == FileType.FILE && !now.hasOrigin()) {
      Instant time = mtime.time() != null ? mtime.time() : environment.timeOfDay();
      setModifiedAtHome(now, time);
      mtime = new TimeChange(time, mtime.isNow());
    }
    return new AttributeChange(
        change.mode(), change.uid(), change.gid(), null, change.atime(), mtime, change.kill());
  }

  /** Drops the change if it only removes privileges, and the inode has none of them. */
  private AttributeChange withoutNeedlessKill(InodeId inode, AttributeChange change) {
    if (!change.equals(AttributeChange.of(change.kill()))
        || PrivilegeRemoval.has(metadata.attributes(inode), change.kill())) {
      return change;
    }
    return NOTHING;
  }

  private void setModifiedAtHome(Attributes file, Instant time) {
    try (var hold = inodes.pin(file.inode())) {
      if (hold != null) {
        hold.inode().region().setModified(time);
      } else if (file.atHome() || file.size() > 0) {
        try (Region region = regions.open(file.inode(), file.layout(), false)) {
          region.setModified(time);
        }
      }
    } catch (FsException e) {
      acceptLoss(file, e);
    }
  }

  private static boolean isNothing(AttributeChange change) {
    return change.equals(NOTHING);
  }

  /**
   * Throws the exception again if waiting for the home was given up. Otherwise the home or the
   * region is lost, and the caller goes on without it.
   */
  private static void acceptLoss(Attributes file, FsException e) {
    if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
      throw e;
    }
    LOG.debug("inode {} without its home {}: {}", file.inode(), file.home(), e.getMessage());
  }
}
