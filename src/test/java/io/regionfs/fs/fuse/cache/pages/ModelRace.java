package io.regionfs.fs.fuse.cache.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/**
 * Programs race on a {@link ModelHost}, and another host with them. The file consists of records,
 * of which the first byte counts, and the second is for the other host. Each read, and the file at
 * the end, is checked.
 */
final class ModelRace {
  static final int RECORD = PageRequest.PAGE / 4;
  private static final int ROUNDS = 5;

  enum Call {
    READ,
    STAT,
    LOOKUP,
    STORE,
    STORE_HEADER,
    STORE_ALL,
    OVERWRITE,
    SYNC,
    RECLAIM,
    APPEND,
    WRITE,
    WRITE_PAGES,
    LENGTHEN,
    ALLOCATE,
    TOUCH,
    SHORTEN,
    REWRITE,
    LOAD,
    REFRESH,
    OTHER_OVERWRITES,
    OTHER_APPENDS,
    OTHER_SHORTENS,
    OTHER_RECALLS
  }

  private final ModelHost host;
  private final long longestNanos;
  private final Interleaving threads;
  private final ModelKernel kernel;
  private final Map<Long, Integer> expected = new HashMap<>();
  private final Set<Long> stored = new HashSet<>();
  private int lastValue;
  private int running;

  /** The end of the record that a cached write is about to make. Others go on behind it. */
  private long reserved;

  ModelRace(ModelHost host, long longestNanos) {
    this.longestNanos = longestNanos;
    this.host = host;
    this.threads = host.threads;
    this.kernel = host.kernel;
  }

  /** Each program makes random calls of its list. */
  void run(List<List<Call>> programs) {
    running = programs.size();
    for (List<Call> calls : programs) {
      threads.start("program", () -> repeat(calls));
    }
    threads.start(
        "checker",
        () -> {
          threads.sleepUntil(() -> running == 0);
          kernel.sync();
          for (long at = 0; at < host.file().length; at += RECORD) {
            assertThat((int) host.file()[(int) at])
                .as("stored byte %d", at)
                .isEqualTo(expected.getOrDefault(at, 0));
          }
          if (programs.stream().anyMatch(calls -> calls.contains(Call.REFRESH))) {
            checkThatOnlyAChangedPageIsDropped();
          }
        });
    threads.run();
  }

  private void repeat(List<Call> calls) {
    for (int round = 0; round < ROUNDS; round++) {
      threads.sleep(threads.random.nextInt(2_000_000));
      Call call = calls.get(threads.random.nextInt(calls.size()));
      long start = threads.now();
      threads.note(call.name());
      try {
        make(call, threads.self());
      } catch (ModelKernel.ReadFailure e) {
        // Decision 60 allows that only after the node's deadline.
        assertThat(threads.now() - start)
            .as(e.getMessage())
            .isGreaterThan(KernelFileUpdater.PATIENT_NANOS);
      }
      assertThat(threads.now() - start).as("time of %s", call).isLessThan(longestNanos);
    }
    running--;
  }

  private void make(Call call, int self) {
    switch (call) {
      case READ -> read();
      case STAT -> threads.note("stat shows " + kernel.stat(false));
      case LOOKUP -> threads.note("lookup leaves " + kernel.lookup());
      case STORE -> store(kernel.stat(false) - RECORD);
      case STORE_HEADER -> store(0);
      case STORE_ALL -> storeAll();
      case OVERWRITE -> host.whileChanging(this::overwriteDirectly);
      case SYNC -> kernel.sync();
      case RECLAIM -> host.dropAll();
      case APPEND -> host.whileChanging(() -> append(self));
      case WRITE -> host.whileChanging(() -> write(1));
      case WRITE_PAGES -> host.whileChanging(() -> write(2 + threads.random.nextInt(10)));
      case LENGTHEN ->
          host.whileChanging(() -> set(true, self, () -> host.resizeAtHome(end() + RECORD)));
      case ALLOCATE -> host.whileChanging(() -> allocate(self));
      case TOUCH -> host.whileChanging(() -> set(false, self, () -> {}));
      case SHORTEN -> host.whileChanging(() -> set(true, self, this::shorten));
      case REWRITE -> host.whileChanging(() -> rewrite(self));
      case LOAD -> kernel.touch(anyRecord());
      case REFRESH -> refresh();
      case OTHER_OVERWRITES -> overwrite(anyRecord(), threads.random.nextInt(2));
      case OTHER_APPENDS -> host.writeAtHome(end(), newRecord(end()));
      case OTHER_SHORTENS -> shorten();
      case OTHER_RECALLS -> host.afterRecall(this::replaceOrAppend);
    }
  }

  private long anyRecord() {
    return (long) RECORD * threads.random.nextInt(host.file().length / RECORD);
  }

  private void replaceOrAppend() {
    long at = threads.random.nextBoolean() ? anyRecord() : end();
    host.writeAtHome(at, newRecord(at));
  }

  private void overwrite(long record, int value) {
    host.writeAtHome(record + 1, new byte[] {(byte) value});
  }

  /** No page may be older than the refresh. Few values, so that bytes often change back. */
  private void refresh() {
    int first = host.versions.size() - 1;
    int length = (int) Math.min(kernel.size, host.file().length);
    host.refresh();
    List<byte[]> during = host.versions.subList(first, host.versions.size());
    kernel
        .mapped()
        .forEach((start, page) -> {
          for (int at = 1; at < page.length && start + at < length; at += RECORD) {
            int offset = (int) (start + at);
            assertThat(during.stream().map(file -> file[offset]))
                .as("mapped byte %d", offset)
                .contains(page[at]);
          }
        });
  }

  private void checkThatOnlyAChangedPageIsDropped() {
    long size = kernel.stat(false);
    threads.sleep(KernelFileUpdater.PATIENT_NANOS); // for drops that were sent aside
    host.dropAll();
    refresh();
    LongStream.iterate(0, at -> at < size, at -> at + RECORD).forEach(kernel::touch);
    Set<Long> kept = new HashSet<>(kernel.mapped().keySet());
    long record = anyRecord();
    overwrite(record, 2);
    refresh();
    kept.remove(record & -PageRequest.PAGE);
    assertThat(kernel.mapped().keySet()).as("kept pages").isEqualTo(kept);
  }

  private long end() {
    return Math.max(reserved, host.file().length);
  }

  private int nextValue() {
    lastValue = lastValue % Byte.MAX_VALUE + 1;
    return lastValue;
  }

  private byte[] newRecord(long at) {
    expected.put(at, nextValue());
    return Arrays.copyOf(new byte[] {(byte) lastValue}, RECORD);
  }

  private void shorten() {
    resize(Math.max(RECORD, end() - RECORD * (1L + threads.random.nextInt(3))));
  }

  private void resize(long size) {
    host.resizeAtHome(size);
    expected.keySet().removeIf(at -> at >= size);
  }

  private void store(long at) {
    int value = threads.random.nextBoolean() ? 0 : nextValue();
    if (kernel.storeMapped(at, () -> expected.getOrDefault(at, 0), value)) {
      threads.note("stored " + value + " at " + at);
      expected.put(at, value);
      stored.add(at);
    }
  }

  /** A pass over a mapping while memory is short: some pages are read again at once. */
  private void storeAll() {
    for (long at = 0; at < kernel.size; at += PageRequest.PAGE) {
      store(at);
      if (threads.random.nextInt(4) == 0) {
        kernel.invalidate(at, at + 1);
        kernel.touch(at);
      }
    }
  }

  private void overwriteDirectly() {
    long at = anyRecord();
    threads.preempt();
    host.writeAtHome(at, newRecord(at));
    threads.preempt();
  }

  private void read() {
    int first = host.versions.size() - 1;
    byte[] found = kernel.read();
    List<byte[]> during = host.versions.subList(first, host.versions.size());
    assertThat(during.stream().anyMatch(file -> file.length <= found.length))
        .as("read ends at %d", found.length)
        .isTrue();
    for (int next = 0; next < found.length; next += RECORD) {
      int at = next;
      assertThat(
              stored.contains((long) at)
                  || during.stream().anyMatch(file -> at < file.length && file[at] == found[at]))
          .as("read byte %d is %d", at, found[at])
          .isTrue();
    }
  }

  private void append(int self) {
    kernel.extend(
        false,
        (seen, answer) -> {
          host.state.onInodeLocked(self, true);
          host.writeAtHome(end(), newRecord(end()));
          host.drop(seen, KernelFile.ANY);
          host.keeper.answerWrite(seen + RECORD, self, () -> answer.accept(seen + RECORD));
        });
  }

  private void allocate(int self) {
    kernel.extend(
        true,
        (seen, answer) -> {
          host.state.onInodeLocked(self, true);
          long end = end() + RECORD;
          host.resizeAtHome(end);
          host.keeper.answerAllocation(end, self, () -> answer.accept(end));
        });
  }

  private void write(int records) {
    long start = end();
    byte[] all = new byte[records * RECORD];
    reserved = start + all.length;
    for (int at = 0; at < all.length; at += RECORD) {
      all[at] = newRecord(start + at)[0];
    }
    kernel.write(
        start,
        all,
        host.keeper::beforeCachedWrite,
        (write, answer) -> {
          byte[] part =
              Arrays.copyOfRange(all, (int) (write.offset() - start), (int) (write.end() - start));
          host.writeAtHome(write.offset(), part);
          threads.preempt();
          host.keeper.answerCachedWrite(
              write,
              () -> host.wroteThrough(write.offset(), part),
              () -> answer.accept(write.end()));
        });
    reserved = 0;
  }

  private void set(boolean truncates, int self, Runnable change) {
    kernel.setattr(
        truncates,
        answer -> {
          Supplier<Attributes> changed =
              () -> {
                threads.preempt();
                change.run();
                return host.askAttributes();
              };
          host.keeper.set(true, truncates, self, changed, set -> answer.accept(set.size()));
        });
  }

  private void rewrite(int self) {
    kernel.openEmpty(answer -> {
      resize(0);
      host.state.onRequestOf(self, false);
      host.state.onEmptying(true);
      answer.accept(0L);
    });
    host.state.onEmptying(false);
    kernel.extend(
        false,
        (seen, answer) -> {
          host.state.onInodeLocked(self, true);
          for (int records = threads.random.nextInt(10); records >= 0; records--) {
            host.writeAtHome(end(), newRecord(end()));
          }
          host.drop(0, end());
          host.keeper.answerWrite(end(), self, () -> answer.accept(end()));
        });
  }
}
