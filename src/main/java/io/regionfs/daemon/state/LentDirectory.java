package io.regionfs.daemon.state;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.memory.SpareMemory;
import io.regionfs.base.posix.mounts.HugePages;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.memory.store.files.PinDirectory;
import io.regionfs.memory.store.keys.MappingBudget;
import io.regionfs.net.verbs.DeviceLimits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory of the memory that a node lends. Below the directory that the user chose, each node
 * has its own, with a subdirectory for each cluster.
 *
 * <p>The files outlive the process as long as their names exist. When the node starts, it deletes
 * the files of other clusters. When it ends, it deletes its directory if no files are left.
 */
public final class LentDirectory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LentDirectory.class);

  /** A read-only host has no files, but the parts that keep them. */
  private static final long UNUSED_BYTES = 1L << 20;

  private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs", "devtmpfs");

  private final Path base;
  private final LentMemoryOptions options;
  private final String hugePages;
  private final boolean found;
  private final String refusal;
  private final String remark;
  private final String note;
  private volatile boolean removable;

  private LentDirectory(
      Path base,
      LentMemoryOptions options,
      String hugePages,
      boolean found,
      String refusal,
      String remark,
      String note) {
    this.base = base;
    this.options = options;
    this.hugePages = hugePages;
    this.found = found;
    this.refusal = refusal;
    this.remark = remark;
    this.note = note;
  }

  /**
   * @param state gets the path of the directory
   * @param running the other nodes on this host, which lend memory too
   * @param device limits of the RDMA device; null: the software device has none
   * @throws IOException if the memory directory cannot be used; the message names it
   */
  public static LentDirectory prepare(
      NodeOptions node,
      String clusterId,
      NodeState state,
      RunningMounts running,
      @Nullable DeviceLimits device)
      throws IOException {
    Path base = base(node);
    checkPlace(node);
    DefaultDirectories.makePrivate(base, "give --memory-dir on another tmpfs");
    boolean prepared = false;
    try {
      LentDirectory directory = prepare(node, base, clusterId, state, running, device);
      prepared = true;
      return directory;
    } finally {
      if (!prepared && KnownFiles.deleteIfEmpty(base.resolve(clusterId))) {
        KnownFiles.deleteIfEmpty(base);
      }
    }
  }

  /**
   * @throws IOException if there is no usable directory for the node's own one
   */
  static void checkPlace(NodeOptions node) throws IOException {
    if (!Files.isDirectory(node.memoryDirectory())) {
      throw new IOException(
          "memory directory "
              + node.memoryDirectory()
              + " does not exist: give another --memory-dir, or "
              + ShellQuoting.command("mkdir", node.memoryDirectory())
              + " on a tmpfs");
    }
    if (Files.getFileStore(node.memoryDirectory()).type().equals("hugetlbfs")) {
      throw new IOException(
          "memory directory "
              + node.memoryDirectory()
              + " is on hugetlbfs, which has no write(2): give a --memory-dir on a tmpfs, and"
              + " --huge-pages always");
    }
  }

  private static LentDirectory prepare(
      NodeOptions node,
      Path base,
      String clusterId,
      NodeState state,
      RunningMounts running,
      @Nullable DeviceLimits device)
      throws IOException {
    LentFiles.checkComplete(base.resolve(clusterId), state.giveUp());
    if (node.flags().readOnlyHost() && LentFiles.count(base) > 0) {
      throw new CommandException(
          "a read-only host lends no memory, but this one has files of an earlier mount in "
              + base
              + ": mount it without read_only_host and remove them, or give another --state-dir");
    }
    state.lends(base);
    MemoryDirectory.deleteOthers(base, clusterId);
    boolean found = Files.isDirectory(base.resolve(clusterId));
    long held =
        LentFiles.heldBytes(base.resolve(clusterId))
            + new PinDirectory(base.resolve(clusterId)).bytes();
    MemoryRoom room = MemoryRoom.of(held, MemoryPromises.except(base, running));
    long free = Files.getFileStore(node.memoryDirectory()).getUsableSpace();
    MemoryRoom.Budget fit =
        node.flags().readOnlyHost()
            ? new MemoryRoom.Budget(UNUSED_BYTES, "")
            : room.budget(node.memoryBytes(), free, held);
    long budget = fit.bytes();
    String policy = node.hugePages().policy(HugePages.policyOf(node.memoryDirectory()));
    RegionLocation place =
        RegionLocation.choose(base.resolve(clusterId), node.flags().passThrough(), budget, policy);
    String hugePages =
        HugePages.policyOf(
            Files.isDirectory(place.files()) ? place.files() : node.memoryDirectory());
    if (node.hugePages() == HugePageUse.ALWAYS && !HugePages.isHuge(hugePages)) {
      throw new IOException(
          "memory directory "
              + node.memoryDirectory()
              + " has no huge pages (huge="
              + hugePages
              + "): as root, mount -t tmpfs -o huge=always,size=SIZE tmpfs DIR, and --memory-dir"
              + " DIR");
    }
    PinBudget pins = PinBudget.of(budget, device, node.fabric());
    return new LentDirectory(
        base,
        new LentMemoryOptions(
            base.resolve(clusterId),
            place.files(),
            budget,
            node.hugePages() == HugePageUse.AUTO
                && HugePages.ARE_USEFUL
                && !hugePages.equals("never"),
            pins.bytes(),
            pins.registrations(),
            MappingBudget.OF_PROCESS.chunks()),
        hugePages,
        found,
        place.refusal(),
        Stream.of(
                fit.remark(),
                node.flags().readOnlyHost() ? "" : warningOfDisk(node.memoryDirectory()))
            .filter(text -> !text.isEmpty())
            .collect(Collectors.joining("; ")),
        fit.note());
  }

  /** Empty unless files, which cannot give way, could leave programs no room in /dev/shm. */
  public String warningOfSharedMemory() throws IOException {
    Path shared = Path.of("/dev/shm");
    if (!options.files().equals(options.directory())
        || options.budgetBytes() <= UNUSED_BYTES
        || !Files.isDirectory(shared)
        || !Files.getAttribute(shared, "unix:dev").equals(Files.getAttribute(base, "unix:dev"))) {
      return "";
    }
    long size = Files.getFileStore(shared).getTotalSpace();
    long most = SpareMemory.within(size, size).bytes();
    return options.budgetBytes() <= most
        ? ""
        : "files could fill /dev/shm (%s), which programs such as PyTorch's DataLoader need too: give --memory %dM or less, or --memory-dir on another tmpfs"
            .formatted(SizeFormat.format(size), most >> 20);
  }

  /** Empty if the directory is in memory. */
  static String warningOfDisk(Path directory) throws IOException {
    String type = Files.getFileStore(directory).type();
    return IN_MEMORY.contains(type)
        ? ""
        : "memory directory "
            + directory
            + " is on "
            + type
            + ", so the bytes of files are written there, and slowly: give a --memory-dir on a tmpfs";
  }

  /** The directory of this node. */
  public static Path base(NodeOptions node) {
    return DefaultDirectories.ofThisProcess().memory(node.memoryDirectory(), node.stateDirectory());
  }

  public Path base() {
    return base;
  }

  /** Whether the memory of an earlier run of this node in this cluster was there. */
  public boolean wasFound() {
    return found;
  }

  /** What is not as the user would want it, for display; empty: nothing. */
  public String remark() {
    return remark;
  }

  /** Why the default of the memory is small, for display; empty: it is not. */
  public String note() {
    return note;
  }

  /** Why the kernel must not use the files itself, for display; empty: it may. */
  public String passThroughRefusal() {
    return refusal;
  }

  /** How files whose home is this node are served, and why, for display. */
  public String passThroughText(boolean passesThrough) {
    if (passesThrough) {
      return "by the kernel itself (passthrough)";
    }
    return "by the daemon: "
        + (refusal.isEmpty() ? "passthrough needs Linux 6.9 and CAP_SYS_ADMIN" : refusal);
  }

  /** The huge-page policy of the directory's filesystem, as {@link HugePages} names it. */
  public String hugePages() {
    return hugePages;
  }

  public LentMemoryOptions options() {
    return options;
  }

  /** Notes, when the node ends, whether the files can be deleted. */
  public void settle(boolean nobodyNeedsIt) {
    removable = nobodyNeedsIt;
  }

  /** Deletes the directory if the files can be deleted. The memory must be closed before. */
  @Override
  public void close() throws IOException {
    if (removable) {
      remove(base);
    }
  }

  /**
   * Deletes a node's directory, except files that a process uses.
   *
   * @return what is left and does not belong to a node
   */
  public static List<Path> remove(Path base) throws IOException {
    MemoryDirectory.deleteOthers(base, "");
    MountRecords.discard(base);
    MountRecords.discardAppends(base);
    if (KnownFiles.deleteIfEmpty(base)) {
      return List.of();
    }
    try (Stream<Path> left = Files.walk(base)) {
      List<Path> files = left.filter(path -> !Files.isDirectory(path)).toList();
      LOG.warn("Left in {}: {}", base, files);
      return files.isEmpty() ? List.of(base) : files;
    }
  }
}
