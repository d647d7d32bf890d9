package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.simulation.SimulatedDisk;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Reads a cache at random while its origin changes, memory fills up, disks fail and hosts are lost.
 * A read gives one whole version, never an older one than the last refresh or read has shown. A new
 * version may be a {@linkplain TestCache#writeTwin twin}, whose directory is renamed into place.
 * {@code -Dregionfs.seed=N} runs another seed.
 */
@Tag("slow")
class OriginModelTest {
  private static final int STEPS = 150;
  private static final int FILES = 8;
  private static final int HOST_BYTES = 8 * MIB;
  private static final int[] SIZES = {1, 5000, 300_000, 2 * MIB + 1, 5 * MIB};

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final ModelFiles made = new ModelFiles();
  private final Random random = new Random(SEED);

  /** Of each file, the versions that an open may find, the oldest first. */
  private final Map<String, List<byte[]>> versions = new TreeMap<>();

  /** The bytes of the twins of the latest versions. */
  private final Map<String, byte[]> twins = new TreeMap<>();

  private final List<Held> held = new ArrayList<>();
  private boolean disks;

  private record Held(NodeHost host, OpenFile file, List<byte[]> versions) {}

  OriginModelTest() throws IOException {
    cluster.checkInvariants();
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  @ParameterizedTest(name = "with disks: {0}")
  @ValueSource(booleans = {false, true})
  void aReadGivesOneVersion(boolean withDisks, @TempDir Path here) throws Exception {
    disks = withDisks;
    if (disks) {
      cluster.useDisks(here.resolve("disks"), HOST_BYTES);
    }
    Path origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    for (int i = 0; i < FILES; i++) {
      change(origin, i + "/f");
    }
    cluster.addAll(3, HOST_BYTES);
    TestCache cache = new TestCache(cluster, cluster.nodes.get(0), origin);
    cache.refresh(cluster.nodes.get(0));
    cluster.tell("-Dregionfs.seed=" + SEED);
    cluster.runWithStory(() -> IntStream.rangeClosed(1, STEPS).forEach(step -> step(cache, step)));
    held.forEach(one -> one.file.close());
  }

  private void step(TestCache cache, int step) {
    NodeHost host = cluster.nodes.get(random.nextInt(3));
    String name = random.nextInt(FILES) + "/f";
    List<byte[]> possible = Objects.requireNonNull(versions.get(name));
    if (step % (STEPS / 2) == STEPS / 4) {
      lose(cache, host);
      return;
    }
    int choice = random.nextInt(disks ? 16 : 12);
    cluster.tell(host + ", " + name + ": " + choice);
    switch (choice) {
      case 0, 1 -> change(cache.origin, name);
      case 2 -> {
        assertThat(cache.refresh(host).failed()).isZero();
        versions.values().forEach(all -> all.subList(0, all.size() - 1).clear());
      }
      case 3 -> {
        ModelFile ballast = made.create(host, InodeId.ROOT, HOST_BYTES / 2);
        ballast.close(host);
        read(cache, host, name);
        host.files().unlink(InodeId.ROOT, Objects.requireNonNull(ballast.place).name());
      }
      case 4, 5 -> held.add(new Held(host, cache.open(host, name), List.copyOf(possible)));
      case 6 -> readHeld();
      case 12 -> hurt(host.disk());
      case 13, 14 -> List.copyOf(host.cached().all()).forEach(host.cached()::evict);
      case 15 -> {
        var _ = cluster.operator().prefetch(host, List.of(cache.inode(host, name)), 0);
        read(cache, host, name);
      }
      default -> read(cache, host, name);
    }
  }

  private void hurt(SimulatedDisk disk) {
    int choice = random.nextInt(6);
    disk.hangs = choice == 0;
    disk.fails = choice == 1;
    if (choice == 2) {
      disk.clean();
    } else if (choice == 3) {
      disk.damage(random);
    }
  }

  private void change(Path origin, String name) {
    byte[] twin = twins.remove(name);
    if (twin != null) {
      TestCache.swapInTwin(origin.resolve(name));
      Objects.requireNonNull(versions.get(name)).add(twin);
      return;
    }
    int size = SIZES[random.nextInt(SIZES.length)];
    byte[] bytes = TestCache.write(origin.resolve(name), size, random.nextLong());
    if (random.nextBoolean()) {
      punchHoles(origin.resolve(name), bytes);
    }
    if (random.nextInt(4) > 0) {
      twins.put(name, TestCache.writeTwin(origin.resolve(name)));
    }
    versions.computeIfAbsent(name, key -> new ArrayList<>()).add(bytes);
  }

  /** Writes the file again without some ranges, but with its first bytes and its time. */
  private void punchHoles(Path path, byte[] bytes) {
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      FileTime modified = Files.getLastModifiedTime(path);
      file.setLength(0);
      file.setLength(bytes.length);
      for (int at = 0; at < bytes.length; ) {
        int hole = Math.min(bytes.length, at + 8 + random.nextInt(1 << random.nextInt(22)));
        file.seek(at);
        file.write(bytes, at, hole - at);
        at = Math.min(bytes.length, hole + random.nextInt(1 << random.nextInt(24)));
        Arrays.fill(bytes, hole, at, (byte) 0);
      }
      Files.setLastModifiedTime(path, modified);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void read(TestCache cache, NodeHost host, String name) {
    List<byte[]> possible = Objects.requireNonNull(versions.get(name));
    byte[] found;
    try {
      found = cache.read(host, name);
    } catch (FsException e) {
      // The first piece of an old version was in memory, and a later one was not.
      assertThat(e.errno()).isEqualTo(Errno.ESTALE);
      assertThat(possible).hasSizeGreaterThan(1);
      return;
    }
    possible.subList(0, indexOf(possible, found)).clear();
  }

  private static int indexOf(List<byte[]> possible, byte[] found) {
    return IntStream.range(0, possible.size())
        .filter(i -> Arrays.equals(possible.get(i), found))
        .findFirst()
        .orElseThrow(() -> new AssertionError(found.length + " bytes of no possible version"));
  }

  @SuppressWarnings("ReferenceEquality") // two versions may have the same bytes
  private void readHeld() {
    if (held.isEmpty()) {
      return;
    }
    Held one = held.remove(random.nextInt(held.size()));
    try (OpenFile file = one.file) {
      assertThat(indexOf(one.versions, TestCache.read(one.host, file))).isNotNegative();
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.ESTALE);
      assertThat(versions.values().stream().map(all -> all.getLast()))
          .as("the file has changed")
          .noneMatch(last -> last == one.versions.get(0));
    }
  }

  /** The host is lost while another one reads all files. */
  private void lose(TestCache cache, NodeHost lost) {
    NodeHost reader = cluster.nodes.get(lost == cluster.nodes.get(0) ? 1 : 0);
    held.removeIf(one -> one.host == lost);
    cluster.tell(lost + " loses power");
    var reads =
        cluster.runInBackground(() -> versions.keySet().forEach(name -> read(cache, reader, name)));
    cluster.pass(Duration.ofMillis(random.nextInt(50)));
    lost.kill();
    lost.loseMemory();
    cluster.awaitLeaseEnd(lost);
    cluster.join(reads);
    cluster.startAgain(lost);
  }
}
