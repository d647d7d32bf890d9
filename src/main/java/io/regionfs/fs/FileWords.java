package io.regionfs.fs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.fs.inodes.FileLosses;
import io.regionfs.fs.inodes.OpenInode;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.memory.Region;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.words.WordWaits;
import io.regionfs.metadata.Metadata;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Atomic operations and waits on the words of one open file (decision 86). The caller has checked
 * the mode of the open. A word beyond the end fails with ENXIO, and a change whose outcome is not
 * known with ECONNRESET. Safe for use by many threads.
 */
public final class FileWords {
  /** What all files of a node share. */
  record Host(Metadata metadata, WordWaits waits, PageCoherence pages) {}

  private final Host host;
  private final OpenInode inode;
  private final FileLocks locks;
  private final UnaryOperator<FsException> explained;

  /** Null unless the file is open for writing. */
  private final FileLosses.@Nullable Writer lossReports;

  FileWords(
      Host host,
      OpenInode inode,
      FileLocks locks,
      FileLosses.@Nullable Writer lossReports,
      UnaryOperator<FsException> explained) {
    this.host = host;
    this.inode = inode;
    this.locks = locks;
    this.lossReports = lossReports;
    this.explained = explained;
  }

  /** As {@link Region#useWord}. */
  public WordCall.Result use(WordCall call) {
    if (call.change() == null) {
      return withRegion(region -> region.useWord(call));
    }
    AtomicReference<WordCall.Result> result = new AtomicReference<>();
    return withRegion(read -> {
      Region region = inode.regionToChange();
      locks.write(() -> result.set(region.useWord(call)));
      return result.get();
    });
  }

  /** As {@link Region#tryLoadWord}. */
  public WordCall.@Nullable Result tryLoad(WordCall load) {
    return this.<WordCall.@Nullable Result>withRegion(region -> region.tryLoadWord(load));
  }

  /** As {@link WordWaits#begin}. The file must stay open until the wait ends. */
  public WordWaits.Wait beginWait(WordCall load, OptionalLong seen, long timeoutNanos) {
    return withRegion(region -> host.waits.begin(inode.id(), region, load, seen, timeoutNanos));
  }

  private <T extends @Nullable Object> T withRegion(Function<Region, T> operation) {
    requireUsable();
    try {
      Region region = inode.regionIfWritten();
      if (region == null) {
        throw new FsException(Errno.ENXIO, "the file is empty");
      }
      return operation.apply(region);
    } catch (FsException e) {
      throw explain(e);
    }
  }

  /** Fails if the file has ended, or a lock was lost that was taken through it. Does not wait. */
  public void requireUsable() {
    locks.requireKept();
    inode.requireUsable();
  }

  /** The error that a program gets for a failed wait. May ask the metadata service. */
  public FsException explain(FsException failure) {
    return explained.apply(failure);
  }

  /** Whether the file is known to be sealed by now, whenever it was opened. Does not wait. */
  public boolean areFinal() {
    Attributes file = host.metadata.leasedAttributes(inode.id());
    return file != null && file.isSealed() && !file.hasOrigin(); // its cache is writable
  }

  /** False if a change need not {@link OpenFile#kill} anything. Does not wait. */
  public boolean mayHavePrivileges() {
    return inode.privileges().mayHaveAny();
  }

  /** Whether the kernel may have got pages since the file was opened on this host. */
  public boolean mayHavePages() {
    return inode.pages().mayBeKept();
  }

  /** Brings this host's stores into the word's page to the home. Waits as a drop of pages does. */
  public void writeBackPageOf(WordCall call) {
    InodePages pages = inode.pages();
    if (pages.mayBeDirtyAt(call.offset())) {
      pages.drop(call.offset(), call.end());
    }
  }

  /**
   * Brings this host's stores into mappings to the home, as an unlock does.
   *
   * @throws FsException if stores were lost: see {@link FileLosses.Writer#requireReleasable}
   */
  public void release(int thread) {
    host.pages.release(inode.id());
    requireReleasable(thread);
  }

  /** A release for a file that is passed through, whose stores need no write-back. */
  public void requireReleasable(int thread) {
    if (lossReports != null) {
      lossReports.requireReleasable(thread, inode.pages().lastFailure());
    }
  }

  /** Brings other hosts' changes into this host's mappings, as a lock does. */
  public void acquire() {
    host.pages.acquire(inode.id());
  }
}
