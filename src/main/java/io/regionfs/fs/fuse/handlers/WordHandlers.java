package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.FileWords;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.protocol.RequestLayout.Ioctl;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordCondition;
import io.regionfs.memory.words.WordWatches;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Handles IOCTL: atomic operations and waits on words (decision 86). The operation runs in the
 * request's thread, where another home may hold its answer back for a moment. A longer wait goes on
 * in {@link WaitingRequests}.
 */
final class WordHandlers {
  /** With less time left, a home that holds its answer back could miss the deadline. */
  private static final long BRIEF_NANOS = WordWatches.BRIEF.multipliedBy(2).toNanos();

  private final FileSystem fileSystem;
  private final FileHandlers files;
  private final WordErrors errors;
  private final WaitingRequests waiting;
  private final BarrierParties parties = new BarrierParties();

  WordHandlers(FileSystem fileSystem, FileHandlers files, Interrupts interrupts) {
    this.fileSystem = fileSystem;
    this.files = files;
    this.errors = new WordErrors(fileSystem);
    this.waiting = new WaitingRequests(interrupts, errors);
  }

  WaitingRequests waiting() {
    return waiting;
  }

  void ioctl(Request in, Reply out) {
    if (!WordRequest.isIn(in)) {
      out.error(Errno.ENOTTY);
      return;
    }
    WordRequest request = new WordRequest(in);
    try {
      if ((in.int32(Ioctl.FLAGS) & Ioctl.DIRECTORY) != 0) {
        throw new FsException(Errno.EISDIR, "a directory has no words");
      }
      WordCall call = request.call();
      WordFile file = files.toUseWords(in);
      checkMode(in, request, file, call);
      if (file.file().isSealed()) {
        readSealed(request, call, file, out);
      } else {
        serve(in, request, call, file, out);
      }
    } catch (FsException e) {
      request.send(out, errors.forProgram(e, request));
    }
  }

  /** Comes before the answer to a FLUSH or a RELEASE. */
  void beforeClose(Request in, boolean isLast) {
    long handle = in.int64(Handle.HANDLE);
    if (parties.hasAny(handle) && isLast) {
      parties.onRelease(handle, files.toUseWords(in));
    } else if (parties.hasAny(handle)) {
      parties.onFlush(handle, files.toUseWords(in));
    }
  }

  /**
   * A change returns the old word, so it must not serve a user who may only write the file. A
   * party's wait can lead to a change.
   */
  private void checkMode(Request in, WordRequest request, WordFile file, WordCall call) {
    int mode = file.flags() & LibC.O_ACCMODE;
    boolean allowed =
        (call.change() == null && !request.isParty())
            ? mode == LibC.O_RDONLY || mode == LibC.O_RDWR
            : mode == LibC.O_RDWR || (mode == LibC.O_WRONLY && mayRead(in, file));
    if (!allowed) {
      throw new FsException(Errno.EBADF, "the file is not open for this operation");
    }
  }

  private boolean mayRead(Request in, WordFile file) {
    return fileSystem.permits(
        fileSystem.attributes(file.inode()), in.caller(), InodePermissions.READ);
  }

  private static void readSealed(WordRequest request, WordCall call, WordFile file, Reply out) {
    ReadSink.Collector word = new ReadSink.Collector(out.bounceBuffers());
    file.file().read(call.offset(), Long.BYTES, out.bounceBuffers(), word);
    if (word.count() < Long.BYTES) {
      throw new FsException(Errno.ENXIO, "the file ends before " + call.end());
    }
    long value = RawMemory.getLong(out.bounceBuffers().address());
    request.onResult(call, call.resultOf(value));
    if (!call.until().isMetBy(value)) {
      throw endless();
    }
    request.send(out, null);
  }

  private static FsException endless() {
    return new FsException(Errno.EPERM, "the file is sealed, so the wait could never end");
  }

  private void serve(Request in, WordRequest request, WordCall call, WordFile file, Reply out) {
    WordCall.Result result;
    try {
      result = begin(in, request, call, file);
    } finally { // an arrival counts even if its call fails
      BarrierParties.Arrival arrival = request.arrival(in.thread());
      if (arrival != null) {
        parties.add(in.int64(Handle.HANDLE), arrival);
      }
    }
    WordCondition until = result == null ? call.until() : call.conditionAfter(result.old());
    if (result == null || !until.isMetBy(result.current())) {
      if (request.hasChanged()) {
        file.showWord(call);
      }
      WordCall load = WordCall.load(call.offset()).waitingFor(until);
      boolean isLate = result != null && request.nanosLeft() == 0;
      boolean isFinal = call.change() == null && file.file().words().areFinal();
      if (!isLate && !isFinal && waiting.tryAdd(request, load, file, result, out)) {
        return;
      }
      if (result == null || isFinal) { // the last write may have come just before the seal
        result = file.file().words().use(call.withoutWait());
        request.onResult(call, result);
      }
      if (!until.isMetBy(result.current())) {
        if (isFinal) {
          throw endless();
        }
        request.send(out, request.nanosLeft() == 0 ? Errno.ETIMEDOUT : Errno.EAGAIN);
        return;
      }
    }
    file.after(call, request.isRelaxed());
    request.send(out, null);
  }

  /** Null if a wait has not got a value at once. */
  private static WordCall.@Nullable Result begin(
      Request in, WordRequest request, WordCall call, WordFile file) {
    FileWords words = file.file().words();
    RequestProgress progress = RequestProgress.of(RequestProgress.Change.WORD);
    OptionalLong made = progress.changedWord();
    if (made.isPresent()) { // by an earlier process, so no failure may hide it
      request.onResult(call, call.resultOf(made.getAsLong()));
      file.onChanged();
      return call.resultOf(made.getAsLong());
    }
    if (progress.earlierWordChange() == null) { // or that process has done it
      file.before(call, request.isRelaxed());
    }
    WordCall sent = call.waits() && request.nanosLeft() < BRIEF_NANOS ? call.withoutWait() : call;
    WordCall.Result result;
    if (call.change() != null) {
      result = change(in, request, sent, file);
    } else {
      result = call.waits() ? words.tryLoad(sent) : words.use(sent);
    }
    if (result != null) {
      request.onResult(call, result);
    }
    return result;
  }

  private static WordCall.Result change(
      Request in, WordRequest request, WordCall call, WordFile file) {
    FileWords words = file.file().words();
    if (words.mayHavePrivileges()) {
      FileHandlers.killForCaller(in, file.file());
    }
    try {
      return words.use(call);
    } catch (FsException e) { // a lock may have been lost after the change
      RequestProgress.of(RequestProgress.Change.WORD)
          .changedWord()
          .ifPresent(old -> request.onResult(call, call.resultOf(old)));
      throw e;
    } finally {
      file.onChanged();
    }
  }
}
