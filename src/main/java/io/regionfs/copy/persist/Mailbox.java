package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.OwnDirectories;
import io.regionfs.copy.archive.snapshot.Digest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A private directory in the mount, through which {@link Copiers} gives orders to the {@link
 * Copier} of each host. It belongs to one user, directory and target, and lies as high in the mount
 * as the user may write, out of the job's way. It holds no secrets.
 *
 * <pre>
 * HOST.copier     a copier runs there
 * HOST.call       asks whether it still does. The copier removes it
 * HOST.ID.order   its work. Removing the order withdraws it
 * HOST.ID.beat    rewritten each second, with the bytes so far
 * HOST.ID.answer  the files that are done
 * </pre>
 */
record Mailbox(Path path) {
  static final String PRESENCE = ".copier";
  static final String CALL = ".call";
  static final String ORDER = ".order";
  static final String BEAT = ".beat";
  static final String ANSWER = ".answer";

  private static final Set<PosixFilePermission> PRIVATE =
      PosixFilePermissions.fromString("rwx------");
  private static final Gson GSON = new Gson();

  /**
   * @param plan the key of the plan that names the files to be sent; empty: the files are to be
   *     loaded
   * @param files entries of a manifest
   * @param inodes of the reserved files, by name
   */
  record Order(String plan, List<JsonObject> files, Map<String, Long> inodes) {
    static Order of(String plan, List<Manifest.Entry> files, Map<String, Long> inodes) {
      return new Order(plan, files.stream().map(ManifestFormat::toJson).toList(), inodes);
    }
  }

  /**
   * @param done by name
   * @param problem why a file is not done; empty if all are, or if the job has caused it
   */
  record Answer(Map<String, Digest> done, String problem) {}

  record Beat(long number, long bytes) {}

  /** Empty if no copier has made one. */
  static Optional<Mailbox> find(Path directory, PersistTarget target) throws IOException {
    for (Path place : places(directory, target)) {
      if (isOurs(place)) {
        return Optional.of(new Mailbox(place));
      }
    }
    return Optional.empty();
  }

  static Mailbox make(Path directory, PersistTarget target) throws IOException {
    for (Path place : places(directory, target)) {
      if (!Files.exists(place, LinkOption.NOFOLLOW_LINKS)
          && Files.isWritable(place.resolveSibling(""))) {
        Files.createDirectories(place, PosixFilePermissions.asFileAttribute(PRIVATE));
      }
      if (isOurs(place)) {
        return new Mailbox(place);
      }
    }
    throw new IOException(
        directory + " is not below a writable directory of a RegionFS mount of 0.7.0 or later");
  }

  private static boolean isOurs(Path place) throws IOException {
    FileStat stat = AtSyscalls.statIfThere(AtSyscalls.AT_FDCWD, RawNames.of(place));
    return stat != null
        && stat.isDirectory()
        && stat.uid() == LibC.INSTANCE.getuid()
        && (stat.mode() & 077) == 0;
  }

  /** The highest first. The directory need not exist. */
  private static List<Path> places(Path directory, PersistTarget target) throws IOException {
    Path given = directory.toAbsolutePath();
    Path existing = given;
    while (!Files.exists(existing)) {
      existing = Objects.requireNonNull(existing.getParent());
    }
    Path real = existing.toRealPath().resolve(existing.relativize(given));
    List<Path> places = new ArrayList<>();
    for (Path at = existing.toRealPath();
        at != null && Files.isReadable(at) && !hostsAt(at).isEmpty();
        at = at.getParent()) {
      String name = word(LibC.INSTANCE.getuid() + " " + at.relativize(real) + " " + target);
      places.add(0, at.resolve(OwnDirectories.PREFIX + name));
    }
    return places;
  }

  static List<MountAttributes.Host> hostsAt(Path directory) throws IOException {
    try (Lineage opened = new Lineage(directory)) {
      return MountAttributes.hosts(opened.directory());
    }
  }

  /** Makes any text fit into a name. */
  static String word(String text) {
    return HexFormat.of().toHexDigits(Checksum.of(UTF_8.encode(text)));
  }

  static String presenceOf(String host) {
    return word(host) + PRESENCE;
  }

  boolean has(String name) {
    return Files.exists(path.resolve(name));
  }

  /** When a name has last come or gone; empty if the mailbox cannot be found. */
  Optional<FileTime> modified() {
    try {
      return Optional.of(Files.getLastModifiedTime(path));
    } catch (IOException e) {
      return Optional.empty(); // the listing reports it
    }
  }

  List<String> names() throws IOException {
    try (Stream<Path> all = Files.list(path)) {
      return all.map(one -> String.valueOf(one.getFileName())).toList();
    } catch (UncheckedIOException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  void put(String name, Object message) throws IOException {
    try {
      DurableFiles.replace(path.resolve(name), GSON.toJson(message).getBytes(UTF_8), false);
    } finally {
      remove(name + ".new");
    }
  }

  /** Empty also if the file is empty. */
  <T> Optional<T> get(String name, Class<T> type) throws IOException {
    try {
      return Optional.ofNullable(GSON.fromJson(Files.readString(path.resolve(name)), type));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (JsonParseException e) {
      throw new IOException(path.resolve(name) + " is damaged", e);
    }
  }

  /** Returns false if the name exists. */
  @CanIgnoreReturnValue
  boolean claim(String name) throws IOException {
    try {
      Files.createFile(path.resolve(name));
      return true;
    } catch (FileAlreadyExistsException e) {
      return false;
    }
  }

  /**
   * Returns false if the name stays. That does no harm, because nobody waits for it without a
   * deadline.
   */
  @CanIgnoreReturnValue
  boolean remove(String name) {
    return path.resolve(name).toFile().delete();
  }

  /** Removes the mailbox with all that is in it. A copier that lives makes it again. */
  void removeAll() {
    Stream.ofNullable(path.toFile().list()).flatMap(Stream::of).forEach(this::remove);
    remove("");
  }

  void withdraw(String order) {
    Stream.of(ORDER, BEAT, ANSWER).forEach(kind -> remove(order + kind));
  }

  /**
   * Tells an idle {@link Copier} when to list its mailbox. A listing takes several requests to the
   * node, but the kernel has the mailbox's modification time in its cache. For one thread.
   */
  static final class Watch {
    /** Two changes that are closer than this may have the same time. */
    static final Duration SETTLING = Duration.ofSeconds(1);

    /** For a time that does not change. It is shorter than the roll call of {@link Copiers}. */
    static final Duration LONGEST_PAUSE = Duration.ofSeconds(2);

    private Optional<FileTime> known = Optional.empty();
    private long changedNanos;
    private long listedNanos;

    /** The caller lists the mailbox if this returns true. */
    boolean needsListing(Optional<FileTime> modified, long nowNanos) {
      if (modified.isEmpty() || !modified.equals(known)) {
        known = modified;
        changedNanos = nowNanos;
      }
      boolean needs =
          nowNanos - changedNanos < SETTLING.toNanos()
              || nowNanos - listedNanos >= LONGEST_PAUSE.toNanos();
      listedNanos = needs ? nowNanos : listedNanos;
      return needs;
    }
  }
}
