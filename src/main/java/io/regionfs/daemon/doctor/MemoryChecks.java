package io.regionfs.daemon.doctor;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.memory.MemoryGroup;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.LogoutCleanup;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Checks the memory to lend and the disk space for the state. */
record MemoryChecks(ExaminedMachine machine) {
  private static final long SMALL_MEMORY = 256L << 20;
  private static final long SMALL_GROUP = 512L << 20;
  private static final long SMALL_DISK = 256L << 20;
  private static final String HUGE_PAGES = "sys/kernel/mm/transparent_hugepage/shmem_enabled";

  List<Finding> examine() {
    return List.of(sharedMemory(), logout(), limit(), hugePages(), state(), temporaryState());
  }

  private Finding logout() {
    String warning = new LogoutCleanup(machine.root(), machine.uid()).warning(Path.of("/dev/shm"));
    return warning.isEmpty()
        ? Finding.ok("logout", "this user's files in /dev/shm survive a logout")
        : Finding.of("logout", Finding.Verdict.WARN, warning);
  }

  private Finding sharedMemory() {
    try {
      FileStore store = Files.getFileStore(machine.path("dev/shm"));
      String found =
          SizeFormat.format(store.getUsableSpace())
              + " free of "
              + SizeFormat.format(store.getTotalSpace())
              + " in /dev/shm ("
              + store.type()
              + ")";
      if (!Files.isWritable(machine.path("dev/shm"))) {
        return Finding.warn(
            "memory", "this user cannot write to /dev/shm", "give --memory-dir on another tmpfs");
      }
      return store.getUsableSpace() >= SMALL_MEMORY
          ? Finding.ok("memory", found)
          : Finding.warn(
              "memory",
              found + ": little to lend",
              "mount -o remount,size=50% /dev/shm; docker run --shm-size=4g; or --memory-dir on"
                  + " another tmpfs");
    } catch (IOException e) {
      return Finding.warn(
          "memory",
          "/dev/shm: " + DefaultDirectories.reason(e),
          "mount -t tmpfs tmpfs /dev/shm, or give --memory-dir on another tmpfs");
    }
  }

  /**
   * Lent memory is charged to the node's memory cgroup. Beyond the limit, the kernel kills
   * processes.
   */
  private Finding limit() {
    return tooSmallJob().orElseGet(this::freeOfLimit);
  }

  /** A host of a job runs up to four JVMs: {@code run}, an agent, a replica and a node. */
  Optional<Finding> tooSmallJob() {
    if (!machine.isInJob()) {
      return Optional.empty();
    }
    return MemoryGroup.of(machine.root(), "self").stream()
        .min(Comparator.comparingLong(MemoryGroup::limitBytes))
        .filter(group -> group.limitBytes() < SMALL_GROUP)
        .map(group ->
            Finding.fail(
                "memory limit",
                "the job has only %s on this host, and RegionFS needs %s beside its files"
                    .formatted(
                        SizeFormat.format(group.limitBytes()), SizeFormat.format(SMALL_GROUP)),
                group.cure(machine.environment())));
  }

  private Finding freeOfLimit() {
    Optional<MemoryGroup> narrowest =
        MemoryGroup.of(machine.root(), "self").stream()
            .min(Comparator.comparingLong(MemoryGroup::freeBytes));
    if (narrowest.isEmpty()) {
      return Finding.ok("memory limit", "no memory cgroup limits this process");
    }
    MemoryGroup group = narrowest.get();
    String found =
        SizeFormat.format(group.freeBytes())
            + " free of "
            + SizeFormat.format(group.limitBytes())
            + " in memory cgroup "
            + group.path();
    return group.freeBytes() >= SMALL_GROUP
        ? Finding.ok("memory limit", found)
        : Finding.warn(
            "memory limit",
            found + ": little to lend, as the daemon needs about 200 MiB",
            group.cure(machine.environment())
                + (machine.isInJob() ? "" : "; docker run --memory=2g"));
  }

  /** Huge pages are optional, so this is always OK. */
  private Finding hugePages() {
    Path file = machine.path(HUGE_PAGES);
    if (!Files.exists(file)) {
      return Finding.ok("huge pages", "this kernel has none for tmpfs");
    }
    try {
      String policy = Files.readString(file).strip();
      return Finding.ok(
          "huge pages",
          policy.contains("[deny]")
              ? "/" + HUGE_PAGES + " forbids them"
              : "used for large files if the mount is root's (see mount --huge-pages)");
    } catch (IOException e) {
      return Finding.ok("huge pages", "unknown: " + DefaultDirectories.reason(e));
    }
  }

  /** Checks the disk on which the metadata service of a mount writes its log. */
  private Finding state() {
    Path state =
        new DefaultDirectories(machine.uid(), machine.environment())
            .state(Path.of("/x"))
            .getParent();
    return disk("state", Objects.requireNonNull(state));
  }

  /** The same for {@code up} and {@code run}. */
  private Finding temporaryState() {
    return disk("state of run", Path.of("/tmp"));
  }

  private Finding disk(String check, Path state) {
    Path there = machine.path(state.toString().substring(1));
    while (!Files.exists(there) && there.getParent() != null) {
      there = there.getParent();
    }
    if (!Files.isWritable(there)) {
      return Finding.warn(check, "this user cannot write to " + state, "give --state-dir");
    }
    try {
      long free = Files.getFileStore(there).getUsableSpace();
      String found = SizeFormat.format(free) + " free for state in " + state;
      return free >= SMALL_DISK
          ? Finding.ok(check, found)
          : Finding.warn(
              check,
              found + ": below 64 MiB a metadata service refuses changes",
              "make room, or give --state-dir on another disk");
    } catch (IOException e) {
      return Finding.warn(check, state + ": " + DefaultDirectories.reason(e), "give --state-dir");
    }
  }
}
