package io.regionfs.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.history.NameHistory;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.CommonCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Two hosts, of which each keeps what it has seen: a change that is complete is seen at once. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CoherenceIT extends CommonCluster {
  private static final int ROUNDS = 5;
  private static final int THREADS = 4;
  private static final int STEPS = 300;
  private static final int NAMES = 6;
  private static final int REPLACEMENTS = 200;

  /** What a command in a directory of a host's mount says; it may fail. */
  private String on(int host, String directory, String command) throws Exception {
    Path where = cluster.mnt(host).resolve(directory);
    return cluster
        .shell
        .run("bash", "-c", "cd " + where + " && " + command + " 2>&1")
        .out()
        .strip();
  }

  /** Looks at everything twice, so that host 2 has it in all its caches. */
  private void look(String directory) throws Exception {
    for (int i = 0; i < 2; i++) {
      on(2, directory, "ls -lR . >/dev/null; cat */f >/dev/null; stat d1/no d2/f d5/f d7/no");
    }
  }

  @Test
  void everyKindOfChangeIsSeenAtOnce() throws Exception {
    for (int round = 0; round < ROUNDS; round++) {
      String top = "round" + round;
      on(1, ".", "mkdir " + top);
      on(1, top, "for i in 1 2 3 4 5 6 7 8 9; do mkdir d$i; echo $i >d$i/f; chmod 600 d$i/f; done");
      look(top);
      on(1, top, "touch d1/no");
      assertThat(on(2, top, "stat -c %n d1/no; ls d1")).isEqualTo("d1/no\nf\nno");
      on(1, top, "rm d2/f");
      assertThat(on(2, top, "stat d2/f")).contains("No such file");
      assertThat(on(2, top, "ls d2")).isEmpty();
      on(1, top, "chmod 640 d3/f; chown 12:34 d3/f");
      assertThat(on(2, top, "stat -c '%a %u:%g' d3/f")).isEqualTo("640 12:34");
      on(1, top, "mv d4/f d4/no");
      assertThat(on(2, top, "cat d4/no; test -e d4/f || echo gone")).isEqualTo("4\ngone");
      on(1, top, "rm d5/f; rmdir d5; mkdir -m 700 d5; echo new >d5/g");
      assertThat(on(2, top, "stat -c %a d5; ls d5; cat d5/g; test -e d5/f || echo gone"))
          .isEqualTo("700\ng\nnew\ngone");
      on(1, top, "echo more >>d6/f");
      assertThat(on(2, top, "stat -c %s d6/f; cat d6/f")).isEqualTo("7\n6\nmore");
      on(1, top, "ln d7/f d7/no");
      assertThat(on(2, top, "stat -c %h d7/f d7/no")).isEqualTo("2\n2");
      on(1, top, "setfattr -n user.colour -v red d8/f");
      assertThat(on(2, top, "getfattr --only-values -n user.colour d8/f")).isEqualTo("red");
      on(1, top, "truncate -s 100 d9/f; touch -d @1000 d9/f; touch -d @2000 d9");
      assertThat(on(2, top, "stat -c '%s %Y' d9/f; stat -c %Y d9")).isEqualTo("100 1000\n2000");
    }
  }

  /**
   * Four threads on two hosts make, remove, replace, look at and open the same names. No call fails
   * but as on a local filesystem, and one order explains what all have seen.
   */
  @Test
  void whatHostsSeeOfNamesHasOneOrder() throws Exception {
    long seed = Seeds.choose();
    Files.createDirectory(cluster.mnt(1).resolve("names"));
    NameHistory history = new NameHistory();
    ExecutorService threads = Executors.newFixedThreadPool(THREADS);
    try {
      List<Future<Void>> results = new ArrayList<>();
      for (int thread = 0; thread < THREADS; thread++) {
        Path directory = cluster.mnt(thread % 2 + 1).resolve("names");
        Random random = new Random(seed + thread);
        results.add(threads.submit(() -> change(history, directory, random)));
      }
      for (Future<Void> result : results) {
        result.get(2, TimeUnit.MINUTES);
      }
    } finally {
      threads.shutdownNow();
    }
    assertThat(history.violations()).as("seed %s", seed).isEmpty();
  }

  private static @Nullable Void change(NameHistory history, Path directory, Random random)
      throws Exception {
    for (int step = 0; step < STEPS; step++) {
      history.step(directory, "name-" + random.nextInt(NAMES), random);
    }
    return null;
  }

  /** A directory and a symbolic link that another host replaces all the time are always there. */
  @Test
  void replacedDirectoriesAndLinksAreAlwaysThere() throws Exception {
    Path here = Files.createDirectory(cluster.mnt(1).resolve("replaced"));
    Path there = cluster.mnt(2).resolve("replaced");
    Files.createDirectory(here.resolve("d"));
    Files.writeString(here.resolve("target"), "text");
    Files.createSymbolicLink(here.resolve("link"), Path.of("target"));
    AtomicBoolean end = new AtomicBoolean();
    CompletableFuture<Void> reader =
        CompletableFuture.runAsync(() -> useReplaced(there, end), ForkJoinPool.commonPool());
    for (int i = 0; i < REPLACEMENTS && !reader.isDone(); i++) {
      Files.createSymbolicLink(here.resolve("new"), Path.of("target"));
      Files.move(here.resolve("new"), here.resolve("link"), StandardCopyOption.ATOMIC_MOVE);
      Files.createDirectory(here.resolve("new"));
      try {
        Files.move(here.resolve("new"), here.resolve("d"), StandardCopyOption.ATOMIC_MOVE);
      } catch (FileSystemException e) {
        assertThat(e).hasMessageContaining("not empty");
        Files.delete(here.resolve("new"));
      }
    }
    end.set(true);
    reader.get(1, TimeUnit.MINUTES);
  }

  private static void useReplaced(Path directory, AtomicBoolean end) {
    try {
      while (!end.get()) {
        assertThat(Files.readString(directory.resolve("link"))).isEqualTo("text");
        assertThat(Files.readSymbolicLink(directory.resolve("link"))).hasToString("target");
        assertThat(Files.getAttribute(directory.resolve("d"), "unix:mode")).isNotNull();
        try {
          Files.createFile(directory.resolve("d/file"));
          Files.delete(directory.resolve("d/file"));
        } catch (NoSuchFileException e) {
          // Replaced between the steps of a path, as can happen on a local filesystem.
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** As an NFS server uses them, and open_by_handle_at(2): by number, whatever the name is now. */
  @Test
  void aFileHandleWorksUntilTheFileIsRemoved() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root may open by handle").isZero();
    Path here = cluster.mnt(1).resolve("handles");
    Path there = cluster.mnt(2).resolve("handles");
    Files.createDirectories(here.resolve("a/b"));
    Files.writeString(here.resolve("a/f"), "text");
    Files.createDirectory(here.resolve("a/b/c"));
    long file = (Long) Files.getAttribute(there.resolve("a/f"), "unix:ino");
    long directory = (Long) Files.getAttribute(there.resolve("a/b/c"), "unix:ino");
    assertThat(openByHandle(2, file)).isZero();
    Files.move(here.resolve("a/f"), here.resolve("a/b/g"));
    assertThat(openByHandle(2, file)).as("moved by another host").isZero();
    Files.move(there.resolve("a"), there.resolve("z"));
    assertThat(openByHandle(2, file)).as("its directory moved").isZero();
    assertThat(openByHandle(2, directory)).isZero();
    Files.delete(here.resolve("z/b/g"));
    assertThat(openByHandle(2, file)).isEqualTo(Errno.ESTALE.code());
  }

  /** The errno; 0: it can be opened. */
  private int openByHandle(int host, long inode) {
    int mount = LibC.INSTANCE.open(cluster.mnt(host).toString(), LibC.O_CLOEXEC, 0);
    long handle = RawMemory.allocate(20);
    try {
      RawMemory.putInt(handle, 12);
      RawMemory.putInt(handle + 4, 0x81); // FILEID_INO64_GEN
      RawMemory.putInt(handle + 8, (int) (inode >>> 32));
      RawMemory.putInt(handle + 12, (int) inode);
      RawMemory.putInt(handle + 16, 0);
      int file = LibC.INSTANCE.open_by_handle_at(mount, handle, LibC.O_CLOEXEC);
      int errno = file < 0 ? LibC.errno() : 0;
      if (file >= 0) {
        LibC.INSTANCE.close(file);
      }
      return errno;
    } finally {
      RawMemory.free(handle);
      LibC.INSTANCE.close(mount);
    }
  }

  @Test
  void aNameThatWasMovedHereAndRemovedThereIsGone() throws Exception {
    on(2, ".", "mkdir -p moved/d/sub moved/e; echo 1 >moved/d/f; touch moved/d/sub/x");
    on(2, "moved", "for i in 1 2 3; do stat d/f d/sub/x e e/f; sleep 0.6; done");
    on(2, "moved", "mv d/f e/f; mv d/sub e/sub; stat e/f e/sub/x");
    on(1, "moved", "rm e/f; mv e/sub d/back");
    assertThat(on(2, "moved", "stat e/f")).contains("No such file");
    assertThat(on(2, "moved", "stat e/sub/x")).contains("No such file");
    assertThat(on(2, "moved", "ls e; stat -c %n d/back/x")).isEqualTo("d/back/x");
  }
}
