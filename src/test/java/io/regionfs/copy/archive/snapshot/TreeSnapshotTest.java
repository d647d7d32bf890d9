package io.regionfs.copy.archive.snapshot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Snapshots race with a job, and each must be one of the states that the job went through. */
class TreeSnapshotTest {
  private static final long SEED = Seeds.choose();

  private final Random random = new Random(SEED);
  private final Map<String, String> files = new TreeMap<>();
  private final Set<Map<String, String>> states = new HashSet<>(Set.of(Map.of()));
  private final Path tree;

  TreeSnapshotTest(@TempDir Path tree) {
    this.tree = tree;
  }

  @Test
  void everySnapshotIsAStateThatTheJobWentThrough() throws Exception {
    for (int i = 0; i < 4; i++) {
      Files.createDirectory(tree.resolve("d" + i));
    }
    FutureTask<Boolean> job = new FutureTask<>(this::job);
    DaemonThreads.start(job, "job");
    List<Map<String, String>> snapshots = new ArrayList<>();
    int root = AtSyscalls.openDirectory(tree.toString());
    try (Workers workers = new Workers()) {
      while (!job.isDone()) {
        snapshot(root, workers).ifPresent(snapshots::add);
      }
      assertThat(job.get()).isTrue();
      assertThat(snapshot(root, workers)).contains(files);
    } finally {
      LibC.INSTANCE.close(root);
    }
    assertThat(snapshots).as("seed %d", SEED).allMatch(states::contains);
  }

  private boolean job() throws IOException {
    for (int step = 0; step < Rounds.of(3_000, 60_000); step++) {
      String fresh = "d" + random.nextInt(4) + "/" + step;
      List<String> names = files.keySet().stream().filter(name -> !name.equals("log")).toList();
      if (random.nextInt(3) == 0) {
        append("log");
      } else if (names.size() < 8) {
        append(fresh);
      } else {
        String old = names.get(random.nextInt(names.size()));
        String text = Objects.requireNonNull(files.remove(old));
        if (random.nextBoolean()) {
          Files.delete(tree.resolve(old));
        } else {
          Files.move(tree.resolve(old), tree.resolve(fresh));
          files.put(fresh, text);
        }
      }
      states.add(Map.copyOf(files));
      for (int i = 0; i < 4; i++) { // older kernels give many changes the same time
        Files.setLastModifiedTime(tree.resolve("d" + i), FileTime.fromMillis(step));
      }
      LockSupport.parkNanos(random.nextInt(4) == 0 ? random.nextInt(3_000_000) : 0);
    }
    return true;
  }

  private void append(String name) throws IOException {
    files.putIfAbsent(name, "");
    states.add(Map.copyOf(files));
    String text = Integer.toString(random.nextInt(10));
    Files.writeString(
        tree.resolve(name), text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    files.merge(name, text, String::concat);
  }

  private static Optional<Map<String, String>> snapshot(int root, Workers workers)
      throws IOException {
    Map<String, String> found = new TreeMap<>();
    try (TreeSnapshot snapshot =
        TreeSnapshot.take(root, Exclusions.NONE, new HoldPolicy(), workers)) {
      if (!snapshot.isExact()) {
        return Optional.empty();
      }
      for (TreeSnapshot.Member member : snapshot.members()) {
        HeldFile file = member.contents();
        assertThat(member.file().sameAs()).as("a file under its old and new name").isNull();
        if (file != null) {
          ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
          HeldFile.Reader reader = file.reader();
          reader.fill(bytes, 0);
          reader.finish();
          found.put(file.name(), new String(bytes.array(), UTF_8));
        }
      }
      return Optional.of(found);
    } catch (FileChangedException e) {
      return Optional.empty();
    }
  }
}
