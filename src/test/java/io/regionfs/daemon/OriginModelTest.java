package io.regionfs.daemon;

import static io.regionfs.daemon.SealedCluster.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads a cache at random while its origin changes, memory fills up and hosts are lost. A read
 * gives one whole version, never an older one than the last refresh or read has shown. {@code
 * -Dregionfs.seed=N} runs another seed.
 */
class OriginModelTest {
  private static final long SEED = Long.getLong("regionfs.seed", 35);
  private static final int STEPS = 150;
  private static final int FILES = 8;
  private static final int HOST_BYTES = 8 * MIB;
  private static final int[] SIZES = {1, 5000, 300_000, 2 * MIB + 1, 5 * MIB};

  private final Random random = new Random(SEED);

  /** Of each file, the versions that an open may find, the oldest first. */
  private final Map<String, List<byte[]>> versions = new TreeMap<>();

  private final List<Held> held = new ArrayList<>();

  private record Held(Host host, OpenFile file, List<byte[]> versions) {}

  @Test
  void aReadGivesOneVersion(@TempDir Path here) throws Exception {
    Path origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    for (int i = 0; i < FILES; i++) {
      change(origin, "f" + i);
    }
    try (SealedCluster hosts = new SealedCluster()) {
      hosts.addHosts(here, 3, HOST_BYTES);
      TestCache cache = new TestCache(hosts.host(0), origin);
      cache.refresh(hosts.host(0));
      for (int step = 1; step <= STEPS; step++) {
        try {
          step(hosts, cache, step);
        } catch (AssertionError | FsException e) {
          throw new AssertionError("step " + step + " of seed " + SEED, e);
        }
      }
      held.forEach(one -> one.file.close());
    }
  }

  private void step(SealedCluster hosts, TestCache cache, int step) throws Exception {
    Host host = hosts.host(random.nextInt(3));
    String name = "f" + random.nextInt(FILES);
    List<byte[]> possible = Objects.requireNonNull(versions.get(name));
    if (step % (STEPS / 2) == STEPS / 4) {
      lose(hosts, cache, host);
      return;
    }
    switch (random.nextInt(12)) {
      case 0, 1 -> change(cache.origin, name);
      case 2 -> {
        assertThat(cache.refresh(host).failed()).isZero();
        versions.values().forEach(all -> all.subList(0, all.size() - 1).clear());
      }
      case 3 -> {
        ModelFile ballast = hosts.create(host, InodeId.ROOT, HOST_BYTES / 2);
        ballast.close(host);
        read(cache, host, name);
        host.files().unlink(InodeId.ROOT, Objects.requireNonNull(ballast.place).name());
      }
      case 4, 5 -> held.add(new Held(host, cache.open(host, name), List.copyOf(possible)));
      case 6 -> readHeld();
      default -> read(cache, host, name);
    }
  }

  private void change(Path origin, String name) throws IOException {
    int size = SIZES[random.nextInt(SIZES.length)];
    byte[] bytes = TestCache.write(origin.resolve(name), size, random.nextLong());
    versions.computeIfAbsent(name, key -> new ArrayList<>()).add(bytes);
  }

  private void read(TestCache cache, Host host, String name) {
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

  private void readHeld() {
    if (held.isEmpty()) {
      return;
    }
    Held one = held.remove(random.nextInt(held.size()));
    try (OpenFile file = one.file) {
      assertThat(indexOf(one.versions, TestCache.read(one.host, file))).isNotNegative();
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.ESTALE);
      assertThat(versions.values().stream().map(all -> all.get(all.size() - 1)))
          .as("the file has changed")
          .noneMatch(last -> last == one.versions.get(0));
    }
  }

  /** The host is lost while another one reads all files. */
  private void lose(SealedCluster hosts, TestCache cache, Host lost) throws Exception {
    Host reader = hosts.host(lost == hosts.host(0) ? 1 : 0);
    held.removeIf(one -> one.host == lost);
    CompletableFuture<Void> reads =
        CompletableFuture.runAsync(
            () -> versions.keySet().forEach(name -> read(cache, reader, name)));
    lost.kill();
    lost.loseMemory();
    hosts.cluster.endLease(lost);
    reads.join();
    lost.start();
  }
}
