package io.regionfs.copy.archive;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.DirectorySink.Place;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Loads an archive into a directory. Directories get their attributes last, because making files in
 * them changes their times, and may need rights that they do not give. A file that replaces another
 * is made under a temporary name, so the old one stays until the new one is complete. Of several
 * members with one name, as {@code tar -r} appends them, the last one counts.
 */
public final class TreeLoader implements AutoCloseable {
  private static final int MINE = 0700;
  private static final String OTHER_STRIPES =
      "it is not striped as it was: stripes need a RegionFS directory, and enough hosts for them and their replicas";

  private final int root;
  private final Parents parents;
  private final DirectorySink sink;
  private final ChangeTimes changeTimes;
  private final boolean isOnDisk;
  private final boolean overwrite;
  private final Progress progress;
  private final Attributes attributes = new Attributes();
  private final LoadedPlacement placement;
  private final OriginNames origins;
  private final ExistingDirectories existing;

  /** The last member of each directory, by path. A directory sorts before all that is below it. */
  private final NavigableMap<String, ArchivedFile> directories = new TreeMap<>();

  /** The paths that this load has made. A later member replaces these without being told to. */
  private final Set<String> made = new HashSet<>();

  /** Directories that evict in the archive, and that had files before the load. */
  private final Set<String> inUse = new HashSet<>();

  /** Existing directories of other users, whose attributes only those can set. */
  private final Set<String> foreign = new HashSet<>();

  /** Of the last file that needed one; the next one often needs the same. */
  private @Nullable TemporaryDirectory tempDirectory;

  /** By the names of their members. */
  private final Map<String, Reservation> reserved = new HashMap<>();

  private Map<String, String> homes = Map.of();
  private boolean requiresPlacement;

  /** Runs when the directories at the start of the members are made. */
  public interface Preparation {
    void run() throws IOException;
  }

  /**
   * @param directory its path
   * @param overwrite whether to replace files that are there
   */
  public TreeLoader(String directory, boolean overwrite, Progress progress) throws IOException {
    this.root = AtSyscalls.openDirectory(directory);
    this.parents = new Parents(root);
    this.sink = new DirectorySink(root, parents, true, progress);
    this.changeTimes = new ChangeTimes(ChangeTimes.of(sink));
    this.isOnDisk = MountAttributes.hosts(root).isEmpty();
    this.overwrite = overwrite;
    this.progress = progress;
    this.placement = new LoadedPlacement(root);
    this.origins = new OriginNames(root, progress);
    this.existing = new ExistingDirectories(progress);
    attributes.noteExisting(root, ".");
  }

  /** The directory was made for this load, so it has no mode of its own to keep. */
  public void onDirectoryMade() {
    made.add("");
  }

  public boolean isEmpty() throws IOException {
    return isEmpty(root, ".");
  }

  private static boolean isEmpty(int parent, String name) throws SystemCallException {
    int descriptor = AtSyscalls.open(parent, name, LibC.O_RDONLY | LibC.O_DIRECTORY, 0);
    try {
      return AtSyscalls.list(descriptor).isEmpty();
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }

  /**
   * Reads the whole archive without its files' bytes.
   *
   * @return the names of its files that are in the directory already
   * @throws ArchiveException if it is damaged or incomplete
   */
  public List<String> present(FileChannel archive) throws IOException {
    Members reader = new TarReader(archive, ArchiveSource.FILE, new Progress());
    List<String> present = new ArrayList<>();
    for (ArchivedFile file = reader.next(); file != null; file = reader.next()) {
      if (!file.isDirectory() && isPresent(file.name())) {
        present.add(file.name());
      }
    }
    return present;
  }

  public boolean isPresent(String path) {
    try {
      List<String> names = ArchivePaths.of(path);
      Integer parent = parentIfThere(names);
      return parent != null
          && AtSyscalls.statIfThere(parent, last(names)) != null
          && !CacheCopyRules.isOfOrigin(parent, last(names));
    } catch (IOException | IllegalArgumentException e) {
      return false; // it will not be loaded
    }
  }

  /** Null also if the way there leads through a symlink. */
  private @Nullable Integer parentIfThere(List<String> names) throws SystemCallException {
    try {
      return parents.of(names, false);
    } catch (SystemCallException e) {
      if (e.errno() == Errno.ENOTDIR.code()) {
        return null;
      }
      throw e;
    }
  }

  private static String last(List<String> names) {
    return names.isEmpty() ? "." : names.getLast();
  }

  /**
   * Loads the archive. Files that cannot be made are noted.
   *
   * @param archive the caller closes it
   * @throws ArchiveException if it is damaged or incomplete; what comes before is loaded
   */
  public void load(FileChannel archive, ArchiveSource source) throws IOException {
    load(new TarReader(archive, source, progress));
  }

  /** Makes the members. Those that cannot be made are noted. */
  public void load(Members reader) throws IOException {
    load(reader, Map.of(), () -> {});
  }

  /**
   * @param homes the hosts for some files, by the files' names
   * @param preparation may {@link #reserve} files, and has to fill or {@link #cancel} them
   */
  public void load(Members reader, Map<String, String> homes, Preparation preparation)
      throws IOException {
    this.homes = homes;
    boolean isPrepared = false;
    requiresPlacement = reader.requiresPlacement();
    try {
      for (ArchivedFile file = reader.next(); file != null; file = reader.next()) {
        if (!isPrepared && !file.isDirectory()) {
          isPrepared = true;
          preparation.run();
        }
        try {
          load(file, reader.contentsOf(file));
        } catch (SystemCallException e) {
          if (e.errno() == Errno.ENOSPC.code() || e.errno() == Errno.EDQUOT.code()) {
            throw e;
          }
          progress.problem(file.name(), e.getMessage());
        } catch (IllegalArgumentException | Members.DamagedException e) {
          progress.problem(file.name(), "it is not loaded: " + e.getMessage());
        }
      }
    } finally {
      List.copyOf(reserved.values()).forEach(this::cancel);
      removeStaging();
      finishDirectories();
    }
    changeTimes.order(() -> {});
  }

  /** Empty if that fails. The file is then loaded in its turn, which reports the reason. */
  public Optional<Reservation> reserve(ArchivedFile file) {
    try {
      List<String> names = ArchivePaths.of(file.name());
      int parent = parent(names);
      int directory = directoryFor(file, parent, names);
      String name = Reservation.nameFor(file);
      if (AtSyscalls.statIfThere(parent, name) != null) {
        AtSyscalls.remove(parent, name, false);
      }
      new NewFile(directory, name, true).close();
      Reservation reservation = new Reservation(file, AtSyscalls.stat(directory, name).inode());
      if (directory != parent) {
        AtSyscalls.rename(directory, name, parent, name, true);
      }
      reserved.put(file.name(), reservation);
      return Optional.of(reservation);
    } catch (SystemCallException | IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  public void cancel(Reservation reservation) {
    reserved.remove(reservation.file().name());
    reservation.remove(root, progress);
  }

  public boolean isReserved(ArchivedFile file) {
    return reserved.containsKey(file.name());
  }

  private void load(ArchivedFile file, ArchivedFile.Contents contents) throws IOException {
    List<String> names = ArchivePaths.of(file.name());
    int parent = parent(names);
    String path = String.join("/", names);
    existing.prepareFor(path, file, parent);
    if (origins.giveWay(file, path, parent, last(names))) {
      made.add(path);
    }
    if (file.isDirectory()) {
      makeDirectory(file, parent, names);
      origins.keepHiddenNames(file, path, existing.reachOf(path + "/."), parent, last(names));
      return;
    }
    FileStat old = AtSyscalls.statIfThere(parent, last(names));
    if (old != null && old.isDirectory()) {
      removeOwnDirectory(path, parent, last(names));
      old = null;
    }
    if (old != null && !mayReplace(path)) {
      throw new IllegalArgumentException("it is there already: --overwrite replaces it");
    }
    if (file.sameAs() != null) {
      link(file, file.sameAs(), old);
    } else {
      make(file, names, old != null, contents);
      changeTimes.onLoaded(path, file);
    }
    made.add(path);
    progress.onLoaded(file);
  }

  private boolean mayReplace(String path) {
    return overwrite || made.contains(path);
  }

  /** Only an empty directory of an earlier member gives way to a file. */
  private void removeOwnDirectory(String path, int parent, String name) throws SystemCallException {
    if (!made.contains(path)) {
      throw new IllegalArgumentException("a directory of this name is there");
    }
    AtSyscalls.remove(parent, name, true);
    made.remove(path);
    directories.remove(path);
  }

  private void make(
      ArchivedFile file, List<String> names, boolean replace, ArchivedFile.Contents contents)
      throws IOException {
    int parent = parent(names);
    Reservation filled = reserved.remove(file.name());
    int directory = parent;
    String name = Reservation.nameFor(file);
    if (filled == null || !filled.exists(root)) {
      directory = directoryFor(file, parent, names);
      // A writable cache may refuse to create LMDB's lock file, but lets it be renamed into place.
      boolean renames = replace || Name.dataFileOfLmdbLock(last(names)) != null;
      name = renames ? ArchivePaths.temporary() : last(names);
      sink.make(file, contents, directory, name);
    }
    EffectiveAccess reach = existing.reachOf(String.join("/", names));
    report(file, attributes.apply(file, reach, directory, name));
    if (file.isFile() && LoadedPlacement.lacksStripes(file, directory, name)) {
      progress.warning(file.name(), OTHER_STRIPES);
    }
    if (!name.equals(last(names)) || directory != parent) {
      sink.commit(file.name(), new Place(directory, name), new Place(parent, last(names)), replace);
    }
  }

  /** The descriptor of a directory in which a file gets its placement. */
  private int directoryFor(ArchivedFile file, int parent, List<String> names)
      throws SystemCallException {
    Map<String, String> own =
        file.isFile()
            ? placement.ofFile(file, names, homes.getOrDefault(file.name(), ""))
            : Map.of();
    if (own.isEmpty()) {
      return parent;
    }
    List<String> parentNames = names.subList(0, names.size() - 1);
    if (tempDirectory == null || !tempDirectory.serves(parentNames, own)) {
      removeStaging();
      tempDirectory = TemporaryDirectory.in(parent, ArchivePaths.temporary(), parentNames, own);
    }
    report(file, tempDirectory.failures());
    return tempDirectory.descriptor();
  }

  private void removeStaging() {
    if (tempDirectory != null) {
      tempDirectory.remove(progress);
      tempDirectory = null;
    }
  }

  private void report(ArchivedFile file, List<Attributes.Failure> failures) {
    for (Attributes.Failure failure : failures) {
      String text = failure.text();
      if (!requiresPlacement
          && (text.startsWith(PlacementAttributes.PREFIX) || foreign.contains(file.name()))) {
        progress.warning(file.name(), text);
      } else {
        progress.problem(file.name(), text);
      }
    }
  }

  private int parent(List<String> names) throws SystemCallException {
    try {
      Integer parent = parents.of(names, true);
      if (parent != null) {
        return parent;
      }
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOTDIR.code()) {
        throw e;
      }
    }
    throw new IllegalArgumentException("its name leads through a symlink or a file");
  }

  private void makeDirectory(ArchivedFile file, int parent, List<String> names)
      throws SystemCallException {
    String name = last(names);
    String path = String.join("/", names);
    FileStat old = AtSyscalls.statIfThere(parent, name);
    if (old != null && old.isDirectory() && origins.takeIfOfOrigin(file, path, parent, name)) {
      directories.put(path, file);
      progress.file(!path.isEmpty());
      return;
    }
    if (old != null && !old.isDirectory()) {
      if (!mayReplace(path)) {
        throw new IllegalArgumentException("a file of this name is there");
      }
      AtSyscalls.remove(parent, name, false);
      old = null;
    }
    if (old == null) {
      AtSyscalls.makeDirectory(parent, name, MINE);
      made.add(path);
    } else {
      if (isOnDisk && !made.contains(path)) {
        existing.add(path, file, parent, name);
      }
      if (old.uid() == LibC.INSTANCE.getuid()) {
        DirectorySink.unlock(old.mode(), parent, name); // until the load ends
      }
      if (LibC.INSTANCE.getuid() != 0 && old.uid() != LibC.INSTANCE.getuid()) {
        foreign.add(file.name());
      }
      attributes.noteExisting(parent, name);
    }
    if (old != null
        && !made.contains(path)
        && !EvictionAttributes.removing(file).isEmpty()
        && !isEmpty(parent, name)) {
      inUse.add(path);
    }
    report(file, Attributes.place(EvictionAttributes.protecting(file), parent, name));
    report(file, Attributes.place(placement.ofDirectory(file, names), parent, name));
    directories.put(path, file);
    changeTimes.onLoaded(path, file);
    progress.file(!path.isEmpty());
  }

  /**
   * Gives a file that is loaded already another name.
   *
   * @param old what has that name now
   */
  private void link(ArchivedFile file, String target, @Nullable FileStat old)
      throws SystemCallException {
    List<String> earlier = ArchivePaths.of(target);
    Integer directory = parentIfThere(earlier);
    FileStat there = directory == null ? null : AtSyscalls.statIfThere(directory, last(earlier));
    if (directory == null || there == null || there.isDirectory()) {
      throw new IllegalArgumentException(
          "it is another name of " + RawNames.shown(target) + ", which is not there");
    }
    if (old != null && old.inode() == there.inode() && old.filesystem() == there.filesystem()) {
      return;
    }
    List<String> names = ArchivePaths.of(file.name());
    int parent = parent(names);
    String name = old == null ? last(names) : ArchivePaths.temporary();
    sink.link(target, parent, name);
    if (old != null) {
      sink.commit(file.name(), new Place(parent, name), new Place(parent, last(names)), true);
    }
  }

  private void finishDirectories() {
    while (!directories.isEmpty()) {
      ArchivedFile directory = directories.pollLastEntry().getValue();
      try {
        List<String> names = ArchivePaths.of(directory.name());
        Integer parent = parentIfThere(names);
        if (parent != null && origins.has(String.join("/", names))) {
          finishInCache(directory, parent, names);
        } else if (parent != null) {
          letEvict(directory, parent, names);
          finish(directory, parent, names);
        }
      } catch (IOException e) {
        progress.problem(directory.name(), "" + e.getMessage());
      }
    }
  }

  private void finish(ArchivedFile directory, int parent, List<String> names)
      throws SystemCallException {
    String path = String.join("/", names);
    if (existing.has(path)) {
      report(directory, Attributes.applyExceptRights(directory, parent, last(names)));
      existing.restoreMode(path, parent, last(names));
    } else {
      report(directory, attributes.apply(directory, existing.reachOf(path), parent, last(names)));
    }
  }

  private void finishInCache(ArchivedFile member, int parent, List<String> names)
      throws IOException {
    ArchivedFile directory = origins.merged(member, String.join("/", names));
    if (origins.applyList(directory, parent, last(names))) {
      report(
          directory, attributes.apply(directory, EffectiveAccess.EVERYBODY, parent, last(names)));
    } else {
      Attributes.applyExceptRights(directory, parent, last(names))
          .forEach(failure -> progress.warning(directory.name(), failure.text()));
    }
  }

  /** An archive must not have files removed that it did not bring. */
  private void letEvict(ArchivedFile directory, int parent, List<String> names) {
    Map<String, String> removing = EvictionAttributes.removing(directory);
    String path = String.join("/", names);
    if (!inUse.contains(path)) {
      report(directory, Attributes.place(removing, parent, last(names)));
      return;
    }
    for (String attribute : removing.keySet()) {
      progress.warning(
          directory.name(),
          attribute + " is not loaded, as the directory had files before: set it with setfattr");
    }
  }

  @Override
  public void close() {
    sink.close();
    LibC.INSTANCE.close(root);
  }
}
