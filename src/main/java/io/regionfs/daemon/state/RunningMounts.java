package io.regionfs.daemon.state;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import java.io.IOException;
import java.io.Reader;
import java.io.Writer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that this user runs on this host. Each has a small properties file in a directory that
 * only the user can enter. The commands {@code umount}, {@code status} and {@code region} find the
 * process of a mount there. The file of a killed node stays. Readers recognise it by the pid and
 * start time.
 */
public final class RunningMounts {
  /** New files go into the first. */
  private final List<Path> directories;

  public RunningMounts(Path directory) {
    this(List.of(directory));
  }

  RunningMounts(List<Path> directories) {
    this.directories = directories;
  }

  public static RunningMounts ofThisUser() {
    return new RunningMounts(DefaultDirectories.ofThisProcess().runtimes());
  }

  /** The same for a process that writes files there. */
  public static RunningMounts forNode() {
    DefaultDirectories.makePrivate(
        DefaultDirectories.ofThisProcess().runtime(), "set REGIONFS_RUNTIME_DIR");
    return ofThisUser();
  }

  /** A file stays in its directory, also if a login has changed the first one since. */
  private Path resolve(String name) {
    return directories.stream()
        .map(directory -> directory.resolve(name))
        .filter(Files::exists)
        .findFirst()
        .orElse(directories.get(0).resolve(name));
  }

  /**
   * A running node.
   *
   * @param start the start time of the process, see {@link Processes#startOf}; 0: this process
   *     cannot see it
   * @param memoryDirectory the directory of the memory that it lends
   * @param ownsCluster whether the node runs its own metadata service, so that its files cannot be
   *     reached while it does not run
   * @param lentBytes the most that it lends; 0: not known, because an older version wrote the file
   */
  public record Entry(
      long pid,
      long start,
      Path mountPoint,
      Path stateDirectory,
      Path memoryDirectory,
      Path controlSocket,
      boolean ownsCluster,
      long lentBytes) {
    public ControlClient control() {
      return new ControlClient(controlSocket, pid, mountPoint, stateDirectory);
    }

    public boolean isRunning() {
      return (start == 0 && control().usesMount())
          ? MountTable.now().isRegionFs(mountPoint)
          : Processes.isRunning(pid, start);
    }
  }

  /**
   * The path of the socket for commands to the node of this mount point. It is short enough for a
   * Unix socket.
   */
  public Path controlSocket(Path mountPoint) {
    CRC32 hash = new CRC32(); // unlike hashCode, it tells similar names apart
    hash.update(mountPoint.toString().getBytes(StandardCharsets.UTF_8));
    return resolve(Long.toHexString(hash.getValue()) + ".sock");
  }

  /** The file of the {@link io.regionfs.base.restart.WatchdogNote} of this mount point. */
  public Path watchdogNote(Path mountPoint) {
    return resolve(DefaultDirectories.nameOf(mountPoint) + ".holder");
  }

  private Path file(Path mountPoint) {
    return resolve(DefaultDirectories.nameOf(mountPoint) + ".properties");
  }

  public void add(Entry entry) throws IOException {
    Properties properties = new Properties();
    properties.setProperty("pid", Long.toString(entry.pid()));
    properties.setProperty("start", Long.toString(entry.start()));
    properties.setProperty("mountPoint", entry.mountPoint().toString());
    properties.setProperty("stateDirectory", entry.stateDirectory().toString());
    properties.setProperty("memoryDirectory", entry.memoryDirectory().toString());
    properties.setProperty("controlSocket", entry.controlSocket().toString());
    properties.setProperty("ownsCluster", Boolean.toString(entry.ownsCluster()));
    properties.setProperty("lentBytes", Long.toString(entry.lentBytes()));
    Path file = file(entry.mountPoint());
    Path unfinished = file.resolveSibling(file.getFileName() + "." + entry.pid());
    try (Writer writer = Files.newBufferedWriter(unfinished)) {
      properties.store(writer, null);
    }
    Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Deletes the file of a node, unless another node has replaced it. */
  public void remove(Entry entry) throws IOException {
    for (Path directory : directories) {
      Path file = directory.resolve(file(entry.mountPoint()).getFileName());
      Entry found = Files.exists(file) ? read(file) : null;
      if (found != null && found.pid() == entry.pid() && found.start() == entry.start()) {
        if (directories.stream().anyMatch(found.controlSocket()::startsWith)) {
          Files.deleteIfExists(found.controlSocket());
        }
        Files.deleteIfExists(file);
      }
    }
  }

  /** All nodes, including killed ones, in the order of their mount points. */
  public List<Entry> all() {
    Map<Path, Entry> entries = new TreeMap<>();
    for (Path directory : directories) {
      in(directory)
          .forEach(entry ->
              entries.merge(
                  entry.mountPoint(), entry, (one, other) -> one.isRunning() ? one : other));
    }
    return List.copyOf(entries.values());
  }

  private static List<Entry> in(Path directory) {
    List<Entry> entries = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*.properties")) {
      for (Path file : files) {
        Entry entry = read(file);
        if (entry != null) {
          entries.add(entry);
        }
      }
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException e) {
      throw new CommandException(
          "cannot read " + directory + ": " + DefaultDirectories.reason(e), e);
    }

    return List.copyOf(entries);
  }

  public Optional<Entry> at(Path mountPoint) {
    return all().stream().filter(entry -> entry.mountPoint().equals(mountPoint)).findFirst();
  }

  /** The node in whose mount this path lies. */
  public Optional<Entry> above(Path path) {
    return all().stream()
        .filter(entry -> entry.isRunning() && path.startsWith(entry.mountPoint()))
        .max(Comparator.comparingInt(entry -> entry.mountPoint().getNameCount()));
  }

  /** Null if the file is gone or was not written by RegionFS. */
  private static @Nullable Entry read(Path file) throws IOException {
    Properties properties = new Properties();
    try (Reader reader = Files.newBufferedReader(file)) {
      properties.load(reader);
      return new Entry(
          Long.parseLong(properties.getProperty("pid", "")),
          Long.parseLong(properties.getProperty("start", "")),
          Path.of(properties.getProperty("mountPoint", "")),
          Path.of(properties.getProperty("stateDirectory", "")),
          Path.of(properties.getProperty("memoryDirectory", "")),
          Path.of(properties.getProperty("controlSocket", "")),
          Boolean.parseBoolean(properties.getProperty("ownsCluster")),
          Long.parseLong(properties.getProperty("lentBytes", "0")));
    } catch (NoSuchFileException | CharacterCodingException | IllegalArgumentException e) {
      return null;
    }
  }
}
