package io.regionfs.fs;

import io.regionfs.data.TransferBuffer;
import io.regionfs.meta.Messages;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.VersionGate;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.AttributeChange.TimeChange;
import io.regionfs.model.Attributes;
import io.regionfs.model.Caller;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.threads.Environment;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Turns an origin's file in a writable cache into an ordinary one before a program changes it, as
 * the copy-up of overlayfs does. The bytes go into an unnamed file, which one command puts into the
 * original's place. So a copy that fails or comes second leaves nothing behind. Safe for use by
 * many threads, of which one at a time copies a file.
 */
final class CopyUps {
  /** Many programs open a huge file for writing and only read it. */
  static final long MOST_BYTES = 64 << 20;

  /** For a change that keeps all bytes. */
  static final long WHOLE = Long.MAX_VALUE;

  private static final int BUFFER_BYTES = 1 << 20;

  /** The origin may have a further version by the time that one is read. */
  private static final int MOST_VERSIONS = 3;

  /** After this time a thread stops waiting for another one, and makes a copy itself. */
  private static final Duration TURN = Duration.ofMinutes(1);

  private static final byte[] CACHE = Metadata.CACHE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] ORIGIN = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);

  private final Environment environment;
  private final Metadata metadata;
  private final FileSystem files;
  private final BiFunction<InodeId, Caller, FileSystem.Created> newUnnamed;
  private final Map<InodeId, CompletableFuture<Void>> running = new ConcurrentHashMap<>();

  /**
   * @param newUnnamed makes a file of this owner in a directory, and opens it for writing
   */
  CopyUps(
      Environment environment,
      Metadata metadata,
      FileSystem files,
      BiFunction<InodeId, Caller, FileSystem.Created> newUnnamed) {
    this.environment = environment;
    this.metadata = metadata;
    this.files = files;
    this.newUnnamed = newUnnamed;
  }

  /** Whether {@link #copy} takes away the reason of this refusal. */
  boolean cures(FsException refusal, InodeId inode) {
    return refusal.errno() == Errno.EROFS && canCopy(inode);
  }

  /** Whether it is an origin's file or link in a writable cache. ENOENT if it is gone. */
  boolean canCopy(InodeId inode) {
    byte[] place = xattrOrNull(inode, ORIGIN);
    if (place == null || metadata.attributes(inode).type() == FileType.DIRECTORY) {
      return false;
    }
    try {
      if (!Messages.isWritable(metadata.xattr(Messages.cacheOf(place), CACHE))) {
        return false;
      }
      metadata.requireVersionFor(VersionGate.COPY_UP);
      return true;
    } catch (FsException e) {
      return switch (e.errno()) {
        case ENOENT, ENODATA, EOPNOTSUPP -> false; // the cache is removed, or an upgrade is running
        default -> throw e;
      };
    }
  }

  private byte @Nullable [] xattrOrNull(InodeId inode, byte[] name) {
    try {
      return metadata.xattr(inode, name);
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
      return null;
    }
  }

  /**
   * The ordinary inode that has taken the original's place. Null if none has, and if the original
   * is gone.
   */
  @Nullable InodeId existingCopy(InodeId original) {
    try {
      byte[] place = xattrOrNull(original, ORIGIN);
      return place == null ? original : Messages.copyOf(place);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return null;
    }
  }

  /**
   * An original keeps the link that its copy has taken. For a count of 0 the kernel would refuse a
   * link(2) that has found the original, and programs would take their open file for removed.
   */
  Attributes shown(Attributes file) {
    boolean isCopied = file.links() == 0 && file.hasOrigin() && existingCopy(file.inode()) != null;
    return isCopied ? file.withLinks(1) : file;
  }

  /**
   * Returns the ordinary inode that has taken the original's place. ENOENT if the original has lost
   * its name in another way, and EROFS if more than {@link #MOST_BYTES} would be copied.
   *
   * @param keptBytes how many of the first bytes the coming change needs
   */
  InodeId copy(InodeId original, long keptBytes) {
    CompletableFuture<Void> turn = new CompletableFuture<>();
    try {
      awaitTurn(original, turn);
      return metadata.onOwnBehalf(() -> copyPresentVersion(original, keptBytes));
    } finally {
      running.remove(original, turn);
      turn.complete(null);
    }
  }

  private void awaitTurn(InodeId original, CompletableFuture<Void> turn) {
    try {
      CompletableFuture<Void> earlier;
      do {
        earlier = running.putIfAbsent(original, turn);
      } while (earlier != null && environment.await(earlier, TURN));
    } catch (InterruptedException e) {
      throw FsException.interruptedWhile("waiting for the copy of inode " + original).apply(e);
    }
  }

  private InodeId copyPresentVersion(InodeId original, long keptBytes) {
    Attributes first = metadata.attributes(original);
    byte[] place = xattrOrNull(original, ORIGIN);
    if (place == null) {
      return original; // a link that another thread has been first to change
    }
    for (int version = 1; ; version++) {
      try {
        return copyByName(first, place, keptBytes);
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
          throw e;
        }
        InodeId copy = existingCopy(original);
        if (copy != null) {
          return copy;
        }
        if (version == MOST_VERSIONS) {
          throw e;
        }
      }
    }
  }

  /** What shows the origin never moves, so it has the origin's path. */
  private InodeId copyByName(Attributes original, byte[] place, long keptBytes) {
    Attributes found = metadata.attributes(Messages.cacheOf(place));
    InodeId directory = found.inode();
    String path = new String(Messages.pathAtOrigin(place), StandardCharsets.ISO_8859_1);
    for (String name : path.split("/", -1)) {
      if (found.type() != FileType.DIRECTORY) {
        throw replaced(original.inode());
      }
      directory = found.inode();
      found = metadata.lookup(directory, Name.of(name.getBytes(StandardCharsets.ISO_8859_1)));
    }
    if (found.identity().shownNumber() != original.identity().shownNumber()) {
      throw replaced(original.inode());
    }
    if (found.type() == FileType.SYMLINK) {
      metadata.copyUp(found.inode(), null);
      return found.inode();
    }
    return copyFile(found, directory, Math.min(keptBytes, found.size()));
  }

  private InodeId copyFile(Attributes original, InodeId directory, long bytes) {
    if (bytes > MOST_BYTES) {
      throw new FsException(
          Errno.EROFS,
          "a cache copies at most %d MiB of an origin's file: replace the file with a copy of it"
              .formatted(MOST_BYTES >> 20));
    }
    Caller owner = new Caller(original.uid(), original.gid(), 0);
    FileSystem.Created made = newUnnamed.apply(directory, owner);
    InodeId copy = made.attributes().inode();
    try (OpenFile target = made.file()) {
      if (bytes > 0) {
        copyBytes(original.inode(), target, bytes, owner);
      }
      TimeChange modified = bytes == original.size() ? TimeChange.at(original.mtime()) : null;
      var times =
          new AttributeChange(null, null, null, null, TimeChange.at(original.atime()), modified);
      var _ = files.setAttributes(copy, times, owner);
      metadata.copyUp(original.inode(), copy);
    }
    return copy;
  }

  private void copyBytes(InodeId original, OpenFile target, long bytes, Caller owner) {
    try (OpenFile source = files.open(original, OpenFlags.O_NOATIME, owner);
        TransferBuffer buffer = files.newBuffer(BUFFER_BYTES)) {
      for (long done = 0; done < bytes; ) {
        long copied = target.copyFrom(source, done, done, bytes - done, buffer);
        if (copied == 0) {
          throw new FsException(Errno.EIO, "inode " + original + " ends before its size");
        }
        done += copied;
      }
    }
  }

  /** The kernel and the library answer this by resolving the path again. */
  static FsException replaced(InodeId original) {
    return new FsException(Errno.ENOENT, "inode " + original + " has lost its name to another");
  }
}
