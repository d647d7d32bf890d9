package io.regionfs.copy.archive.snapshot;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.EffectiveAccessTree;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.FileIdentity;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.StripedDirectories;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The state of a directory tree at one moment, taken while programs go on changing it.
 *
 * <p>If two sweeps over all files agree, the tree was so between them. A large tree is seldom quiet
 * for that long. So the names that were seen to change are <em>busy</em>: these few are swept until
 * they agree, between two sweeps of all others. Decision 62 has the reasons and the limits.
 */
public final class TreeSnapshot implements AutoCloseable {

  /** A search for a moment ends when it has used up both the sweeps and its time. */
  private static final int LEAST_SWEEPS = 50;

  private static final Duration EXACT_PATIENCE = Duration.ofSeconds(2);
  private static final Duration LOOSE_PATIENCE = Duration.ofSeconds(5);

  /** After so many sweeps with nothing but growth, the files are taken for independent logs. */
  private static final int MOST_GROWING_SWEEPS = 20;

  private final HeldTree tree;
  private final Workers workers;
  private final Progress progress = new Progress();
  private final Set<String> busy = new HashSet<>();
  private final List<Member> members = new ArrayList<>();
  private final RestlessDirectories restless;
  private int sweeps;
  private long momentNanos;
  private boolean isExact = true;

  /**
   * @param file without segments
   * @param contents of a regular file, at the first of its names
   */
  public record Member(ArchivedFile file, @Nullable HeldFile contents) {}

  /** Tells a file under any name, also from a later one that has got its inode number. */
  private record Original(FileIdentity identity, Instant modified) {
    Original(FileStat stat) {
      this(FileIdentity.of(stat), stat.modified());
    }
  }

  private TreeSnapshot(int root, Exclusions excluded, HoldPolicy policy, Workers workers) {
    this.tree = new HeldTree(root, excluded, policy, workers, progress);
    this.restless = new RestlessDirectories(tree);
    this.workers = workers;
  }

  /**
   * @param root the directory; the caller closes it
   * @throws FileChangedException if another attempt may succeed
   */
  @MustBeClosed
  public static TreeSnapshot take(int root, Exclusions excluded, HoldPolicy policy, Workers workers)
      throws IOException {
    TreeSnapshot snapshot = new TreeSnapshot(root, excluded, policy, workers);
    try {
      snapshot.tree.openAll();
      snapshot.sumAhead(root);
      snapshot.findMoment();
      snapshot.describe(root);
      return snapshot;
    } catch (FileChangedException e) {
      try (snapshot) {
        snapshot.onFailure(e);
      }
      throw e;
    } catch (IOException | RuntimeException e) {
      snapshot.close();
      throw e;
    }
  }

  /** Bytes that are the same before and after the moment are right, whatever the times say. */
  private void sumAhead(int root) throws IOException {
    workers.forEach(
        sampled(firstNames()),
        file -> {
          try {
            file.sum();
          } catch (IOException e) {
            HeldTree.requireRace(root, file.name(), e);
          }
        });
  }

  private Map<FileIdentity, HeldFile> firstNames() {
    Map<FileIdentity, HeldFile> first = new HashMap<>();
    tree.files().values().forEach(file -> first.putIfAbsent(FileIdentity.of(file.stat()), file));
    return first;
  }

  private static List<SampledFile> sampled(Map<FileIdentity, HeldFile> files) {
    return files.values().stream()
        .filter(SampledFile.class::isInstance)
        .map(SampledFile.class::cast)
        .toList();
  }

  private void findMoment() throws IOException {
    Set<Original> atStart = originals();
    restless.onHeld(tree.files().keySet());
    long deadline = System.nanoTime() + EXACT_PATIENCE.toNanos();
    try {
      do {
        sweepBusyNames(deadline);
        momentNanos = System.nanoTime();
      } while (!sweep(idleNames(), deadline).names().isEmpty());
    } catch (FileChangedException e) {
      findLooseMoment(atStart);
    }
  }

  private List<String> idleNames() {
    return tree.files().keySet().stream().filter(name -> !busy.contains(name)).toList();
  }

  /**
   * Takes the small entries of restless directories in one sweep, around which nothing else
   * changes.
   */
  private void findLooseMoment(Set<Original> atStart) throws IOException {
    isExact = false;
    sweeps = 0;
    long deadline = System.nanoTime() + LOOSE_PATIENCE.toNanos();
    boolean isFound = false;
    while (!isFound) {
      momentNanos = System.nanoTime();
      HeldTree.Changes changes = tree.compare(busy);
      boolean wereSmall = restless.explain(changes.others());
      Set<String> files = new HashSet<>(changes.others());
      files.retainAll(tree.files().keySet());
      tree.open(changes.others());
      note(changes, deadline);
      files.removeAll(tree.files().keySet());
      isFound =
          wereSmall
              && restless.explain(changes.others())
              && staysAsHeld(busy, files, deadline)
              && staysAsHeld(idleNames(), files, deadline)
              && keepsRenamed(atStart, deadline);
    }
    restless
        .names()
        .forEach(name ->
            progress.warning(
                name,
                "its names change without a pause, so its small files are not saved at one moment"));
  }

  /**
   * @param missed names that could not be opened again. A file that was only being rewritten must
   *     not be left out
   */
  private boolean staysAsHeld(Collection<String> names, Set<String> missed, long deadline)
      throws IOException {
    HeldTree.Changes changes = tree.compare(names);
    changes.grown().forEach(SampledFile::revertTo);
    boolean hasBytes =
        changes.others().stream()
            .noneMatch(name -> missed.contains(name) || lacksBytes(tree.files().get(name)));
    if (!hasBytes || !restless.explain(changes.others())) {
      note(changes, deadline);
      return false;
    }
    for (String name : changes.others()) {
      tree.dropIfGone(name);
    }
    return true;
  }

  /** Whether a file that has changed since it was held has no whole bytes from before that. */
  private static boolean lacksBytes(@Nullable HeldFile file) {
    return (file instanceof VersionedFile && !file.isOpen() && !file.isVerified())
        || (file instanceof SampledFile sampled && sampled.mayBeTorn());
  }

  private Set<Original> originals() {
    return tree.files().values().stream()
        .map(HeldFile::stat)
        .filter(FileStat::isFile)
        .map(Original::new)
        .collect(Collectors.toCollection(HashSet::new));
  }

  /** A file that is renamed during a loose sweep must not be missed under both of its names. */
  private boolean keepsRenamed(Set<Original> atStart, long deadline) throws IOException {
    Set<Original> absent = new HashSet<>(atStart);
    absent.removeAll(originals());
    if (absent.isEmpty()) {
      return true;
    }
    HeldTree.Changes changes = tree.compare(busy);
    changes.grown().forEach(SampledFile::revertTo);
    for (String name : changes.others()) {
      if (tree.statusNow(name)
          .filter(now -> absent.contains(new Original(now.stat())))
          .isPresent()) {
        note(changes, deadline);
        return false;
      }
    }
    return true;
  }

  /**
   * Files that keep growing get their sizes from a sweep before and after which nothing else has
   * changed. A further sweep shows that none of them was finished then, which a line in another one
   * could claim.
   */
  private void sweepBusyNames(long deadline) throws IOException {
    Map<SampledFile, SampledFile.Sample> earlier = Map.of();
    int growingSweeps = 0;
    while (true) {
      HeldTree.Changes changes = sweep(busy, deadline);
      if (changes.names().isEmpty()) {
        return;
      }
      growingSweeps = changes.others().isEmpty() ? growingSweeps + 1 : 0;
      boolean allGoOn = changes.grown().keySet().containsAll(earlier.keySet());
      if (growingSweeps >= (allGoOn ? 3 : MOST_GROWING_SWEEPS)) {
        changes.grown().forEach(SampledFile::revertTo);
        earlier.forEach(SampledFile::revertTo);
        return;
      }
      earlier = changes.grown();
    }
  }

  private HeldTree.Changes sweep(Collection<String> names, long deadline) throws IOException {
    HeldTree.Changes changes = tree.sweep(names);
    note(changes, deadline);
    return changes;
  }

  private void note(HeldTree.Changes changes, long deadline) throws FileChangedException {
    if (!changes.others().isEmpty()) {
      restless.onChanged(changes.others());
    }
    busy.addAll(changes.names());
    changes.others().forEach(name -> busy.add(ArchivePaths.parent(name)));
    busy.retainAll(tree.files().keySet());
    if (!changes.others().isEmpty()
        && ++sweeps > LEAST_SWEEPS
        && System.nanoTime() - deadline > 0) {
      throw new FileChangedException(changes.others().last(), "keeps changing");
    }
  }

  private void describe(int root) throws IOException {
    Map<FileIdentity, HeldFile> firstNames = firstNames();
    workers.forEach(
        sampled(firstNames),
        file -> {
          try {
            file.sumRest();
          } catch (SystemCallException e) {
            throw unreadable(root, file.name(), e);
          }
        });
    StripedDirectories striped = new StripedDirectories();
    for (HeldFile held : tree.files().values()) {
      ArchivedFile file = striped.mark(EffectiveAccessTree.closedIfTop(root, held.described()));
      String first = firstNames.getOrDefault(FileIdentity.of(held.stat()), held).name();
      if (file.type() == FileStat.SOCKET) {
        progress.warning(file.name(), "it is a socket, and is left out");
      } else if (file.isDirectory() || first.equals(file.name())) {
        members.add(new Member(file, file.isFile() ? held : null));
      } else {
        members.add(new Member(file.linkedTo(first), null));
        held.close();
      }
    }
  }

  /**
   * Adds files that were excluded because they never stop changing.
   *
   * @throws FileChangedException if one has lost its name meanwhile
   */
  public void addTorn(Collection<String> names) throws IOException {
    for (String name : names) {
      TornFile file = tree.openTorn(name);
      members.add(new Member(file.described(), file));
    }
    members.sort(Comparator.comparing(member -> member.file().name()));
  }

  static IOException unreadable(int root, String name, SystemCallException cause) {
    if (cause.errno() == Errno.EIO.code()) {
      return new LostFileException(root, name);
    }
    String remedy = "";
    if (cause.errno() == Errno.EMFILE.code()) {
      remedy =
          ": all files without a version are open at once, so raise 'ulimit -Hn' above their number";
    } else if (cause.errno() == Errno.ESTALE.code()) {
      remedy = ": it was probably removed while this host was cut off: persist again";
    }
    String shown = name.isEmpty() ? "the directory" : RawNames.shown(name);
    return new IOException(shown + " cannot be read: " + cause.getMessage() + remedy, cause);
  }

  /** Sorted by name. The first is the directory itself. */
  public List<Member> members() {
    return Collections.unmodifiableList(members);
  }

  /** The regular files, each under its first name. */
  public List<HeldFile> files() {
    return members.stream().map(Member::contents).filter(Objects::nonNull).toList();
  }

  public boolean hasDirectory(String name) {
    return tree.isDirectory(name);
  }

  /** Of all names. */
  public List<FileStatus> statuses() {
    return tree.files().values().stream().map(HeldFile::status).toList();
  }

  /** The time since the moment. */
  public Duration age() {
    return Duration.ofNanos(System.nanoTime() - momentNanos);
  }

  /** False if small files of directories that never rest were taken at other moments. */
  public boolean isExact() {
    return isExact;
  }

  /** Brings {@link HoldPolicy#changing} up to date. */
  public void onFailure(FileChangedException failure) throws IOException {
    tree.noteChanges(failure.name());
  }

  /** About what is left out. */
  public List<Progress.Warning> warnings() {
    return progress.warnings();
  }

  @Override
  public void close() {
    tree.close();
  }
}
