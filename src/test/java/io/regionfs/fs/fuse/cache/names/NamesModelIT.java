package io.regionfs.fs.fuse.cache.names;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.CommonCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Two hosts change names in the same directories in turn, at random, each with all that it has
 * cached. The model is a directory on tmpfs where the same is done: every call has to end alike,
 * and both hosts have to see the same names, links, modes and texts.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class NamesModelIT extends CommonCluster {
  private static final int STEPS =
      Integer.getInteger("regionfs.names.steps", Rounds.of(200, 2_000));
  private static final int STEPS_BETWEEN_WALKS = 25;
  private static final int MOST_OPEN = 6;
  private static final int STEPS_TOLD = 12;
  private static final String[] NAMES = {"a", "b", "c", "d"};
  private static final int RENAMEAT2 = 316;
  private static final int AT_FDCWD = -100;
  private static final int NO_REPLACE = 1;
  private static final int EXCHANGE = 2;

  private final long seed = Seeds.choose();
  private final Random random = new Random(seed);
  private final Deque<String> told = new ArrayDeque<>();
  private final List<Opened> open = new ArrayList<>();

  /** Something done below a directory: of the model or of a host. */
  private interface Call {
    Object in(Path top) throws IOException;
  }

  /** The same file, of the model and of a host. */
  private record Opened(FileChannel model, FileChannel file) {}

  @Test
  void twoHostsAgreeWithTmpfs() throws Exception {
    Path tmpfs = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-names-");
    try {
      Path model = Files.createDirectory(tmpfs.resolve("names"));
      List<Path> hosts =
          List.of(
              Files.createDirectory(cluster.mnt(1).resolve("names")),
              cluster.mnt(2).resolve("names"));
      for (int step = 0; step < STEPS; step++) {
        Path host = hosts.get(random.nextInt(hosts.size()));
        String one = anyPath();
        String other = anyPath();
        if (random.nextInt(5) == 0) {
          useAnOpenFile(model, host, one);
        } else if (random.nextInt(20) == 0) {
          makeFilesInTurn(model, hosts, one, step);
        } else {
          change(model, host, one, other, step);
        }
        for (Path each : hosts) {
          same("look at " + one, model, each, top -> look(top.resolve(one)));
          same("look at " + other, model, each, top -> look(top.resolve(other)));
          if (step % STEPS_BETWEEN_WALKS == 0) {
            same("walk", model, each, NamesModelIT::walk);
          }
        }
      }
    } finally {
      for (Opened each : open) {
        each.model.close();
        each.file.close();
      }
      cluster.shell.run("rm", "-r", tmpfs).succeeded();
    }
  }

  private String anyPath() {
    return Stream.generate(() -> NAMES[random.nextInt(NAMES.length)])
        .limit(1 + random.nextInt(3))
        .collect(Collectors.joining("/"));
  }

  private void change(Path model, Path host, String one, String other, int step) {
    String text = "text " + step + "\n";
    switch (random.nextInt(12)) {
      case 0, 1 ->
          same("create " + one, model, host, top -> Files.createFile(top.resolve(one)) != null);
      case 2, 3 ->
          same("mkdir " + one, model, host, top -> Files.createDirectory(top.resolve(one)) != null);
      case 4 ->
          same(
              "write " + one,
              model,
              host,
              top -> Files.writeString(top.resolve(one), text) != null);
      case 5, 6 -> {
        StandardCopyOption atomic = StandardCopyOption.ATOMIC_MOVE;
        String what = "rename " + one + " to " + other;
        same(
            what,
            model,
            host,
            top -> Files.move(top.resolve(one), top.resolve(other), atomic) != null);
      }
      case 7 -> {
        int flags = random.nextBoolean() ? EXCHANGE : NO_REPLACE;
        String what = "rename " + one + " to " + other + " with flags " + flags;
        same(what, model, host, top -> rename(top.resolve(one), top.resolve(other), flags));
      }
      case 8, 9 -> {
        String what = "link " + one + " to " + other;
        same(
            what,
            model,
            host,
            top -> Files.createLink(top.resolve(other), top.resolve(one)) != null);
      }
      default ->
          same(
              "remove " + one,
              model,
              host,
              top -> {
                Files.delete(top.resolve(one));
                return "";
              });
    }
  }

  /**
   * Both hosts make files beside a path until they guess that names are absent. Then at the path.
   */
  private void makeFilesInTurn(Path model, List<Path> hosts, String one, int step) {
    int files = 8;
    for (int i = 0; i < files + hosts.size(); i++) {
      String path = i < files ? one + "-" + i : one;
      same(
          "append to " + path,
          model,
          hosts.get(i % hosts.size()),
          top ->
              Files.writeString(
                      top.resolve(path),
                      "text " + step,
                      StandardOpenOption.CREATE,
                      StandardOpenOption.APPEND)
                  != null);
    }
    for (int i = 0; i < files; i++) {
      String path = one + "-" + i;
      Path host = hosts.get(random.nextInt(hosts.size()));
      same("look at " + path, model, host, top -> look(top.resolve(path)));
      same("remove " + path, model, host, top -> Files.deleteIfExists(top.resolve(path)));
    }
  }

  /** Opens one more, or appends to one and closes it or not. */
  private void useAnOpenFile(Path model, Path host, String path) throws IOException {
    if (open.size() < MOST_OPEN && Files.isRegularFile(model.resolve(path))) {
      told("open " + path, host);
      open.add(new Opened(channel(model.resolve(path)), channel(host.resolve(path))));
    } else if (!open.isEmpty()) {
      Opened used = open.get(random.nextInt(open.size()));
      for (FileChannel file : List.of(used.model, used.file)) {
        file.write(ByteBuffer.wrap(new byte[] {'x'}), file.size());
      }
      assertThat(text(used.file)).as(this::story).isEqualTo(text(used.model));
      if (random.nextBoolean()) {
        open.remove(used);
        used.model.close();
        used.file.close();
      }
    }
  }

  private static FileChannel channel(Path file) throws IOException {
    return FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
  }

  private static String text(FileChannel file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate((int) file.size() + 1);
    file.read(bytes, 0);
    return new String(bytes.array(), 0, bytes.position(), StandardCharsets.UTF_8);
  }

  private static int rename(Path from, Path to, int flags) {
    long source = address(from);
    long target = address(to);
    try {
      long result = LibC.INSTANCE.syscall(RENAMEAT2, AT_FDCWD, source, AT_FDCWD, target, flags, 0);
      return result == 0 ? 0 : LibC.errno();
    } finally {
      RawMemory.free(source);
      RawMemory.free(target);
    }
  }

  private static long address(Path path) {
    byte[] bytes = (path + "\0").getBytes(StandardCharsets.UTF_8);
    long address = RawMemory.allocate(bytes.length);
    RawMemory.put(address, bytes, 0, bytes.length);
    return address;
  }

  private static Object look(Path path) throws IOException {
    String attributes =
        Files.readAttributes(path, "unix:mode,nlink", LinkOption.NOFOLLOW_LINKS).toString();
    return Files.isDirectory(path)
        ? attributes + " with " + names(path)
        : attributes + " with " + Files.readString(path);
  }

  private static List<String> names(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
    }
  }

  private static Object walk(Path top) throws IOException {
    TreeMap<String, Object> all = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(top)) {
      for (Path path : (Iterable<Path>) paths::iterator) {
        all.put(top.relativize(path).toString(), look(path));
      }
    }
    return all;
  }

  private void same(String what, Path model, Path host, Call call) {
    told(what, host);
    assertThat(outcome(host, call)).as(this::story).isEqualTo(outcome(model, call));
  }

  private static Object outcome(Path top, Call call) {
    try {
      return call.in(top);
    } catch (FileSystemException e) {
      return e.getClass().getSimpleName() + " " + e.getReason();
    } catch (IOException e) {
      return e.toString();
    }
  }

  private void told(String what, Path host) {
    told.add(what + " in " + host);
    if (told.size() > STEPS_TOLD) {
      told.remove();
    }
  }

  private String story() {
    return "-Dregionfs.seed=" + seed + ", last: " + String.join("; ", told);
  }
}
