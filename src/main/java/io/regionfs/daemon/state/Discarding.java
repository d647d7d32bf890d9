package io.regionfs.daemon.state;

import io.regionfs.base.posix.LibC;
import io.regionfs.client.ResourceCloser;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.metadata.server.raft.LogDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the files that a mount left when it ended or was killed. It only uses directories that
 * contain proof that they belong to RegionFS, and deletes only files that RegionFS makes.
 */
public final class Discarding {
  private static final Logger LOG = LoggerFactory.getLogger(Discarding.class);

  /**
   * Marks a directory of names that is being deleted, so that the missing files in it are not taken
   * for damage.
   */
  private static final String GIVEN_UP = "discarded";

  private final Path state;
  private final List<String> freed = new ArrayList<>();
  private final List<Path> left = new ArrayList<>();

  private Discarding(Path state) {
    this.state = state;
  }

  /**
   * The result.
   *
   * @param text says what was freed, for display
   * @param left files that RegionFS did not make, so they stay
   */
  public record Outcome(String text, List<Path> left) {}

  /**
   * @param memory the memory directory; null: the one in the mount's note, or the default
   * @throws CommandException if a process uses the files, or if the directory does not belong to a
   *     mount
   */
  public static Outcome of(Path stateDirectory, @Nullable Path memory) {
    Discarding discarding = new Discarding(stateDirectory);
    try {
      discarding.run(memory);
    } catch (IOException e) {
      throw new CommandException(
          "cannot remove all that " + stateDirectory + " keeps: " + DefaultDirectories.explain(e),
          e);
    }
    return new Outcome(
        discarding.freed.isEmpty()
            ? "nothing was kept by " + stateDirectory
            : "freed " + String.join(", and ", discarding.freed),
        List.copyOf(discarding.left));
  }

  private void run(@Nullable Path memory) throws IOException {
    Set<Path> places = new LinkedHashSet<>();
    if (memory != null) {
      places.add(memory);
    }
    places.add(new DefaultDirectories(LibC.INSTANCE.getuid(), System.getenv()).memory(state));
    if (!isOfNode()) {
      if (places.stream().noneMatch(Files::isDirectory)) {
        throw new CommandException(
            state
                + " is not the state directory of a mount, so nothing was removed: give the"
                + " --state-dir that it was mounted with");
      }
      free(places); // the state is lost, but only a node uses directories of these names
      return;
    }
    ResourceCloser held = new ResourceCloser();
    try (held) {
      held.add("state lock", lock());
      KeptFiles.in(state).ifPresent(kept -> places.add(kept.memory()));
      Identity identity = identity();
      if (identity != null && !identity.memory().isEmpty()) {
        places.add(Path.of(identity.memory()));
      }
      free(places);
      if (Files.isDirectory(state.resolve(KeptFiles.METADATA))) {
        freed.add("the metadata in " + state.resolve(KeptFiles.METADATA));
        left.addAll(names(state));
      }
      Path copy = MemoryImageStore.discard(state, identity);
      if (copy != null) {
        freed.add("their copy in " + copy);
      }
      KeptFiles.forgetNote(state);
      Files.deleteIfExists(state.resolve(MetaReplicasNote.FILE));
      Files.deleteIfExists(state.resolve(SecretNote.FILE));
      new PageLink(state).forget();
      if (identity == null) {
        Files.deleteIfExists(state.resolve(Identity.FILE));
      } else {
        identity.bare().keepInstead(identity, state);
      }
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // the caller gives it to lifetimes
  private StateLock lock() {
    return StateLock.take(state);
  }

  /**
   * Whether this is the state directory of a node. A damaged identity counts only if there is also
   * a file that only a node makes.
   */
  private boolean isOfNode() {
    return Files.exists(state.resolve(KeptFiles.NOTE))
        || Files.exists(state.resolve(KeptFiles.METADATA).resolve(MetaReplicaIdentity.FILE))
        || (Files.exists(state.resolve(Identity.FILE))
            && (identity() != null || StateLock.isIn(state)));
  }

  public static boolean isOfNode(Path stateDirectory) {
    return new Discarding(stateDirectory).isOfNode();
  }

  /** Null if the identity is missing or damaged. */
  private @Nullable Identity identity() {
    try {
      return Identity.find(state, "it goes with the files");
    } catch (IOException e) {
      LOG.debug("who the node was is not known", e);
      return null;
    }
  }

  private void free(Set<Path> places) throws IOException {
    for (Path place : places) {
      if (!Files.isDirectory(place)) {
        continue;
      }
      long files = LentFiles.count(place);
      left.addAll(LentDirectory.remove(place));
      if (files > 0) {
        freed.add("the memory of " + files + (files == 1 ? " file in " : " files in ") + place);
      }
    }
  }

  /** Finishes deleting the names, if that was interrupted. */
  static void finish(Path stateDirectory) throws IOException {
    if (Files.exists(stateDirectory.resolve(KeptFiles.METADATA).resolve(GIVEN_UP))) {
      names(stateDirectory);
    }
  }

  /**
   * Deletes the metadata of a mount. The next mount with this state directory starts without files.
   *
   * @return files that RegionFS did not make, so they stay
   */
  public static List<Path> names(Path stateDirectory) throws IOException {
    Path directory = stateDirectory.resolve(KeptFiles.METADATA);
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    Path givenUp = directory.resolve(GIVEN_UP);
    boolean own =
        Files.exists(givenUp)
            || Files.exists(directory.resolve(MetaReplicaIdentity.FILE))
            || LogDirectory.holdsState(directory.resolve(MetaReplicaIdentity.LOG));
    if (!own) {
      return KnownFiles.deleteIfEmpty(directory) ? List.of() : List.of(directory);
    }
    Files.writeString(givenUp, "");
    List<Path> foreign = new ArrayList<>(KnownFiles.remove(directory, Discarding::isOfNames));
    foreign.remove(givenUp);
    Files.deleteIfExists(givenUp);
    if (!Files.isSymbolicLink(directory)) {
      KnownFiles.deleteIfEmpty(directory);
    }
    return List.copyOf(foreign);
  }

  private static boolean isOfNames(Path relative) {
    Path log = Path.of(MetaReplicaIdentity.LOG);
    return relative.toString().matches("replica\\.properties(\\.new)?")
        || relative.equals(log)
        || (relative.startsWith(log) && LogDirectory.isOwn(log.relativize(relative)));
  }
}
