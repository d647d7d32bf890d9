package io.regionfs.jobs.agent;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountUsers;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.LostStores;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Uses the mount as a program would, to see that it works and what is in it. */
record MountProbe(Path mountPoint) {
  private static final long COUNT_MILLIS = 5000;
  private static final int WRITER_LOOKS = 10;
  private static final long LOOK_MILLIS = 200;

  /** Without a mount, the empty directory beneath would pass for the cluster's files. */
  void checkMounted() {
    if (!MountTable.now().isRegionFs(mountPoint)) {
      throw new CommandException(
          mountPoint
              + " is not mounted: to mount it again, run: "
              + ShellQuoting.command("regionfs", "up", mountPoint));
    }
  }

  /** Each file has its name as its content. */
  void write(List<String> names) throws IOException {
    checkMounted();
    for (String name : names) {
      Files.writeString(mountPoint.resolve(name), name, StandardOpenOption.CREATE_NEW);
    }
  }

  void read(List<String> names) throws IOException {
    checkMounted();
    for (String name : names) {
      if (!Files.readString(mountPoint.resolve(name)).equals(name)) {
        throw new IOException(mountPoint.resolve(name) + " differs from what was written");
      }
    }
  }

  void remove(List<String> names) throws IOException {
    for (String name : names) {
      Files.deleteIfExists(mountPoint.resolve(name));
    }
  }

  /** A line for the user; empty: no program uses the mount. */
  String users() {
    List<MountUsers.User> users = MountUsers.of(mountPoint);
    return users.isEmpty() ? "" : mountPoint + " is in use by " + MountUsers.text(users);
  }

  /** A line for the user; empty: no program can write to a file, or none could for long. */
  String writers() throws InterruptedException {
    for (int look = 1; ; look++) {
      List<MountUsers.User> writers =
          MountUsers.of(mountPoint).stream().filter(MountUsers.User::writes).toList();
      if (writers.isEmpty()) {
        return "";
      }
      if (look == WRITER_LOOKS) {
        return "files in %s are still open for writing: stop %s"
            .formatted(mountPoint, MountUsers.text(writers));
      }
      TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
    }
  }

  /** A line for the user; empty: no file is marked, and programs were told of all lost stores. */
  String lostStores() throws IOException {
    checkMounted();
    String top = RawNames.of(mountPoint);
    int root = AtSyscalls.openDirectory(top);
    try {
      LostStores.writeBackAll(root);
      var marked = LostStores.below(root, Exclusions.NONE);
      return marked.isEmpty() ? LostStores.unreported(root) : LostStores.text(top + "/", marked);
    } catch (IOException e) {
      checkMounted();
      return "whether writes through mappings were lost is not known: " + e.getMessage();
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  /**
   * A line for the user; empty: the mount point has a mount, or no files.
   *
   * @param since older files were there before the mount, and do not count; null if there were none
   */
  String strays(@Nullable FileTime since) throws IOException {
    if (MountTable.now().isRegionFs(mountPoint) || Files.notExists(mountPoint)) {
      return "";
    }
    try (Stream<Path> entries =
        Files.find(
            mountPoint,
            Integer.MAX_VALUE,
            (_, file) -> since == null || file.lastModifiedTime().compareTo(since) > 0)) {
      return entries
          .filter(entry -> !entry.equals(mountPoint))
          .findFirst()
          .map(
              "files such as %s were written beneath the mount, and are not staged out: move them from there"
                  ::formatted)
          .orElse("");
    }
  }

  /** The walk has a thread of its own, because a mount without its service does not answer. */
  AgentCall.Contents count() throws InterruptedException {
    checkMounted();
    AtomicLong files = new AtomicLong();
    AtomicLong bytes = new AtomicLong();
    AtomicBoolean complete = new AtomicBoolean();
    Runnable walk =
        () -> {
          try {
            Files.walkFileTree(
                mountPoint,
                new SimpleFileVisitor<Path>() {
                  private final Set<Object> seen = new HashSet<>();

                  @Override
                  public FileVisitResult preVisitDirectory(
                      Path directory, BasicFileAttributes attributes) {
                    return directory.equals(mountPoint)
                        ? FileVisitResult.CONTINUE
                        : visitFile(directory, attributes);
                  }

                  @Override
                  public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    if (seen.add(attributes.fileKey())) { // hard links count once
                      files.incrementAndGet();
                      bytes.addAndGet(attributes.isRegularFile() ? attributes.size() : 0);
                    }
                    return Thread.currentThread().isInterrupted()
                        ? FileVisitResult.TERMINATE
                        : FileVisitResult.CONTINUE;
                  }
                });
            complete.set(true);
          } catch (IOException e) {
            complete.set(false);
          }
        };
    Thread counter = DaemonThreads.start(walk, "count");
    counter.join(COUNT_MILLIS);
    boolean all = complete.get();
    counter.interrupt();
    return new AgentCall.Contents(files.get(), bytes.get(), all);
  }
}
