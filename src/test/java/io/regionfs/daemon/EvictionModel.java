package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.ModelFile.Place;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.fs.FileSystem;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;

/**
 * The steps of {@link LayoutModelTest} in a directory that evicts. No write may fail. A file there
 * is whole or gone; one that is outside, pinned or open is whole.
 */
@SuppressWarnings("MustBeClosedChecker") // files stay open from step to step
final class EvictionModel {
  private static final int HOSTS = 4;
  private static final long MEMORY_BYTES = 3 << 20;
  private static final long QUOTA_BYTES = 3 << 20;
  private static final int MOST_FILE_BYTES = 256 << 10;

  /** So that the files which stay leave room at every host. */
  private static final int MOST_KEPT = 5;

  private final SimulatedCluster cluster;
  private final SplittableRandom random;
  private final List<ModelFile> cached = new ArrayList<>();

  /** The files that have to stay, with what makes each evictable again. */
  private final Map<ModelFile, Runnable> kept = new LinkedHashMap<>();

  private final InodeId cache;
  private final InodeId exempt;
  private NodeHost here;
  private int names;

  EvictionModel(SimulatedCluster cluster, long seed) {
    this.cluster = cluster;
    random = new SplittableRandom(seed);
    LayoutModel.Setting setting = LayoutModel.Setting.of(seed);
    cluster.addAll(HOSTS, MEMORY_BYTES);
    here = cluster.running().get(0);
    cache = here.files().makeDirectory(InodeId.ROOT, Name.of("cache"), 0777, CALLER).inode();
    exempt = here.files().makeDirectory(cache, Name.of("exempt"), 0777, CALLER).inode();
    set(exempt, "evict", "off");
    set(cache, "evict", "lru");
    if (setting.copies()) {
      set(cache, "replicas", "2");
    }
    if (setting.stripes()) {
      set(cache, "stripe", "2x64K");
    }
    if (setting.quota()) {
      var limits = new QuotaMessages.SetLimits(20L, QUOTA_BYTES, null, cache.value());
      assertThat(cluster.operator().quotas().set(limits).unaware()).isEmpty();
    }
  }

  private void set(InodeId inode, String name, String value) {
    here.files()
        .setXattr(
            inode, ("user.regionfs." + name).getBytes(UTF_8), value.getBytes(UTF_8), 0, CALLER);
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  void step() {
    here = any(cluster.running());
    int choice = random.nextInt(100);
    if (choice < 55 || cached.isEmpty()) {
      for (int i = 0; i < 5; i++) {
        create();
      }
    } else if (choice < 70) {
      ModelFile file = any(cached);
      unlessEvicted(file, "read", () -> file.check(here));
    } else if (choice < 97) {
      keepOrRelease();
    } else {
      losePower();
    }
    kept.keySet().forEach(file -> file.check(here));
  }

  @CanIgnoreReturnValue
  private ModelFile create() {
    Place place = new Place(cache, Name.of("f" + names++));
    byte[] bytes = new byte[1 + random.nextInt(MOST_FILE_BYTES)];
    random.nextBytes(bytes);
    cluster.tell(here + ": create " + place.name() + ", " + bytes.length + " bytes");
    FileSystem.Created created = here.files().create(cache, place.name(), 0666, O_RDWR, CALLER);
    ModelFile file = new ModelFile(created.attributes().inode(), place);
    file.descriptors.put(here, created.file());
    file.write(here, 0, bytes, false);
    file.image = file.image.write(0, bytes);
    file.check(here);
    file.close(here);
    cached.add(file);
    return file;
  }

  private void unlessEvicted(ModelFile file, String what, Runnable call) {
    cluster.tell(here + ": " + what + " " + file);
    try {
      call.run();
    } catch (FsException e) {
      assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.ENOENT);
      cached.remove(file);
    }
  }

  private void keepOrRelease() {
    if (kept.size() >= MOST_KEPT) {
      release(any(List.copyOf(kept.keySet())));
    }
    ModelFile file = cached.get(cached.size() - 1 - random.nextInt(Math.min(cached.size(), 20)));
    int way = random.nextInt(4);
    unlessEvicted(
        file,
        List.of("pin", "open", "rename", "link").get(way),
        () -> {
          kept.put(file, keep(file, way));
          cached.remove(file);
        });
  }

  /** Returns what undoes it. */
  private Runnable keep(ModelFile file, int way) {
    NodeHost host = here;
    Name name = Objects.requireNonNull(file.place).name();
    return switch (way) {
      case 0 -> {
        set(file.inode, "pinned", "1");
        yield () -> set(file.inode, "pinned", "0");
      }
      case 1 -> {
        file.check(host); // for a lease
        file.descriptors.put(host, host.files().open(file.inode, O_RDONLY, CALLER));
        yield () -> file.close(host);
      }
      case 2 -> {
        host.files().rename(cache, name, exempt, name, 0);
        file.place = new Place(exempt, name);
        yield () -> {
          here.files().rename(exempt, name, cache, name, 0);
          file.place = new Place(cache, name);
        };
      }
      default -> {
        var _ = host.files().link(file.inode, exempt, name);
        yield () -> here.files().unlink(exempt, name);
      }
    };
  }

  private void release(ModelFile file) {
    cluster.tell(here + ": release " + file);
    Objects.requireNonNull(kept.remove(file)).run();
    cached.add(file);
  }

  private void losePower() {
    NodeHost victim = here;
    here = any(cluster.running().stream().filter(host -> !host.equals(victim)).toList());
    List.copyOf(kept.keySet()).forEach(this::release);
    cluster.running().forEach(host -> host.files().sync());
    var _ = cluster.operator().metadata().attributes(exempt); // recalls it
    cluster.tell(victim + " loses power");
    victim.kill();
    victim.loseMemory();
    if (random.nextBoolean()) {
      cluster.awaitLeaseEnd(victim);
    }
    cluster.startAgain(victim);
    checkAll();
  }

  private void checkAll() {
    for (ModelFile file : List.copyOf(cached)) {
      unlessEvicted(file, "read", () -> file.check(here));
    }
  }

  /** Files were evicted, and no host keeps anything of them. */
  void finish() {
    List.copyOf(kept.keySet()).forEach(this::release);
    // Losses of power may have made all the room so far.
    for (long written = 0; written <= HOSTS * MEMORY_BYTES; ) {
      written += create().image.size();
    }
    checkAll();
    assertThat(cluster.operator().metadata().evictingDirectories().get(0).getEvicted())
        .isPositive();
    set(cache, "ttl", "1s");
    for (NodeHost host : cluster.running()) {
      cluster.eventually(() ->
          assertThat(host.lent().status().allocatedBytes()).as("memory of %s", host).isZero());
    }
  }
}
