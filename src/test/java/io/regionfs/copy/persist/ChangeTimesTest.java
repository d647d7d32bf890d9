package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.copy.archive.ArchiveSource;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.TreeLoader;
import io.regionfs.copy.archive.TreeSaver;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** After any load, the change times have the order of the modification times. */
class ChangeTimesTest extends PersistFixture {
  private final List<String> oldestFirst = new ArrayList<>();

  @BeforeEach
  void writeInAnyOrder() throws IOException {
    for (int step = 0; step < 4; step++) {
      String directory = "step-" + step;
      write(directory + "/shard", 2 << 20);
      write(directory + "/state", 10);
      Files.createSymbolicLink(tree.resolve("link-" + step), Path.of(directory));
      Files.createLink(tree.resolve("best-" + step), tree.resolve(directory + "/shard"));
      oldestFirst.addAll(List.of(directory, directory + "/state", "link-" + step, "best-" + step));
    }
    Collections.shuffle(oldestFirst, random);
    Instant time = Instant.parse("2020-01-01T00:00:00Z");
    for (String name : oldestFirst) {
      time = time.plusSeconds(1);
      AtSyscalls.setTimes(AtSyscalls.AT_FDCWD, tree.resolve(name).toString(), null, time);
    }
  }

  private void requireOrder(Path loaded) throws IOException {
    List<Instant> changed = new ArrayList<>();
    for (String name : oldestFirst) {
      changed.add(AtSyscalls.stat(AtSyscalls.AT_FDCWD, loaded.resolve(name).toString()).changed());
    }
    assertThat(changed).as("seed %d: %s", seed, oldestFirst).isSorted().doesNotHaveDuplicates();
  }

  @Test
  void ofAGeneration() throws IOException {
    persist();
    requireOrder(load());
  }

  @Test
  void ofAnArchive() throws IOException {
    Path archive = Files.createFile(top.resolve("archive.tar"));
    try (TreeSaver saver = new TreeSaver(tree.toString(), new Progress());
        FileChannel out = FileChannel.open(archive, StandardOpenOption.WRITE)) {
      saver.save(out, archive.toString());
    }
    Path loaded = Files.createDirectory(top.resolve("loaded"));
    try (TreeLoader loader = new TreeLoader(loaded.toString(), false, new Progress());
        FileChannel in = FileChannel.open(archive)) {
      loader.load(in, ArchiveSource.FILE);
    }
    requireOrder(loaded);
  }
}
