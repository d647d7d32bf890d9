package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.SealedCluster.MIB;
import static io.regionfs.daemon.SealedCluster.assertFails;
import static io.regionfs.daemon.SealedCluster.hasWhole;
import static io.regionfs.daemon.SealedCluster.set;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.QuotaMessages;
import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.ReplicaSet;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.TimedOut;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random reads, prefetches and evictions of sealed files of all layouts, while ordinary files need
 * the memory, files move, and hosts lose power in the middle of a fetch. Every read returns the
 * file's bytes. EIO is accepted only if the file's hosts have lost it and no replica was whole.
 *
 * <p>{@code -Dregionfs.seed=N} repeats a seed; {@code -Dregionfs.seeds=N} runs so many.
 */
@SuppressWarnings("NullAway.Init") // set at the start of each test
class SealedModelTest {
  private static final int HOSTS = 5;
  private static final int STEPS = Integer.getInteger("regionfs.steps", 60);
  private static final int MEMORY_BYTES = 20 * MIB;
  private static final int MOST_FILES = 4;

  private final List<String> steps = new ArrayList<>();
  private final List<ModelFile> files = new ArrayList<>();
  private final List<InodeId> directories = new ArrayList<>();
  private SealedCluster hosts;
  private Random random;

  static LongStream seeds() {
    Long chosen = Long.getLong("regionfs.seed");
    return chosen != null
        ? LongStream.of(chosen)
        : LongStream.rangeClosed(1, Long.getLong("regionfs.seeds", Rounds.of(1, 32)));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  @Timeout(300)
  void sealedFilesKeepTheirBytes(long seed, @TempDir Path directory) throws Exception {
    random = new Random(seed);
    try (SealedCluster cluster = new SealedCluster()) {
      hosts = cluster;
      hosts.addHosts(directory, HOSTS, MEMORY_BYTES);
      makeDirectories(seed % 2 == 1);
      for (int i = 0; i < STEPS; i++) {
        step();
      }
      finish();
    } catch (FsException | AssertionError e) {
      String report = "-Dregionfs.seed=%d: %s%n  %s".formatted(seed, e, String.join("\n  ", steps));
      AssertionError failure =
          e instanceof TimedOut ? new TimedOut(report) : new AssertionError(report);
      failure.addSuppressed(e);
      throw failure;
    }
  }

  private void makeDirectories(boolean quota) {
    Host host = hosts.host(0);
    InodeId top = hosts.directory(host, InodeId.ROOT);
    SealedCluster.seal(host, top);
    for (int i = 0; i < 3; i++) {
      directories.add(hosts.directory(host, top));
    }
    set(host, directories.get(1), "replicas", "2");
    set(host, directories.get(2), "stripe", "3x64K");
    host.files().sync();
    if (quota) {
      var limits = new QuotaMessages.SetLimits(1000L, 64L * MIB, null, top.value());
      assertThat(hosts.cluster.quotas().set(limits).unaware()).isEmpty();
    }
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private Host anyHost() {
    Host host = any(hosts.cluster.running());
    hosts.lookUpDirectories(host);
    return host;
  }

  private void step() throws Exception {
    Host host = anyHost();
    int choice = random.nextInt(100);
    if (files.isEmpty() || choice < 15) {
      create(host);
      return;
    }
    ModelFile file = any(files);
    steps.add(host + ", " + file + " at " + hosts.layout(file).hosts() + ": " + choice);
    if (choice < 45) {
      int offset = random.nextInt(file.image.size() + 1);
      file.checkRead(host, offset, 1 + random.nextInt(MIB));
    } else if (choice < 52) {
      file.close(host);
      file.descriptors.put(host, host.files().open(file.inode, O_RDONLY, CALLER));
    } else if (choice < 67) {
      assertThat(hosts.prefetch(host, file)).matches("|.*no free memory.*");
    } else if (choice < 75) {
      assertThat(hosts.evict(host, file)).matches("|.*last copy.*");
    } else if (choice < 80) {
      assertFails(Errno.EPERM, () -> file.truncate(host, 0));
    } else if (choice < 86) {
      fillMemory(host);
    } else if (choice < 93) {
      move(file, host);
    } else {
      losePower(file, host);
    }
  }

  private void create(Host host) {
    if (files.size() == MOST_FILES) {
      remove(any(files), host);
    }
    int size = 1 + random.nextInt(random.nextBoolean() ? 300 << 10 : 4 * MIB);
    ModelFile file = hosts.create(host, any(directories), size);
    file.close(host);
    host.files().sync();
    steps.add(host + " makes " + file + " of " + size + " bytes");
    files.add(file);
  }

  private void remove(ModelFile file, Host host) {
    ModelFile.Place place = Objects.requireNonNull(file.place);
    List.copyOf(file.descriptors.keySet()).forEach(file::close);
    host.files().unlink(place.directory(), place.name());
    files.remove(file);
  }

  /** An ordinary file gets the memory of the replicas. */
  private void fillMemory(Host host) {
    long free = MEMORY_BYTES - host.memory().allocatedBytes() - 2 * MIB;
    if (free > 0) {
      ModelFile filler = hosts.create(host, InodeId.ROOT, (int) free);
      assertThat(host.memory().allocatedBytes() + host.cached().status().bytes())
          .isLessThanOrEqualTo(MEMORY_BYTES);
      any(files).check(host);
      remove(filler, host);
    }
  }

  private void move(ModelFile file, Host to) throws InterruptedException {
    awaitBackups();
    Layout layout = hosts.layout(file);
    if (layout.partOf(to.id()) < 0) {
      String failure = hosts.cluster.move(file.inode, hosts.cluster.host(layout.home()), to);
      assertThat(failure).matches("|.*old bytes.*");
    }
    file.check(anyHost());
  }

  private void awaitBackups() throws InterruptedException {
    for (ModelFile file : files) {
      hosts.cluster.eventually(
          () -> assertThat(hosts.layout(file).parts()).noneMatch(ReplicaSet::lacksReplicas));
    }
  }

  /** The victim is a host of the file, or the one from which the reader fetches. */
  private void losePower(ModelFile fetched, Host reader) throws Exception {
    awaitBackups();
    Host peer = anyHost();
    Host victim =
        random.nextBoolean() ? peer : hosts.cluster.host(any(hosts.layout(fetched).hosts()));
    if (victim.equals(reader)) {
      return;
    }
    hosts.lookUpDirectories(reader);
    files.forEach(
        file -> reader.files().attributes(file.inode)); // recalls the victim's directories
    fetched.checkRead(peer, 0, 1);
    fetched.checkRead(reader, 0, 1);
    List<ModelFile> doubtful = files.stream().filter(file -> !survives(file, victim)).toList();
    steps.add(victim + " loses power with " + doubtful);
    victim.kill();
    files.forEach(file -> file.descriptors.remove(victim));
    victim.loseMemory();
    hosts.cluster.endLease(victim);
    for (ModelFile file : List.copyOf(files)) {
      try {
        file.check(reader);
      } catch (FsException e) {
        if (e.errno() != Errno.EIO || !doubtful.contains(file)) {
          throw e;
        }
      }
    }
    doubtful.forEach(file -> remove(file, reader));
    for (ModelFile file : files) {
      hosts.cluster.eventually(
          () -> assertThat(hosts.layout(file).primaries()).doesNotContain(victim.id()));
    }
    victim.start();
  }

  private boolean survives(ModelFile file, Host victim) {
    return hosts.layout(file).parts().stream()
            .noneMatch(part -> part.upToDate().equals(List.of(victim.id())))
        || hosts.cluster.running().stream()
            .anyMatch(host -> !host.equals(victim) && hasWhole(host, file));
  }

  /** No host and no quota counts anything after all files are removed. */
  private void finish() throws InterruptedException {
    Host host = anyHost();
    for (ModelFile file : List.copyOf(files)) {
      file.check(host);
      remove(file, host);
    }
    for (Host one : hosts.cluster.running()) {
      hosts.cluster.eventually(() -> assertThat(one.memory().allocatedBytes()).isZero());
    }
    hosts.cluster.eventually(
        () ->
            assertThat(hosts.cluster.quotas().check(new QuotaMessages.Check(false)).right())
                .isTrue());
  }
}
