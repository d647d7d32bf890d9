package io.regionfs.fs;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.Environment;
import java.time.Instant;
import java.util.Iterator;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The directories that the kernel knows, with the attributes that it was told last.
 *
 * <p>A program may have a directory open, or work in it, while this or another host removes it. The
 * metadata service then no longer has the directory. This class keeps its attributes, with no
 * links, until the kernel forgets it. Safe for use by many threads.
 */
final class KnownDirectories {
  private static final int MOST = 50_000;

  private final Environment environment;
  private final int most;
  private final ConcurrentHashMap<InodeId, Known> directories = new ConcurrentHashMap<>();

  /**
   * @param lookups the number of lookups that the kernel has counted and not forgotten. Its
   *     requests are answered in any order, so a new lookup may be counted before earlier ones are
   *     forgotten.
   */
  private record Known(Attributes last, long lookups) {}

  KnownDirectories(Environment environment) {
    this(environment, MOST);
  }

  /**
   * @param most how many directories are kept; beyond that, arbitrary ones are dropped
   */
  KnownDirectories(Environment environment, int most) {
    this.environment = environment;
    this.most = most;
  }

  /** Records attributes in an answer that the kernel counts as a lookup. Returns them. */
  Attributes lookedUp(Attributes attributes) {
    return told(attributes, 1);
  }

  /** Records attributes in any other answer to the kernel. Returns them. */
  Attributes told(Attributes attributes) {
    return told(attributes, 0);
  }

  private Attributes told(Attributes attributes, int lookups) {
    if (attributes.type() == FileType.DIRECTORY) {
      directories.merge(
          attributes.inode(),
          new Known(attributes, lookups),
          (old, now) -> new Known(attributes, old.lookups + lookups));
      if (directories.mappingCount() > most) {
        forgetSome();
      }
    }
    return attributes;
  }

  private void forgetSome() {
    Iterator<InodeId> any = directories.keySet().iterator();
    for (int i = 0; i <= most / 10 && any.hasNext(); i++) {
      any.next();
      any.remove();
    }
  }

  /** The kernel has forgotten this many lookups of the inode. */
  void forget(InodeId inode, long lookups) {
    directories.computeIfPresent(
        inode,
        (id, known) ->
            known.lookups <= lookups ? null : new Known(known.last, known.lookups - lookups));
  }

  /**
   * Asks the service for attributes. If the directory has been removed, returns those that are kept
   * here.
   */
  Attributes orRemoved(InodeId inode, Supplier<Attributes> service) {
    try {
      return told(service.get());
    } catch (FsException e) {
      Attributes removed = removed(inode, e);
      if (removed == null) {
        throw e;
      }
      return removed;
    }
  }

  /**
   * The attributes of a directory that was removed; null if the failure has another reason.
   *
   * @param refusal the failure of a question or command about this inode
   */
  @Nullable Attributes removed(InodeId inode, FsException refusal) {
    return refusal.errno() == Errno.ENOENT
        ? update(inode, last -> last.links() == 0 ? last : withoutLinks(last))
        : null;
  }

  /**
   * Changes the attributes of a removed directory, for programs that have it open. Throws {@code
   * refusal} if the directory was not removed.
   */
  Attributes change(InodeId inode, AttributeChange change, FsException refusal) {
    if (removed(inode, refusal) == null) {
      throw refusal;
    }
    Attributes changed = update(inode, last -> changed(last, change));
    if (changed == null) {
      throw refusal;
    }
    return changed;
  }

  private @Nullable Attributes update(InodeId inode, UnaryOperator<Attributes> change) {
    Known known =
        directories.computeIfPresent(
            inode, (id, old) -> new Known(change.apply(old.last), old.lookups));
    return known == null ? null : known.last;
  }

  private static Attributes withoutLinks(Attributes last) {
    RegionStat empty = new RegionStat(0, 0, last.mtime(), last.ctime());
    return new Attributes(last.identity(), last.access(), 0, empty, last.atime(), last.storage());
  }

  private Attributes changed(Attributes last, AttributeChange change) {
    Instant now = environment.timeOfDay();
    var access =
        new Attributes.Access(
            change.mode() != null ? change.mode() : last.mode(),
            change.uid() != null ? change.uid() : last.uid(),
            change.gid() != null ? change.gid() : last.gid(),
            /* capability= */ false);
    RegionStat empty = new RegionStat(0, 0, time(change.mtime(), last.mtime(), now), now);
    Instant atime = time(change.atime(), last.atime(), now);
    return new Attributes(last.identity(), access, 0, empty, atime, last.storage());
  }

  private static Instant time(@Nullable TimeChange change, Instant last, Instant now) {
    if (change == null) {
      return last;
    }
    return change.time() == null ? now : change.time();
  }
}
