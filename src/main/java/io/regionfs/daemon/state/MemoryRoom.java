package io.regionfs.daemon.state;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.memory.MemoryGroup;
import io.regionfs.base.posix.memory.MemoryInfo;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * How much memory a node can lend. Two things limit it:
 *
 * <ul>
 *   <li>the memory of the machine, less what other nodes lend;
 *   <li>the free memory of each memory cgroup that this process is in.
 * </ul>
 *
 * <p>Beyond these limits, the kernel would kill a process instead of reporting that the memory is
 * full.
 *
 * @param bytes the most that can be lent, including what this node's files already use
 * @param sureBytes the part of this that is available even when this node is busy and all other
 *     nodes lend as much as they may
 * @param ofGroup whether a memory cgroup sets the limit; false: the machine does
 * @param reason explains the limit, for display
 * @param cure says how to raise it, for display
 */
record MemoryRoom(long bytes, long sureBytes, boolean ofGroup, String reason, String cure) {
  /** Memory of an idle node: code, threads and a small heap. */
  private static final long IDLE = 110L << 20;

  /** Memory of a node with many requests at once, except its heap. */
  private static final long BUSY = 134L << 20;

  /**
   * The most heap that a busy node usually fills. A maximum of more than twice this is meant for
   * many names, and is seldom used up.
   */
  private static final long USUAL_HEAP = 128L << 20;

  private static final long LEAST = 1L << 20;
  private static final int SHARE = 4;
  private static final Path ROOT = Path.of("/");

  /**
   * How much the node will lend.
   *
   * @param remark what is not as the user has asked; empty: nothing
   * @param note explains a default, which is no trouble; empty: there is no need to
   */
  record Budget(long bytes, String remark, String note) {
    Budget(long bytes, String remark) {
      this(bytes, remark, "");
    }
  }

  /**
   * Finds the lowest of all limits.
   *
   * @param heldBytes what this node's files already use; it is charged to the cgroups already
   */
  static MemoryRoom of(long heldBytes, List<MemoryPromises.Lender> others) throws IOException {
    List<MemoryRoom> rooms = new ArrayList<>();
    rooms.add(ofMachine(others));
    long resident = residentBytes("self");
    long busy = BUSY + Math.min(Runtime.getRuntime().maxMemory() / 2, USUAL_HEAP);
    long passing = launcherBytes();
    for (MemoryGroup group : MemoryGroup.of(ROOT, "self")) {
      long promised =
          others.stream()
              .filter(other -> other.pid() != 0 && isIn(other.pid(), group))
              .mapToLong(other -> Math.max(0, other.budgetBytes() - other.usedBytes()))
              .sum();
      long free = group.freeBytes() + passing + resident - promised;
      rooms.add(
          new MemoryRoom(
              heldBytes + Math.max(0, free - IDLE),
              heldBytes + Math.max(0, free - busy),
              true,
              "memory cgroup "
                  + group.path()
                  + " has "
                  + SizeFormat.format(group.limitBytes())
                  + ", of which "
                  + SizeFormat.format(Math.max(0, group.usedBytes() - passing - resident))
                  + " are in use by others, and the daemon needs "
                  + SizeFormat.format(busy),
              group.cure(System.getenv())));
    }
    return rooms.stream().min(Comparator.comparingLong(MemoryRoom::bytes)).orElseThrow();
  }

  /**
   * Other nodes may never use all that they could lend. So at least a quarter of the memory that is
   * available now can be lent.
   */
  private static MemoryRoom ofMachine(List<MemoryPromises.Lender> others) throws IOException {
    Map<String, Long> known = MemoryInfo.read(ROOT);
    long all = known.getOrDefault("MemTotal", 0L) + known.getOrDefault("SwapTotal", 0L);
    long lent = others.stream().mapToLong(MemoryPromises.Lender::takenBytes).sum();
    long share = known.getOrDefault("MemAvailable", 0L) / SHARE;
    return new MemoryRoom(
        Math.max(all - lent, share),
        Math.max(0, all - lent),
        false,
        "this host has "
            + SizeFormat.format(all)
            + (lent == 0 ? "" : ", of which other mounts lend " + SizeFormat.format(lent)),
        lent == 0 ? "give it more" : "unmount others");
  }

  private static long kilobytes(String line) {
    return Long.parseLong(line.substring(line.indexOf(':')).replaceAll("\\D", "")) << 10;
  }

  private static boolean isIn(long pid, MemoryGroup group) {
    return MemoryGroup.of(ROOT, Long.toString(pid)).stream()
        .anyMatch(other -> other.limitFile().equals(group.limitFile()));
  }

  /** The memory of the command that started this process. It ends when this process is ready. */
  private static long launcherBytes() throws IOException {
    String parent =
        ProcessHandle.current().parent().map(process -> Long.toString(process.pid())).orElse("");
    Path command = Path.of("/proc", parent, "cmdline");
    return !parent.isEmpty() && Files.readString(command).contains("io.regionfs.cli.Main")
        ? residentBytes(parent)
        : 0;
  }

  private static long residentBytes(String process) throws IOException {
    return Files.readAllLines(Path.of("/proc", process, "status")).stream()
        .filter(line -> line.startsWith("RssAnon:"))
        .mapToLong(MemoryRoom::kilobytes)
        .sum();
  }

  /**
   * @param wantedBytes what the user asked for; 0: half of what is free
   * @param freeBytes free space in the memory directory
   * @throws CommandException if this is too much, and the node has no files yet
   */
  Budget budget(long wantedBytes, long freeBytes, long heldBytes) {
    if (wantedBytes == 0) {
      long room = ofGroup ? sureBytes : bytes;
      long half = Math.max(heldBytes, Math.min(freeBytes, room) / 2);
      if (half < LEAST) {
        throw new CommandException("there is no memory to lend: " + reason + ": " + cure);
      }
      return new Budget(half, "", ofGroup && room < freeBytes ? less(half, "") : "");
    }
    if (wantedBytes <= sureBytes) {
      return new Budget(wantedBytes, "");
    }
    String wanted = "--memory " + SizeFormat.format(wantedBytes);
    if (heldBytes > 0 || (wantedBytes <= bytes && sureBytes >= LEAST && ofGroup)) {
      long lent = Math.min(wantedBytes, Math.max(sureBytes, heldBytes));
      return new Budget(lent, less(lent, " instead of " + wanted));
    }
    if (wantedBytes <= bytes && !ofGroup) {
      return new Budget(wantedBytes, "lends what others may need: " + reason);
    }
    long most = ofGroup ? sureBytes : bytes;
    String fits = most < LEAST ? "" : "give --memory " + (most >> 20) + "M or less, or ";
    throw new CommandException(wanted + " does not fit: " + reason + ": " + fits + cure);
  }

  private String less(long lent, String instead) {
    return "lends " + SizeFormat.format(lent) + instead + ", as " + reason + " (" + cure + ")";
  }
}
