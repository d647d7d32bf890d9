package io.regionfs.jobs.agent;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.UserLabel;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.copy.staging.StagedInput;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The private directory with all that a host keeps for a cluster of {@code up}, except the lent
 * memory. Its name is {@code regionfs-up-UID-MOUNT-HOST}, where MOUNT is a hash of the mount point.
 *
 * <pre>
 * cluster.json   the {@link ClusterPlan}
 * input.json     the {@link StagedInput}
 * modes.json     the {@link UnfinishedDirectories}
 * secret
 * spare          room for the last plan, in case other programs fill the disk
 * node, replica  state directories
 * boot           the id of the boot in which the replica was started
 * lock           held by the agent that is at work
 * guard-PID      an agent that stays as a step of a Slurm job
 * restarts-N     how often that job had been requeued when the cluster began; absent: never
 * mount-point    there if an agent has made the mount point, and is to remove it
 * nonempty       written when the mount began to hide files in the mount point
 * program-SIZE   RegionFS, if it was brought along
 * </pre>
 *
 * <p>The host on which {@code up} ran has one without HOST, with only the plan.
 */
public record WorkDirectory(Path path) {
  /** Local to each host, which a home directory seldom is. */
  public static final Path DEFAULT_PARENT = Path.of("/tmp");

  private static final String PREFIX = "regionfs-up-";
  private static final String PLAN = "cluster.json";
  private static final String INPUT = "input.json";
  private static final String MODES = "modes.json";
  private static final String SPARE = "spare";
  private static final int SPARE_BYTES = 1 << 20;
  private static final String BOOT = "boot";
  private static final String NONEMPTY = "nonempty";
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final int OTHERS = 0077;
  private static final int TYPE = 0170000;
  private static final int DIRECTORY = 0040000;
  private static final int LONGEST_HOST = 32;

  /** The part of the name after the user's number. */
  public static String name(String mountPoint, String host) {
    boolean plain = host.length() <= LONGEST_HOST && host.matches("[A-Za-z0-9._-]*");
    return hash(mountPoint) + "-" + (plain ? host : hash(host));
  }

  private static String hash(String text) {
    UUID hash = UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
    return "%016x".formatted(hash.getLeastSignificantBits());
  }

  /** Where this host notes a cluster that it has started. */
  public static WorkDirectory ofNote(String mountPoint) {
    return in(DEFAULT_PARENT, mountPoint, "");
  }

  private static WorkDirectory in(Path parent, String mountPoint, String host) {
    return new WorkDirectory(user().fileIn(parent, PREFIX, "-" + name(mountPoint, host)));
  }

  /** The work directory of the node with this state directory, if {@code up} has started it. */
  public static Optional<WorkDirectory> ofNode(Path state) {
    return Optional.ofNullable(state.getParent())
        .filter(parent -> String.valueOf(parent.getFileName()).startsWith(PREFIX))
        .map(WorkDirectory::new)
        .filter(work -> work.node().equals(state) && work.hasPlan());
  }

  /** Where a member has its work directory, on its own host. */
  public static WorkDirectory ofMember(ClusterPlan plan, String host) {
    return in(Path.of(plan.access().stateDirectory()), plan.mountPoint(), host);
  }

  /** The cluster of a note below this parent, or else of a member. Not that of a job. */
  public static Optional<ClusterPlan> knownPlan(Path parent, String mountPoint) throws IOException {
    String glob = PREFIX + user().glob() + "-" + name(mountPoint, "") + "*";
    for (Path path : new WorkDirectory(parent).entries(glob)) {
      WorkDirectory directory = new WorkDirectory(path);
      Optional<ClusterPlan> plan = directory.isOurs() ? directory.plan() : Optional.empty();
      if (plan.isPresent() && plan.get().job().isEmpty()) {
        return plan;
      }
    }
    return Optional.empty();
  }

  /** The clusters that this host has started, at any mount point. */
  public static List<ClusterPlan> notedPlans() throws IOException {
    return plansOf("-*-");
  }

  /** The same with those of which it is a member, unless they have another state directory. */
  public static List<ClusterPlan> knownPlans() throws IOException {
    return plansOf("-*");
  }

  private static List<ClusterPlan> plansOf(String glob) throws IOException {
    List<ClusterPlan> plans = new ArrayList<>();
    for (Path path : new WorkDirectory(DEFAULT_PARENT).entries(PREFIX + user().glob() + glob)) {
      WorkDirectory note = new WorkDirectory(path);
      if (note.isOurs()) {
        note.plan().ifPresent(plans::add);
      }
    }
    return plans;
  }

  private static UserLabel user() {
    return UserLabel.of(Processes.ownUser());
  }

  /** Anybody can make a directory or a link of this name in /tmp. */
  public boolean isOurs() throws IOException {
    try {
      Map<String, Object> found =
          Files.readAttributes(path, "unix:uid,mode", LinkOption.NOFOLLOW_LINKS);
      return Integer.valueOf(Processes.ownUser()).equals(found.get("uid"))
          && found.get("mode") instanceof Integer mode
          && (mode & (TYPE | OTHERS)) == DIRECTORY;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  public void make() throws IOException {
    DefaultDirectories.makePrivate(path, "give --state-dir");
    if (!isOurs()) {
      throw new CommandException(path + " is not a private directory of this user: remove it");
    }
  }

  public Optional<ClusterPlan> plan() throws IOException {
    return read(PLAN, ClusterPlan.class);
  }

  StagedInput input() throws IOException {
    return read(INPUT, StagedInput.class).orElse(StagedInput.NONE);
  }

  UnfinishedDirectories unfinished() throws IOException {
    return read(MODES, UnfinishedDirectories.class).orElse(UnfinishedDirectories.NONE);
  }

  void onDirectoriesFinished() throws IOException {
    Files.deleteIfExists(path.resolve(MODES));
  }

  private <T> Optional<T> read(String name, Class<T> type) throws IOException {
    try {
      String text = Files.readString(path.resolve(name));
      return Optional.of(Json.convert(Json.parseObject(text), type));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      throw new CommandException(
          path.resolve(name) + " is damaged: unmount with 'regionfs umount', and remove " + path,
          e);
    }
  }

  public void store(ClusterPlan plan) throws IOException {
    write(PLAN, plan);
  }

  void store(StagedInput input) throws IOException {
    write(INPUT, input);
  }

  /** Leaves the spare room to the plan. */
  void store(UnfinishedDirectories directories) throws IOException {
    if (directories.made().isEmpty() && directories.unlocked().isEmpty()) {
      onDirectoriesFinished();
    } else {
      replace(MODES, directories);
    }
  }

  private void write(String name, Object value) throws IOException {
    make(); // again, after a cleaner
    try {
      replace(name, value);
    } catch (IOException e) {
      if (!Files.deleteIfExists(path.resolve(SPARE))) {
        throw e;
      }
      replace(name, value);
    }
  }

  /** Durably: after a power failure, an empty file would keep the host from returning. */
  private void replace(String name, Object value) throws IOException {
    byte[] content = Json.write(value).getBytes(StandardCharsets.UTF_8);
    DurableFiles.replace(path.resolve(name), content, true);
  }

  /** Sets room aside, without which a full disk would stop the stage-out. */
  void reserveSpare() throws IOException {
    checkRoom(2 * SPARE_BYTES, "the cluster's state");
    Files.write(path.resolve(SPARE), new byte[SPARE_BYTES]);
  }

  /**
   * @throws CommandException if the disk has fewer bytes free
   */
  void checkRoom(long bytes, String user) throws IOException {
    long free = Files.getFileStore(path).getUsableSpace();
    if (free < bytes) {
      throw new CommandException(
          "%s has %s free, and %s needs %s: make room there, or give --state-dir"
              .formatted(
                  path.getParent(), SizeFormat.format(free), user, SizeFormat.format(bytes)));
    }
  }

  boolean hasPlan() {
    return Files.exists(path.resolve(PLAN));
  }

  Path secret() {
    return path.resolve("secret");
  }

  public Path node() {
    return path.resolve("node");
  }

  Path replica() {
    return path.resolve("replica");
  }

  /** To be called before the replica starts. */
  void noteBoot() throws IOException {
    DurableFiles.replace(path.resolve(BOOT), bootId(), true);
  }

  /**
   * Whether a replica's complete state is here. The replica does not sync its log and its votes, so
   * a reboot may have taken some.
   */
  boolean hasReplica() throws IOException {
    Path boot = path.resolve(BOOT); // a replica of 0.3.0 has none, and syncs
    return Files.isDirectory(replica())
        && (!Files.exists(boot) || Arrays.equals(Files.readAllBytes(boot), bootId()));
  }

  void deleteReplica() throws IOException {
    delete(replica());
  }

  private static byte[] bootId() throws IOException {
    return Files.isReadable(BOOT_ID) ? Files.readAllBytes(BOOT_ID) : new byte[0];
  }

  void noteRestarts(int restarts) throws IOException {
    if (restarts > 0) {
      Files.write(path.resolve("restarts-" + restarts), new byte[0]);
    }
  }

  /** Whether the cluster began before the last of so many restarts of its job. */
  boolean precedes(int restarts) {
    return restarts > 0 && !Files.exists(path.resolve("restarts-" + restarts));
  }

  Path mountPointMark() {
    return path.resolve("mount-point");
  }

  void noteHiddenFiles() throws IOException {
    Files.write(path.resolve(NONEMPTY), new byte[0]);
  }

  /** Null if the mount point was empty. */
  @Nullable FileTime hidesFilesSince() throws IOException {
    Path mark = path.resolve(NONEMPTY);
    return Files.exists(mark) ? Files.getLastModifiedTime(mark) : null;
  }

  /** This user's other work directories on the same host. */
  List<WorkDirectory> siblings() throws IOException {
    if (!Files.isReadable(path.resolveSibling(""))) {
      return List.of(); // hardened hosts let nobody list /tmp
    }
    return new WorkDirectory(path.resolveSibling(""))
        .entries(PREFIX + user().glob() + "-*").stream()
            .filter(other -> !other.equals(path))
            .map(WorkDirectory::new)
            .toList();
  }

  Path lock() {
    return path.resolve("lock");
  }

  /** In the order of their names; none if the directory is gone. */
  List<Path> entries(String glob) throws IOException {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(path, glob)) {
      entries.forEach(found::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    return found.stream().sorted().toList();
  }

  /** Deletes the cluster's state. The plan goes last, so that an interrupted removal is found. */
  void clear() throws IOException {
    for (Path entry :
        entries(
            "{secret,node,replica,guard-*,restarts-*,"
                + String.join(",", BOOT, INPUT, MODES, NONEMPTY, SPARE)
                + "}")) {
      delete(entry);
    }
    Files.deleteIfExists(path.resolve(PLAN));
  }

  public void delete() throws IOException {
    delete(path);
  }

  /** Follows no link. Another agent may delete the same files at the same time. */
  private static void delete(Path path) throws IOException {
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      for (Path entry : new WorkDirectory(path).entries("*")) {
        delete(entry);
      }
    }
    Files.deleteIfExists(path);
  }
}
