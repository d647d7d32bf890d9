package io.regionfs.fs.fuse.cache.pages;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Three hosts keep files open and mapped, and read them. Most files are left alone for long enough
 * to be cached. Now and then a host overwrites, extends, truncates, replaces or removes one while
 * others read it, and all files move. After each change, every descriptor, mapping and new open has
 * to show exactly the bytes of the model.
 *
 * <p>-Dregionfs.readers.changes=N how many, -Dregionfs.seed=N which.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CachedReadersIT extends CommonCluster {
  private static final int HOSTS = 3;
  private static final int NAMES = 24;
  private static final int MOST_HELD = 4;
  private static final int RACING = 2;
  private static final int CHANGES =
      Integer.getInteger("regionfs.readers.changes", Rounds.of(120, 2_000));
  private static final long RACING_PAUSE_NANOS = 50_000;
  private static final int PROT_READ = 1;
  private static final int MAP_SHARED = 1;

  private final long seed = Seeds.choose();
  private final Random random = new Random(seed);
  private final List<ModelFile> files = new ArrayList<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  /** A file, with or without its name. */
  private static final class ModelFile {
    final String name;
    final List<Held> held = new ArrayList<>();
    final List<String> story = new ArrayList<>();
    byte[] bytes;
    boolean named = true;

    ModelFile(String name, byte[] bytes) {
      this.name = name;
      this.bytes = bytes;
    }
  }

  /**
   * @param mapping its address, or 0
   */
  private record Held(int host, FileChannel channel, boolean writable, long mapping, int mapped) {
    void close() throws IOException {
      if (mapping != 0) {
        LibC.INSTANCE.munmap(mapping, mapped);
      }
      channel.close();
    }
  }

  private interface Change {
    void run() throws IOException;
  }

  @Test
  void noDescriptorOrMappingShowsOldBytes() throws Exception {
    Files.createDirectory(path(1, ""));
    try {
      for (int i = 0; i < NAMES; i++) {
        files.add(make("f" + i));
      }
      for (int step = 0; step < CHANGES; step++) {
        // In turn, so a file has time to be leased again. Sometimes the same one at once.
        ModelFile file = files.get(random.nextInt(8) == 0 ? files.size() - 1 : 0);
        files.remove(file);
        files.add(file);
        hold(file);
        compare(file);
        change(file);
        compare(file);
        compare(files.get(random.nextInt(files.size())));
        if (!file.named && (file.held.isEmpty() || random.nextBoolean())) {
          release(file);
          files.remove(file);
        }
        if (step == CHANGES / 2) {
          moveAll();
        }
      }
    } finally {
      threads.shutdownNow();
      for (ModelFile file : files) {
        release(file);
      }
    }
  }

  private Path path(int host, String name) {
    return cluster.mnt(host).resolve("readers").resolve(name);
  }

  private int anyHost() {
    return 1 + random.nextInt(HOSTS);
  }

  /** Within a page, a few pages, or more than the kernel reads at once. */
  private byte[] anyBytes() {
    byte[] bytes = new byte[1 + random.nextInt(random.nextInt(10) == 0 ? 300_000 : 10_000)];
    random.nextBytes(bytes);
    return bytes;
  }

  private ModelFile make(String name) throws IOException {
    ModelFile file = new ModelFile(name, anyBytes());
    int host = anyHost();
    Path made = Files.write(path(host, "new"), file.bytes);
    Files.move(made, path(host, name), StandardCopyOption.ATOMIC_MOVE);
    file.story.add("made by " + host);
    return file;
  }

  /** Opens the file once more, and may close an older descriptor. */
  private void hold(ModelFile file) throws IOException {
    if (!file.named) {
      return;
    }
    if (!file.held.isEmpty() && random.nextInt(MOST_HELD) < file.held.size() - 1) {
      Held old = file.held.remove(random.nextInt(file.held.size()));
      old.close();
      file.story.add("closed on " + old.host);
    }
    int host = anyHost();
    Path path = path(host, file.name);
    boolean writable = random.nextInt(5) == 0;
    FileChannel channel = writable ? FileChannel.open(path, READ, WRITE) : FileChannel.open(path);
    int mapped = random.nextInt(3) == 0 ? file.bytes.length : 0;
    file.held.add(new Held(host, channel, writable, mapped == 0 ? 0 : map(path, mapped), mapped));
    file.story.add((writable ? "O_RDWR" : "O_RDONLY") + (mapped > 0 ? "+mmap on " : " on ") + host);
  }

  private static long map(Path path, int bytes) {
    int fd = LibC.INSTANCE.open(path.toString(), LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    long address = LibC.INSTANCE.mmap(0, bytes, PROT_READ, MAP_SHARED, fd, 0);
    LibC.INSTANCE.close(fd);
    assertThat(address).as("address of the mapping").isNotEqualTo(-1);
    return address;
  }

  private static void release(ModelFile file) throws IOException {
    for (Held held : file.held) {
      held.close();
    }
    file.held.clear();
  }

  private void change(ModelFile file) throws Exception {
    Held writer = file.held.stream().filter(Held::writable).findAny().orElse(null);
    int choice = random.nextInt(10);
    int host = anyHost();
    if (file.named && choice < 2) {
      file.story.add(choice == 0 ? "removed by " + host : "replaced");
      if (choice == 0) {
        whileRead(file, () -> Files.delete(path(host, file.name)));
        for (int each = 1; each <= HOSTS; each++) {
          assertThat(path(each, file.name)).as(story(file)).doesNotExist();
        }
      }
      file.named = false;
      whileRead(file, () -> files.add(make(file.name)));
    } else if (writer != null && (!file.named || random.nextBoolean())) {
      file.story.add("through a descriptor on " + writer.host);
      whileRead(file, () -> write(file, writer.channel));
    } else if (file.named && choice == 2) {
      file.story.add("rewritten with O_TRUNC by " + host);
      file.bytes = anyBytes();
      whileRead(file, () -> Files.write(path(host, file.name), file.bytes));
    } else if (file.named) {
      file.story.add("opened for writing by " + host);
      try (FileChannel channel = FileChannel.open(path(host, file.name), WRITE)) {
        for (int writes = 1 + random.nextInt(3); writes > 0; writes--) {
          whileRead(file, () -> write(file, channel));
          compare(file);
        }
      }
    }
  }

  private void write(ModelFile file, FileChannel channel) throws IOException {
    int choice = random.nextInt(4);
    int at = choice == 0 ? file.bytes.length : random.nextInt(file.bytes.length + 1);
    if (choice == 1) {
      file.story.add("truncated to " + at);
      channel.truncate(at);
      file.bytes = Arrays.copyOf(file.bytes, at);
      return;
    }
    byte[] bytes = anyBytes();
    int length = choice == 2 ? Math.min(bytes.length, file.bytes.length - at) : bytes.length;
    file.story.add(length + " bytes written at " + at);
    assertThat(channel.write(ByteBuffer.wrap(bytes, 0, length), at)).isEqualTo(length);
    file.bytes = Arrays.copyOf(file.bytes, Math.max(file.bytes.length, at + length));
    System.arraycopy(bytes, 0, file.bytes, at, length);
  }

  /** Reads that overlap the change may see anything, but must not leave it in a cache. */
  private void whileRead(ModelFile file, Change change) throws Exception {
    AtomicBoolean over = new AtomicBoolean();
    List<Future<?>> readers = new ArrayList<>();
    try {
      for (int i = random.nextInt(RACING + 1); i > 0 && !file.held.isEmpty(); i--) {
        FileChannel channel = file.held.get(random.nextInt(file.held.size())).channel;
        CountDownLatch reading = new CountDownLatch(1);
        readers.add(
            threads.submit(() -> {
              reading.countDown();
              while (!over.get()) {
                channel.read(ByteBuffer.allocate(20_000), 0);
                LockSupport.parkNanos(RACING_PAUSE_NANOS);
              }
              return null;
            }));
        reading.await();
      }
      change.run();
    } finally {
      over.set(true);
    }
    for (Future<?> reader : readers) {
      reader.get();
    }
  }

  /** Files that their home uses through the kernel stay. */
  private void moveAll() throws Exception {
    long before = filesAtSecondHost();
    Shell.Result moved = cluster.regionfs("move", "--to", "host-2", path(1, ""));
    assertThat(filesAtSecondHost()).as("%s", moved).isGreaterThan(before);
    for (ModelFile file : files) {
      file.story.add("moved to 2");
      compare(file);
    }
  }

  private long filesAtSecondHost() throws IOException {
    long count = 0;
    for (ModelFile file : files) {
      byte[] home = (byte[]) Files.getAttribute(path(1, file.name), "user:regionfs.home");
      count += new String(home, StandardCharsets.UTF_8).equals("host-2") ? 1 : 0;
    }
    return count;
  }

  /** Old descriptors come first: an open or fstat could bring them up to date. */
  private void compare(ModelFile file) throws IOException {
    for (Held held : file.held) {
      same(file, "a descriptor on " + held.host, read(held.channel, file), file.bytes);
      assertThat(held.channel.size()).as(story(file)).isEqualTo(file.bytes.length);
    }
    for (Held held : file.held) {
      if (held.mapping != 0) {
        refresh(file, held);
        byte[] loaded = new byte[Math.min(held.mapped, file.bytes.length)];
        RawMemory.get(held.mapping, loaded, 0, loaded.length);
        same(file, "a mapping on " + held.host, loaded, Arrays.copyOf(file.bytes, loaded.length));
      }
    }
    if (file.named) {
      int host = anyHost();
      try (FileChannel channel = FileChannel.open(path(host, file.name))) {
        same(file, "a new open on " + host, read(channel, file), file.bytes);
      }
      assertThat(Files.size(path(anyHost(), file.name)))
          .as(story(file))
          .isEqualTo(file.bytes.length);
    }
  }

  /** A mapping shows changes of other hosts after an open or a lock. */
  private void refresh(ModelFile file, Held held) throws IOException {
    if (file.named && random.nextBoolean()) {
      FileChannel.open(path(held.host, file.name)).close();
    } else {
      held.channel.lock(0, 1, true).release();
    }
  }

  /** One read that asks for more than there is. */
  private static byte[] read(FileChannel channel, ModelFile file) throws IOException {
    byte[] bytes = new byte[file.bytes.length + 100];
    return Arrays.copyOf(bytes, Math.max(0, channel.read(ByteBuffer.wrap(bytes), 0)));
  }

  private void same(ModelFile file, String how, byte[] found, byte[] expected) {
    assertThat(Arrays.mismatch(found, expected))
        .as(
            "first wrong of %d bytes through %s, of %d; %s",
            found.length, how, expected.length, story(file))
        .isEqualTo(-1);
  }

  private String story(ModelFile file) {
    return "-Dregionfs.seed=" + seed + ", " + file.name + ": " + String.join("; ", file.story);
  }
}
