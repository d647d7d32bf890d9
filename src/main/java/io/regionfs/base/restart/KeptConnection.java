package io.regionfs.base.restart;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A supervisor's descriptor of a mount's connection to the kernel. It is copied from the watchdog,
 * or from the other supervisor while there is no watchdog. For that, each supervisor names its
 * descriptor in a file beside the {@link WatchdogNote}. Used by one thread.
 */
public final class KeptConnection implements AutoCloseable {
  private static final int NONE = -1;

  private final Path note;
  private final Path own;
  private int descriptor = NONE;

  /** The watchdog from which the descriptor was copied. */
  private long copiedFrom;

  private record Keeper(long pid, int descriptor) {}

  public KeptConnection(Path note, boolean ofStandIn) {
    this.note = note;
    this.own = file(note, ofStandIn);
  }

  private static Path file(Path note, boolean ofStandIn) {
    return Path.of(note + (ofStandIn ? ".stand-in" : ".supervisor"));
  }

  /** Whether a supervisor keeps the connection of the mount that has this note. */
  public static boolean exists(Path note) {
    return keeper(note).isPresent();
  }

  /** Whether a watchdog or a supervisor keeps the mount alive, even if no node serves it. */
  public static boolean outlivesNode(Path note) {
    return WatchdogNote.read(note).isHeld() || exists(note);
  }

  private static Optional<Keeper> keeper(Path note) {
    return Stream.of(false, true).flatMap(role -> read(file(note, role)).stream()).findFirst();
  }

  private static Optional<Keeper> read(Path file) {
    try {
      String[] words = Files.readString(file).split(" ", -1);
      long pid = Long.parseLong(words[0]);
      return words.length == 3
              && Processes.isRunning(pid, Long.parseLong(words[1]))
              && Files.readSymbolicLink(Path.of("/proc", words[0], "fd", words[2])).endsWith("fuse")
          ? Optional.of(new Keeper(pid, Integer.parseInt(words[2])))
          : Optional.empty();
    } catch (IOException | NumberFormatException e) {
      return Optional.empty();
    }
  }

  /** Returns whether it has made a new copy. */
  public boolean follow() throws IOException {
    WatchdogNote now = WatchdogNote.read(note);
    if (now.watchdog() != copiedFrom && now.isHeld()) {
      keep(now.copyConnection());
      copiedFrom = now.watchdog();
      return true;
    }
    Optional<Keeper> other = isOpen() ? Optional.empty() : keeper(note);
    if (other.isPresent()) {
      keep(Descriptors.copyFrom(other.get().pid(), other.get().descriptor()));
    }
    return other.isPresent();
  }

  private void keep(int copy) throws IOException {
    close();
    descriptor = copy;
    long pid = ProcessHandle.current().pid();
    Files.move(
        Files.writeString(Path.of(own + ".new"), pid + " " + Processes.startOf(pid) + " " + copy),
        own,
        StandardCopyOption.ATOMIC_MOVE);
  }

  public boolean isOpen() {
    return descriptor != NONE;
  }

  public int descriptor() {
    return descriptor;
  }

  /** {@link #follow} can open it again. */
  @Override
  public void close() {
    if (isOpen()) {
      LibC.INSTANCE.close(descriptor);
    }
    descriptor = NONE;
    copiedFrom = 0;
  }
}
