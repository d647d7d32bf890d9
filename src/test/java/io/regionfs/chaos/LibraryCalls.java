package io.regionfs.chaos;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.regionfs.Region;
import io.regionfs.RegionBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.WritableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The calls of one program that uses {@code java.nio.file} and {@link Region}. Its bytes and its
 * ledger are those of worker.py, so both work in the same files. Confined to one thread.
 */
final class LibraryCalls implements AutoCloseable {
  private static final int PAGE = 4096;
  private static final int BLOCKS = 32;

  // Of large records, as in worker.py.
  private static final int LEAST_SUMS = 257;
  private static final int MOST_SUMS = 16_000;
  private static final int SUMS_OF_PROGRAM = 128_000;

  private final Job job;
  private final Path path;
  private final int writer;
  private final int writers;
  private final WritableByteChannel ledger;
  private final ByteBuffer page = ByteBuffer.allocateDirect(PAGE).order(ByteOrder.LITTLE_ENDIAN);
  private final Map<Integer, Integer> versions = new HashMap<>();
  private long appended;
  private int sumsLeft = SUMS_OF_PROGRAM;

  /** Whether the call in progress may have changed the file. */
  private boolean changing;

  private @Nullable FileChannel channel;
  private @Nullable Region region;

  /** Returns the outcome for the ledger. */
  private interface Action {
    String run() throws IOException;
  }

  /**
   * @param writer its number among the {@code writers} of all hosts, from 1
   */
  LibraryCalls(Job job, Path path, int writer, int writers, WritableByteChannel ledger) {
    this.job = job;
    this.path = path;
    this.writer = writer;
    this.writers = writers;
    this.ledger = ledger;
  }

  /**
   * @throws IOException if the ledger cannot be written
   */
  void next(Random random) throws IOException {
    switch (job.work()) {
      case APPEND -> append(random);
      case BLOCKS -> block(random);
      case COUNTER -> call("add", this::addUnderLock);
      case ATOMIC -> call("add", this::addAtomically);
      default -> throw new IllegalArgumentException("the library does not do " + job);
    }
  }

  private void call(String request, Action action) throws IOException {
    say("begin", request);
    changing = false;
    try {
      say("end", action.run());
    } catch (IOException e) {
      say("end", (changing ? "unknown " : "refused ") + e.toString().replace('\n', ' '));
      close();
    }
  }

  private void say(String word, String text) throws IOException {
    ledger.write(StandardCharsets.UTF_8.encode(word + " " + System.nanoTime() + " " + text + "\n"));
  }

  private void append(Random random) throws IOException {
    boolean large = sumsLeft >= MOST_SUMS && random.nextInt(100) == 0;
    int sums = large ? LEAST_SUMS + random.nextInt(MOST_SUMS - LEAST_SUMS) : 1;
    sumsLeft -= large ? sums : 0;
    call("append " + ++appended + " " + sums, () -> append(sums));
  }

  private String append(int sums) throws IOException {
    ByteBuffer record = StandardCharsets.UTF_8.encode(AppendCheck.record(writer, appended, sums));
    FileChannel file = channel(WRITE, APPEND);
    changing = true;
    int written = file.write(record);
    return record.hasRemaining() ? "unknown SHORT " + written : "done";
  }

  private void block(Random random) throws IOException {
    boolean asRegion = random.nextBoolean();
    int own = writer - 1 + writers * random.nextInt(1 + BLOCKS / writers);
    if (own < BLOCKS && random.nextBoolean()) {
      int version = versions.merge(own, 1, Integer::sum);
      call("write " + own + " " + version, () -> write(own, version, asRegion));
    } else {
      int block = random.nextInt(BLOCKS);
      call("read " + block, () -> read(block, asRegion));
    }
  }

  private static long offset(int block) {
    return (long) block * Work.BLOCK_SPACING;
  }

  private String write(int block, int version, boolean asRegion) throws IOException {
    page.clear();
    while (page.hasRemaining()) {
      page.putInt(version).putShort((short) block).putShort((short) writer);
    }
    page.flip();
    changing = true;
    if (!asRegion) {
      return channel(READ, WRITE).write(page, offset(block)) == PAGE ? "done" : "unknown SHORT";
    }
    try (RegionBuffer buffer = region().register(page)) {
      region().write(offset(block), buffer, 0, PAGE);
    }
    return "done";
  }

  private String read(int block, boolean asRegion) throws IOException {
    page.clear();
    if (asRegion) {
      try (RegionBuffer buffer = region().register(page)) {
        region().read(offset(block), buffer, 0, PAGE);
      }
    } else if (channel(READ, WRITE).read(page, offset(block)) != PAGE) {
      return "done torn: " + page.position() + " bytes";
    }
    TreeSet<Integer> found = new TreeSet<>();
    for (int at = 0; at < PAGE; at += Long.BYTES) {
      found.add(page.getInt(at));
      short writtenTo = page.getShort(at + Integer.BYTES);
      if (page.getInt(at) != 0 && writtenTo != block) {
        return "done torn: block " + writtenTo;
      }
    }
    String text = found.stream().map(String::valueOf).collect(Collectors.joining(","));
    return found.size() == 1 ? "done " + text : "done torn: " + text;
  }

  @SuppressWarnings("try") // the lock is only held
  private String addUnderLock() throws IOException {
    FileChannel file = channel(READ, WRITE);
    try (FileLock lock = file.lock()) {
      file.read(page.clear().putLong(0, 0).limit(Long.BYTES), 0);
      long value = page.getLong(0) + 1;
      changing = true;
      file.write(page.clear().putLong(value).flip(), 0);
      return "done " + value;
    }
  }

  private String addAtomically() throws IOException {
    Region words = region();
    changing = true;
    return "done " + (words.getAndAdd(0, 1) + 1);
  }

  private FileChannel channel(OpenOption... options) throws IOException {
    if (channel == null) {
      channel = FileChannel.open(path, options);
    }
    return channel;
  }

  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  private Region region() throws IOException {
    if (region == null) {
      region = Region.open(path, READ, WRITE);
    }
    return region;
  }

  /** The next call opens the file again. */
  @Override
  @SuppressWarnings("try") // they are only closed
  public void close() {
    try (FileChannel file = channel;
        Region memory = region) {
      channel = null;
      region = null;
    } catch (IOException e) {
      System.err.println("closing " + job + ": " + e); // its home may be away
    }
  }
}
