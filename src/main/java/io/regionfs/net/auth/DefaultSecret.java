package io.regionfs.net.auth;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.UserLabel;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file with the secret of those clusters of a user for which no other file is named.
 *
 * @param file where it belongs: in {@code /etc/regionfs} for root, else in {@code
 *     $XDG_CONFIG_HOME/regionfs} ({@code ~/.config}). {@code $REGIONFS_CONFIG_DIR} overrides both.
 * @param substitutes where it is if that file cannot be made. These are in directories in which all
 *     users can write, so they count only if they belong to the user.
 */
public record DefaultSecret(UserLabel user, Path file, List<Path> substitutes) {
  private static final Logger LOG = LoggerFactory.getLogger(DefaultSecret.class);
  private static final String NAME = "secret";
  private static final Path OF_ROOT = Path.of("/etc/regionfs");

  public static DefaultSecret ofThisProcess() {
    return of(System.getenv());
  }

  public static DefaultSecret of(Map<String, String> environment) {
    return of(UserLabel.of(Processes.ownUser()), environment);
  }

  static DefaultSecret of(UserLabel user, Map<String, String> environment) {
    Optional<Path> chosen = directoryIn(environment.get("REGIONFS_CONFIG_DIR"), user);
    if (chosen.isPresent()) {
      return new DefaultSecret(user, chosen.get().resolve(NAME), List.of());
    }
    List<Path> substitutes =
        Stream.of("/var/tmp", "/tmp", "/dev/shm")
            .map(shared -> Path.of(shared, "regionfs-secret-" + user.text()))
            .toList();
    Path file =
        directoryOf(user, environment).map(found -> found.resolve(NAME)).orElse(substitutes.get(0));
    return new DefaultSecret(user, file, substitutes);
  }

  /** User 0 of a user namespace is not root if /etc belongs to another user. */
  private static Optional<Path> directoryOf(UserLabel user, Map<String, String> environment) {
    if (user.uid() == 0 && user.owns(Path.of("/etc"))) {
      return Optional.of(OF_ROOT);
    }
    String home = environment.getOrDefault("HOME", System.getProperty("user.home", ""));
    return directoryIn(environment.get("XDG_CONFIG_HOME"), user)
        .or(() -> home.startsWith("/") ? Optional.of(Path.of(home, ".config")) : Optional.empty())
        .map(base -> base.resolve("regionfs"));
  }

  /** Empty for a directory of another user: su and sudo may pass on their caller's variables. */
  private static Optional<Path> directoryIn(@Nullable String variable, UserLabel user) {
    return Optional.ofNullable(variable)
        .filter(text -> text.startsWith("/"))
        .map(Path::of)
        .filter(directory -> Files.notExists(directory) || user.owns(directory.resolve(".")));
  }

  /** Empty if the user has none on this host. */
  public Optional<Path> find() {
    if (!substitutes.contains(file) && (Files.exists(file) || hasJustAppeared())) {
      return Optional.of(file);
    }
    return substitutes.stream().filter(user::owns).findFirst();
  }

  /** An NFS client remembers that a name is missing, until the directory is opened. */
  @SuppressWarnings("try") // opening it is all that is needed
  private boolean hasJustAppeared() {
    try (var _ = Files.newDirectoryStream(file.resolveSibling("."))) {
      return Files.exists(file);
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Of processes that call this at the same time, also on hosts that share a home, all get the same
   * secret. A substitute is copied to {@link #file} once that is possible, so that those hosts find
   * it.
   *
   * @throws IOException if it can be made nowhere
   */
  public Path findOrMake() throws IOException {
    List<String> failures = new ArrayList<>();
    for (Path place : Stream.concat(Stream.of(file), substitutes.stream()).distinct().toList()) {
      Optional<Path> found = find();
      if (found.filter(one -> one.equals(file) || one.equals(place)).isPresent()) {
        return found.get();
      }
      try {
        make(place, found.orElse(null));
        if (find().filter(place::equals).isPresent()) {
          return place;
        }
      } catch (IOException e) {
        LOG.info("Cannot make the secret {}: {}", place, e.toString());
        failures.add(e.getMessage());
      }
    }
    return find()
        .orElseThrow(() ->
            new IOException(
                "cannot make the secret file %s (%s): set REGIONFS_CONFIG_DIR to a directory of your own"
                    .formatted(file, String.join("; ", failures))));
  }

  /** Makes the directory of {@link #file}, if it is missing. */
  public void makeDirectory() throws IOException {
    makeDirectoryOf(file);
  }

  /** That of root also has the options of systemd's units, which are no secret. */
  private static void makeDirectoryOf(Path place) throws IOException {
    Path directory = place.resolveSibling(".").normalize();
    if (!Files.isDirectory(directory)) {
      String mode = directory.equals(OF_ROOT) ? "rwxr-xr-x" : "rwx------";
      Files.createDirectories(
          directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode)));
    }
  }

  /** A link is atomic on NFS too, replaces nothing, and shows no file that is half written. */
  private static void make(Path place, @Nullable Path original) throws IOException {
    makeDirectoryOf(place);
    Path draft = place.resolveSibling("." + place.getFileName() + "." + UUID.randomUUID());
    try {
      if (original == null) {
        SecretFile.create(draft);
      } else {
        DurableFiles.sync(Files.copy(original, draft));
      }
      SecretFile.check(draft); // some filesystems ignore the mode
      Files.createLink(place, draft);
      DurableFiles.sync(place.resolveSibling("."));
      LOG.info("Made the secret {}: hosts that join need a copy", place);
    } catch (FileAlreadyExistsException e) {
      LOG.debug("another process has made it", e);
    } finally {
      Files.deleteIfExists(draft);
    }
  }
}
