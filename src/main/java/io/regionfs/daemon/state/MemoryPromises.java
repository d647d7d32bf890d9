package io.regionfs.daemon.state;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds how much memory the other nodes on this machine may lend. It finds nodes with a tmpfs of
 * their own in the mount table, which shows those of all users. Other nodes are found only if this
 * user runs them.
 */
final class MemoryPromises {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryPromises.class);
  private static final Path LOCKS = Path.of("/proc/locks");
  private static final int LOCK_PROCESS_FIELD = 4;
  private static final int LOCK_FILE_FIELD = 5;

  private MemoryPromises() {}

  /**
   * Another node that lends memory.
   *
   * @param pid 0: the node has ended, so only the memory that its files use counts
   * @param budgetBytes the most that it lends
   */
  record Lender(Path memory, long pid, long budgetBytes, long usedBytes) {
    long takenBytes() {
      return pid == 0 ? usedBytes : Math.max(budgetBytes, usedBytes);
    }
  }

  /**
   * @param own the memory directory of the calling node, which is left out
   */
  static List<Lender> except(Path own, RunningMounts running) {
    Map<Path, Lender> found = new HashMap<>();
    for (RunningMounts.Entry entry : running.all()) {
      if (entry.isRunning()) {
        Path memory = entry.memoryDirectory();
        found.put(memory, new Lender(memory, entry.pid(), entry.lentBytes(), 0));
      }
    }
    Map<String, Long> holders = lockHolders();
    for (MountTable.Mount mount : MountTable.now().mounts()) {
      Path cluster = mount.mountPoint().getParent();
      if (isLent(mount) && cluster != null && cluster.getParent() != null) {
        Lender lender = of(mount.mountPoint(), cluster, holders);
        found.put(lender.memory(), lender);
      }
    }
    found.remove(own);
    return new ArrayList<>(found.values());
  }

  private static boolean isLent(MountTable.Mount mount) {
    Path base = mount.mountPoint().resolve("../..").normalize().getFileName();
    return mount.type().equals("tmpfs")
        && mount.mountPoint().endsWith(MemoryDirectory.OWN_FILES)
        && base != null
        && base.toString().startsWith("regionfs-");
  }

  private static Lender of(Path files, Path cluster, Map<String, Long> holders) {
    Path memory = cluster.resolve("..").normalize();
    try {
      FileStore store = Files.getFileStore(files);
      long total = store.getTotalSpace();
      Path lock = cluster.resolve("lock");
      String inode = ":" + Files.getAttribute(lock, "unix:ino");
      long pid =
          holders.entrySet().stream()
              .filter(holder -> holder.getKey().endsWith(inode))
              .mapToLong(Map.Entry::getValue)
              .findFirst()
              .orElse(0);
      return new Lender(memory, pid, total, total - store.getUnallocatedSpace());
    } catch (IOException e) {
      LOG.debug("{} is another user's", memory, e);
      return new Lender(memory, 0, 0, 0);
    }
  }

  /** The process that holds each lock, by the device and inode of the locked file. */
  private static Map<String, Long> lockHolders() {
    Map<String, Long> holders = new HashMap<>();
    try {
      for (String line : Files.readAllLines(LOCKS)) {
        String[] fields = line.trim().split("\\s+", -1);
        if (fields.length > LOCK_FILE_FIELD && fields[1].equals("POSIX")) {
          holders.put(fields[LOCK_FILE_FIELD], Long.parseLong(fields[LOCK_PROCESS_FIELD]));
        }
      }
    } catch (IOException | NumberFormatException e) {
      LOG.debug("nothing is known of locks", e);
    }
    return holders;
  }
}
