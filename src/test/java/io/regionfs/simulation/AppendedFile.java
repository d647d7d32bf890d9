package io.regionfs.simulation;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/**
 * A log. Each record is in it once, whole and in its order from the moment that its append returns.
 * A record is its number, repeated.
 */
final class AppendedFile extends SharedFile {
  private static final int FULL_BYTES = 600 << 10;

  private static final class Append {
    final int length;
    final long begin;
    long end = Long.MAX_VALUE;
    long refusedAt = Long.MAX_VALUE;

    /** Where a read has found it after it had returned. */
    long offset = -1;

    Append(int length, long begin) {
      this.length = length;
      this.begin = begin;
    }
  }

  private final Map<Long, Append> appends = new TreeMap<>();
  private long begunBytes;
  private long acknowledgedBytes;

  AppendedFile(InodeId directory, Name name, Scheduler scheduler, Faults faults) {
    super(directory, name, scheduler, faults);
  }

  @Override
  void use(Program program, OpenFile file, boolean mayWrite, int choice) {
    if (mayWrite && !isFull() && choice < 9) {
      append(program, file);
    } else if (scheduler.oneIn(2)) {
      readAll(program, file);
    } else {
      poll(program);
    }
  }

  @Override
  void writeOnce(Program program, OpenFile file) {
    append(program, file);
  }

  private void append(Program program, OpenFile file) {
    long number = nextNumber();
    Append append = new Append(someLength(), scheduler.moment());
    appends.put(number, append);
    begunBytes += append.length;
    tell(program, "append " + number + ", " + append.length + " bytes ...");
    try {
      program.write(file, 0, append.length, number, true);
    } catch (FsException e) {
      append.refusedAt = isRefusal(e) ? scheduler.moment() : append.refusedAt;
      throw e;
    }
    append.end = scheduler.moment();
    acknowledgedBytes += append.length;
    tell(program, "append " + number + ": done");
  }

  @Override
  void poll(Program program) {
    InodeId own = Objects.requireNonNull(inode);
    long least = acknowledgedBytes;
    tell(program, "stat ...");
    long size = program.node.calls().attributes(own).size();
    tell(program, "stat: " + size);
    boolean outdated = isLost() || program.node.calls().isSizeOutdated(own);
    if (size > Math.max(begunBytes, outdated ? 1 : 0) || (size < least && !outdated)) {
      fail("its size is " + size + ", not from " + least + " to " + begunBytes);
    }
  }

  @Override
  void readAll(Program program, OpenFile file) {
    tell(program, "read ...");
    long begin = scheduler.moment();
    long[] words = program.read(file, 0, Program.MOST_BYTES);
    tell(program, "read: " + words.length * Long.BYTES + " bytes");
    Set<Long> found = new HashSet<>();
    long latestBegin = 0;
    for (int at = 0; at < words.length; ) {
      long number = words[at];
      long offset = (long) at * Long.BYTES;
      Append append = appends.get(number);
      String wrong =
          append == null ? "is no record" : whatIsWrong(append, words, at, begin, latestBegin);
      if (append == null || !wrong.isEmpty() || !found.add(number)) {
        fail(number + " at " + offset + " " + (wrong.isEmpty() ? "is there twice" : wrong));
        return;
      }
      append.offset = append.end < begin ? offset : append.offset;
      latestBegin = Math.max(latestBegin, append.begin);
      at += append.length / Long.BYTES;
    }
    appends.forEach((number, append) -> {
      if (append.end < begin && !found.contains(number)) {
        fail("record " + number + " is missing");
      }
    });
  }

  /**
   * @param latestBegin of the records before it
   */
  private static String whatIsWrong(
      Append append, long[] words, int at, long readBegin, long latestBegin) {
    for (int i = at; i < at + append.length / Long.BYTES; i++) {
      if (i == words.length || words[i] != words[at]) {
        return "is torn after " + (i - at) * Long.BYTES + " bytes";
      }
    }
    if (append.refusedAt < readBegin) {
      return "was refused";
    }
    if (append.end < latestBegin) {
      return "follows a later record";
    }
    boolean moved =
        append.end < readBegin && append.offset >= 0 && append.offset != (long) at * Long.BYTES;
    return moved ? "was at " + append.offset : "";
  }

  @Override
  boolean isFull() {
    return begunBytes > FULL_BYTES;
  }

  @Override
  boolean isCertain() {
    return begunBytes == acknowledgedBytes;
  }
}
