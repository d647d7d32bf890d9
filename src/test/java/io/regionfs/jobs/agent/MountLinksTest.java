package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A program reads from the target of a stage-out what it would have read in the mount. */
class MountLinksTest {
  private static final int DEPTH = 4;

  @Test
  void seededLinksLeadToTheSameBytesWhenTheMountIsGone(@TempDir Path all) throws Exception {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    for (int round = 0; round < Rounds.of(15, 300); round++) {
      Path top = Files.createDirectory(all.toRealPath().resolve("" + round));
      Path mount = top.resolve("mount");
      Path results = Files.createDirectories(mount.resolve("results"));
      makeTree(top, random);
      Map<String, String> before = read(results, DEPTH);

      Path target = Files.createDirectories(top.resolve("far/away"));
      assertThat(new LocalStaging(mount).out(results, target)).isEmpty();
      Files.move(mount, top.resolve("gone"));

      assertThat(read(target, DEPTH)).as("seed %d, round %d", seed, round).isEqualTo(before);
    }
  }

  /** Links lead to files, directories and other links, in and outside of the mount. */
  private static void makeTree(Path top, Random random) throws IOException {
    List<Path> directories = new ArrayList<>();
    for (String name : List.of("results", "results/a", "work", "work/b", "work/b/c", "other")) {
      directories.add(Files.createDirectories(top.resolve("mount/" + name)));
    }
    List<Path> all = new ArrayList<>(directories);
    all.add(Files.writeString(top.resolve("outside"), "outside"));
    for (int i = 0; i < 24; i++) {
      Path directory = directories.get(random.nextInt(directories.size()));
      Path name = directory.resolve("n " + i);
      Path to = all.get(random.nextInt(all.size()));
      boolean isRelative = random.nextBoolean() && to.startsWith(top.resolve("mount"));
      switch (random.nextInt(4)) {
        case 0 -> Files.writeString(name, "file " + i);
        case 1 -> Files.createFile(name);
        default ->
            Files.createSymbolicLink(
                name, isRelative ? Path.of(".").resolve(directory.relativize(to)) : to);
      }
      all.add(name);
    }
  }

  private static Map<String, String> read(Path directory, int depth) throws IOException {
    Map<String, String> contents = new TreeMap<>();
    try (Stream<Path> entries = Files.list(directory)) {
      for (Path entry : entries.toList()) {
        String name = "" + entry.getFileName();
        contents.put(name, Files.isDirectory(entry) ? "/" : Files.readString(entry));
        if (Files.isDirectory(entry) && depth > 1) {
          read(entry, depth - 1).forEach((below, text) -> contents.put(name + "/" + below, text));
        }
      }
    }
    return contents;
  }

  @Test
  void aLinkedDatabaseArrivesWithItsJournal(@TempDir Path top) throws Exception {
    Path mount = top.resolve("mount");
    Path results = Files.createDirectories(mount.resolve("results"));
    Files.createSymbolicLink(results.resolve("best"), Files.writeString(mount.resolve("db"), "1"));
    Files.writeString(mount.resolve("db-wal"), "2");
    Path target = Files.createDirectory(top.resolve("target"));

    assertThat(new LocalStaging(mount).out(results, target)).isEmpty();
    Files.move(mount, top.resolve("gone"));

    assertThat(target.resolve("best")).hasContent("1");
    assertThat(target.resolve("best-wal")).hasContent("2");
  }

  @Test
  void linksThatNeedNoCopyStayLinks(@TempDir Path top) throws Exception {
    Path mount = top.resolve("mount");
    Path results = Files.createDirectories(mount.resolve("results/step-1")).resolveSibling("");
    Files.createSymbolicLink(results.resolve("latest"), results.resolve("step-1"));
    Files.createSymbolicLink(results.resolve("relative"), Path.of("latest"));
    Files.createSymbolicLink(results.resolve("dangling"), Path.of("../missing"));
    Files.createSymbolicLink(results.resolve("all"), mount);
    Path target = Files.createDirectory(top.resolve("target"));

    assertThat(new LocalStaging(mount).out(results, target))
        .singleElement()
        .asString()
        .contains("results/all stays a link into the mount");

    assertThat(Files.readSymbolicLink(target.resolve("latest"))).hasToString("step-1");
    assertThat(Files.readSymbolicLink(target.resolve("relative"))).hasToString("latest");
    assertThat(Files.readSymbolicLink(target.resolve("dangling"))).hasToString("../missing");
    assertThat(Files.readSymbolicLink(target.resolve("all"))).isEqualTo(mount);
  }
}
