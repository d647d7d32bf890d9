package io.regionfs.daemon.state;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.HugePages;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.ServiceNotification;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.memory.store.image.MemoryImage;
import io.regionfs.memory.store.image.MemoryImageHeader;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a node's memory on a disk while the node is stopped ({@code --keep-on-disk}).
 *
 * <p>A copy counts only if the state directory has its number ({@link MemoryImageNote}). The number
 * goes before anybody can change the memory, so old bytes never come back. Without the option, a
 * node does this too, because a later one may have the option again.
 */
public final class MemoryImageStore implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryImageStore.class);

  /** Tells a node that is ending that its files are not needed any more. */
  private static final String UNWANTED = "unwanted";

  private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int REPORTS_PER_LOG = 10;

  /** How long one step may take, for systemd. */
  private static final Duration STEP = Duration.ofMinutes(2);

  private final NodeOptions node;
  private final NodeState state;
  private final @Nullable Path directory;
  private @Nullable MemoryImageNote note;

  /** Null until the memory can change. */
  private @Nullable LentMemoryOptions memory;

  private String cluster = "";
  private boolean failed;

  private MemoryImageStore(NodeOptions node, NodeState state, @Nullable MemoryImageNote note) {
    this.node = node;
    this.state = state;
    this.directory = node.keepOnDisk();
    this.note = note;
  }

  /** The user discards the files: a node that is writing them to a disk can stop. */
  private static final class UnwantedException extends IOException {
    private static final long serialVersionUID = 1;
  }

  /**
   * Reads the copy back, if the memory is gone and the copy has its last state. Then everything is
   * as after a restart of the process.
   *
   * @throws IOException or CommandException if the directory is another node's, or the copy cannot
   *     be used; nothing was changed then
   */
  public static MemoryImageStore open(NodeOptions node, NodeState state, RunningMounts running)
      throws IOException, InterruptedException {
    Path stateDirectory = node.stateDirectory();
    LongWork.end(stateDirectory);
    Files.deleteIfExists(stateDirectory.resolve(UNWANTED));
    MemoryImageStore copy = new MemoryImageStore(node, state, MemoryImageNote.in(stateDirectory));
    copy.checkOwner();
    copy.restore(running);
    copy.claim(); // a directory that cannot be used is noticed now, and not when the node ends
    return copy;
  }

  private void checkOwner() throws IOException {
    if (directory == null || !Files.isDirectory(directory)) {
      return;
    }
    MemoryImage copy = new MemoryImage(directory);
    try {
      for (MemoryImageHeader header : new MemoryImageHeader[] {copy.header(), copy.unfinished()}) {
        if (header != null && header.node() != state.key()) {
          throw new CommandException(
              directory
                  + " keeps the memory of another mount, "
                  + header.owner()
                  + ": give another --keep-on-disk; if it is the same mount, restore its state"
                  + " directory; if nobody needs it, "
                  + ShellQuoting.command("rm", "-f", copy.file(), copy.file() + ".new"));
        }
      }
    } catch (IOException e) {
      throw unusable(copy, e);
    }
  }

  private CommandException unusable(MemoryImage copy, IOException cause) {
    Path file = node.stateDirectory().resolve(MemoryImageNote.FILE);
    return new CommandException(
        DefaultDirectories.explain(cause)
            + ": restore it, or give up what it keeps: "
            + ShellQuoting.command("rm", "-f", copy.file(), file)
            + "; then files whose memory is gone read EIO",
        cause);
  }

  private void restore(RunningMounts running) throws IOException, InterruptedException {
    MemoryImageNote last = note;
    Path base = LentDirectory.base(node);
    if (last == null || last.copy() == 0 || isThere(base)) {
      return;
    }
    Path place = directory == null ? last.directory() : directory;
    MemoryImage copy = new MemoryImage(place);
    MemoryImageHeader header = copy.header();
    if (header == null || header.id() != last.copy()) {
      MemoryImageHeader begun = copy.unfinished();
      if (begun != null && begun.id() == last.copy()) {
        LOG.warn("{} was not finished when the host stopped", copy.file());
        last.remove(node.stateDirectory());
        note = null;
        return;
      }
      throw unusable(
          copy,
          new IOException(
              new MemoryImage(last.directory()).file()
                  + " is missing, which has the memory of this mount's files (is its disk mounted?)"));
    }
    if (directory == null) {
      throw new CommandException(
          "the memory of this mount's files is on disk: give "
              + ShellQuoting.command("--keep-on-disk", last.directory())
              + "; "
              + state.giveUp());
    }
    read(copy, header, base, running);
  }

  /** Whether an earlier process has left its memory, complete. */
  private static boolean isThere(Path base) throws IOException {
    if (!Files.isDirectory(base)) {
      return false;
    }
    try (var clusters = Files.newDirectoryStream(base, Files::isDirectory)) {
      for (Path one : clusters) {
        if (LentFiles.isComplete(one)) {
          return true;
        }
      }
    }
    return false;
  }

  private void read(MemoryImage copy, MemoryImageHeader header, Path base, RunningMounts running)
      throws IOException, InterruptedException {
    LentDirectory.checkPlace(node);
    long budget = budget(copy.file(), header.memoryBytes(), base, running);
    DefaultDirectories.makePrivate(base);
    Path memoryDirectory = base.resolve(header.cluster());
    MemoryDirectory.delete(memoryDirectory); // what an interrupted start has left
    String policy = node.hugePages().policy(HugePages.policyOf(node.memoryDirectory()));
    boolean done = false;
    try {
      RegionLocation place =
          RegionLocation.choose(memoryDirectory, node.flags().passThrough(), budget, policy);
      copy.read(
          memoryDirectory,
          place.files(),
          new Reports("reads the memory of its files from " + directory, header.fileBytes()));
      done = true;
      LOG.info("Read {} files back from {}", header.files(), copy.file());
    } catch (ClosedByInterruptException e) {
      throw interrupted(e);
    } catch (IOException e) {
      throw unusable(copy, e);
    } finally {
      LongWork.end(node.stateDirectory());
      if (!done) {
        MemoryDirectory.delete(memoryDirectory);
        KnownFiles.deleteIfEmpty(base);
      }
    }
  }

  private static InterruptedException interrupted(Exception cause) {
    var _ = Thread.interrupted();
    InterruptedException interrupted = new InterruptedException();
    interrupted.initCause(cause);
    return interrupted;
  }

  /** The most that the node will lend. */
  private long budget(Path file, long kept, Path base, RunningMounts running) throws IOException {
    String what = SizeFormat.format(kept) + " that " + file + " keeps";
    long wanted = node.memoryBytes();
    String least = ((kept + (1 << 20) - 1) >> 20) + "M";
    if (wanted != 0 && wanted < kept) {
      throw new CommandException(
          "--memory "
              + SizeFormat.format(wanted)
              + " is less than the "
              + what
              + ": give --memory "
              + least
              + " or more");
    }
    MemoryRoom room = MemoryRoom.of(0, MemoryPromises.except(base, running));
    long free = Files.getFileStore(node.memoryDirectory()).getUsableSpace();
    if (free < kept) {
      throw new CommandException(
          node.memoryDirectory()
              + " has "
              + SizeFormat.format(free)
              + " free, less than the "
              + what
              + ": make it larger, or give another --memory-dir");
    }
    if (room.bytes() < kept) {
      throw new CommandException(
          "there is no memory for the " + what + ": " + room.reason() + ": " + room.cure());
    }
    return wanted == 0 ? Math.max(kept, Math.min(free, room.bytes()) / 2) : wanted;
  }

  /** Makes the directory and marks it as this node's. */
  private void claim() throws IOException {
    if (directory == null) {
      return;
    }
    DefaultDirectories.makePrivate(directory);
    MemoryImage copy = new MemoryImage(directory);
    try {
      MemoryImageHeader begun =
          copy.unfinished(); // its number may still tell that it is not finished
      copy.claim(begun == null ? header(0) : begun);
    } catch (IOException e) {
      throw new CommandException(
          "cannot write to "
              + directory
              + ": "
              + DefaultDirectories.reason(e)
              + ": name another place",
          e);
    }
  }

  private MemoryImageHeader header(long id) throws IOException {
    String owner =
        "with the state directory " + node.stateDirectory() + " on " + Addresses.hostName();
    return MemoryImageHeader.begin(id, state.key(), owner, cluster);
  }

  /** Tells the user if the directory is no disk; empty: it may be one. */
  public String remark() throws IOException {
    boolean onTmpfs =
        directory != null
            && MountTable.now()
                .above(directory.toRealPath())
                .filter(mount -> mount.type().equals("tmpfs"))
                .isPresent();
    return onTmpfs ? directory + " is on a tmpfs, which a restart of the host empties" : "";
  }

  /**
   * From now on the memory can change, so the last copy must never be used again. It is deleted, to
   * free its room.
   */
  public void memoryChanges(LentMemoryOptions lent, String clusterId) throws IOException {
    MemoryImageNote last = note;
    if (directory != null) {
      note = new MemoryImageNote(directory, 0);
      note.write(node.stateDirectory());
      delete(new MemoryImage(directory), state.key());
    } else if (last != null) {
      last.remove(node.stateDirectory());
    }
    if (last != null && !last.directory().equals(directory)) {
      delete(new MemoryImage(last.directory()), state.key());
    }
    cluster = clusterId;
    memory = lent;
    claim();
  }

  /** Tells commands that the node is ending, because this may take long. */
  public void end() {
    if (memory != null && directory != null) {
      LongWork.begin(node.stateDirectory(), "is ending");
    }
  }

  /** Writes the copy. The memory must be closed before. */
  @Override
  public void close() throws IOException {
    LentMemoryOptions lent = memory;
    if (directory == null || lent == null) {
      return;
    }
    memory = null;
    if (!LentFiles.isComplete(lent.directory())) {
      delete(new MemoryImage(directory), state.key()); // no files are left
      Files.deleteIfExists(node.stateDirectory().resolve(MemoryImageNote.FILE));
      LongWork.end(node.stateDirectory());
      return;
    }
    boolean interrupted = Thread.interrupted(); // it would close the file
    try {
      write(directory, lent);
      LongWork.end(node.stateDirectory());
    } catch (UnwantedException e) {
      LOG.debug("stopped", e);
      LOG.info("The files are discarded, so {} gets no copy", directory);
      LongWork.end(node.stateDirectory());
    } catch (IOException e) {
      fail(directory, lent, e);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void write(Path place, LentMemoryOptions lent) throws IOException {
    long bytes = LentFiles.bytesOnDisk(lent.directory());
    Reports reports = new Reports("writes the memory of its files to " + place, bytes);
    reports.at(0);
    long free = Files.getFileStore(place).getUsableSpace();
    if (free < bytes) {
      throw new IOException(
          "it takes "
              + SizeFormat.format(bytes)
              + ", and "
              + SizeFormat.format(free)
              + " are free");
    }
    MemoryImage copy = new MemoryImage(place);
    MemoryImageHeader header = header(newId());
    copy.claim(header);
    new MemoryImageNote(place, header.id()).write(node.stateDirectory());
    copy.write(header, lent.directory(), lent.files(), reports);
    LOG.info("The memory of the files is also in {}", copy.file());
  }

  private static long newId() {
    return new SecureRandom().nextLong() | 1; // 0 is none
  }

  private void fail(Path place, LentMemoryOptions lent, IOException cause) {
    failed = true;
    String text =
        "the files are NOT in "
            + place
            + ": "
            + DefaultDirectories.explain(cause)
            + ". They are in "
            + lent.directory()
            + " until this host restarts: make room there, then mount and unmount again";
    LOG.error("{}", text, cause);
    LongWork.fail(node.stateDirectory(), text);
    try {
      new MemoryImageNote(place, 0).write(node.stateDirectory());
      claim(); // frees what was written
    } catch (IOException | CommandException e) {
      LOG.warn("Parts of the copy stay: {}", e.getMessage());
    }
  }

  /** Whether the memory could not be written to the disk. */
  public boolean hasFailed() {
    return failed;
  }

  /** Tells a node that is ending, or will soon, that its files are not needed any more. */
  public static void unwanted(Path stateDirectory) {
    try {
      Files.writeString(stateDirectory.resolve(UNWANTED), "");
    } catch (IOException e) {
      LOG.debug("the node writes the copy all the same", e);
    }
  }

  /** The copy that the next start would use, for display; empty: none. */
  public static String text(Path stateDirectory) {
    try {
      MemoryImageNote note = MemoryImageNote.in(stateDirectory);
      return note == null || note.copy() == 0 ? "" : ", and on disk in " + note.directory();
    } catch (IOException e) {
      LOG.warn("{}", e.getMessage());
      return "";
    }
  }

  /**
   * Deletes the copy of a node that gives up its files.
   *
   * @param identity null: it is not known
   * @return where there was one; null: nowhere
   */
  static @Nullable Path discard(Path stateDirectory, @Nullable Identity identity)
      throws IOException {
    Files.deleteIfExists(stateDirectory.resolve(UNWANTED));
    LongWork.end(stateDirectory);
    MemoryImageNote note;
    try {
      note = MemoryImageNote.in(stateDirectory);
    } catch (IOException e) {
      LOG.warn("A copy of the memory may stay on a disk: {}", e.getMessage());
      Files.deleteIfExists(stateDirectory.resolve(MemoryImageNote.FILE));
      return null;
    }
    if (note == null) {
      return null;
    }
    note.remove(stateDirectory);
    boolean there =
        delete(new MemoryImage(note.directory()), identity == null ? null : identity.key());
    return there ? note.directory() : null;
  }

  /**
   * Deletes what has a node's mark.
   *
   * @param key of the node; null: of any
   * @return whether there was a finished copy
   */
  private static boolean delete(MemoryImage copy, @Nullable Long key) {
    boolean there = false;
    try {
      MemoryImageHeader finished = copy.header();
      there = finished != null && (key == null || finished.node() == key);
      if (there) {
        copy.deleteFinished();
      }
      MemoryImageHeader unfinished = copy.unfinished();
      if (unfinished != null && (key == null || unfinished.node() == key)) {
        copy.deleteUnfinished();
      }
    } catch (IOException e) {
      LOG.warn("An old copy of the memory stays: {}", DefaultDirectories.explain(e));
    }
    return there;
  }

  /** Says once a second how far the work is. */
  private final class Reports implements MemoryImage.Listener {
    private final String work;
    private final long all;
    private long last = System.nanoTime() - REPORT_NANOS;
    private int count;

    Reports(String work, long all) {
      this.work = work;
      this.all = all;
    }

    @Override
    public void at(long bytes) throws IOException {
      if (Thread.currentThread().isInterrupted()) {
        throw new ClosedByInterruptException();
      }
      if (Files.exists(node.stateDirectory().resolve(UNWANTED))) {
        throw new UnwantedException();
      }
      if (System.nanoTime() - last < REPORT_NANOS) {
        return;
      }
      last = System.nanoTime();
      String text =
          work + ": " + SizeFormat.format(bytes) + " of " + SizeFormat.format(Math.max(bytes, all));
      LongWork.begin(node.stateDirectory(), text);
      ServiceNotification.busyFor(STEP);
      if (count++ % REPORTS_PER_LOG == 0) {
        LOG.info("This daemon {}", text);
      }
    }
  }
}
