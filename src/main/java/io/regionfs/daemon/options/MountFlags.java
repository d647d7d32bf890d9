package io.regionfs.daemon.options;

import io.regionfs.base.model.UserInput;
import io.regionfs.fs.fuse.transport.Transport;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The options of {@code -o}, in the format of mount(8) and /etc/fstab.
 *
 * @param allowOther whether other users may use the mount
 * @param readOnly whether this mount allows no changes
 * @param timeout how long a call waits for a host or service that does not answer; null: without
 *     limit
 * @param transport how requests get from the kernel to the node
 * @param passThrough whether the kernel may use the memory of files itself, at their home
 * @param cache whether the kernel may cache other hosts' files under leases
 * @param coherence when mappings are brought up to date
 * @param twinBytes the most memory for twins; 0: it follows the host's
 * @param dirsync whether a change of names returns only when the metadata service has committed it
 * @param lifetime how long files live that are created through this mount
 * @param squash whose rights are reduced to those of the user nobody
 * @param readOnlyHost whether the whole node may change nothing, and lends no memory; then this
 *     mount is read-only, too
 * @param accessTimes whether reading moves a file's access time
 * @param replicas on how many hosts the bytes of files are that are made through this mount, unless
 *     their directory says something else
 * @param restart whether another process takes over the mount if its node ends unexpectedly
 * @param volumes whether containers get directories as their volumes
 * @param root what mounting gives the root directory
 * @param kernel options for the kernel or libfuse: nosuid, suid, nonempty, fsname=SOURCE …
 */
public record MountFlags(
    boolean allowOther,
    boolean readOnly,
    @Nullable Duration timeout,
    Transport transport,
    boolean passThrough,
    boolean cache,
    Coherence coherence,
    long twinBytes,
    Lifetime lifetime,
    boolean dirsync,
    Squash squash,
    boolean readOnlyHost,
    boolean accessTimes,
    int replicas,
    boolean restart,
    boolean volumes,
    RootAttributes root,
    List<String> kernel) {
  private static final boolean PASS_THROUGH = true;
  private static final Duration SOFT = Duration.ofSeconds(30);
  private static final String NON_EMPTY = "nonempty";
  private static final String READ_ONLY_HOST = "read_only_host";
  private static final String REPLICAS = "replicas=";
  private static final String NO_CACHE = "nocache";
  private static final String NO_ACCESS_TIMES = "noatime";

  /** What the mount table shows as the mount's source. */
  private static final String SOURCE = "fsname=";

  /** Options for the kernel, each with the one that it replaces. */
  private static final Map<String, String> KERNEL =
      Map.of(
          "nosuid", "suid", "suid", "nosuid", "nodev", "dev", "dev", "nodev", "noexec", "exec",
          "exec", "noexec", NON_EMPTY, "");

  /** Of those, what is so without them. */
  private static final Set<String> DEFAULTS = Set.of("exec");

  /** The options that users choose, for hints. One that ends with "=" needs a value. */
  public static final List<String> NAMES =
      List.of(
          ("allow_other ro rw atime noatime exec noexec suid nosuid dev nodev nonempty soft hard"
                  + " timeout= mode= uid= gid= replicas= sync dirsync coherent= twins= restart"
                  + " norestart volumes cache nocache passthrough nopassthrough transport="
                  + " lifetime= squash= read_only_host")
              .split(" "));

  /** Stands last, because {@link #parse} needs the other constants. */
  public static final MountFlags NONE = parse(List.of());

  public MountFlags {
    kernel = List.copyOf(kernel);
  }

  /**
   * @param options lists of options, separated by commas
   * @throws IllegalArgumentException if an option is unknown; the message names the first one
   */
  public static MountFlags parse(List<String> options) {
    boolean allowOther = false;
    boolean readOnly = false;
    boolean soft = false;
    Duration timeout = null;
    Transport transport = Transport.AUTO;
    boolean passThrough = PASS_THROUGH;
    boolean cache = true;
    Coherence coherence = Coherence.OPEN;
    long twinBytes = 0;
    Lifetime lifetime = Lifetime.FILE;
    boolean dirsync = false;
    Squash squash = Squash.NONE;
    boolean readOnlyHost = false;
    boolean accessTimes = true;
    int replicas = 1;
    boolean restart = false;
    boolean volumes = false;
    RootAttributes root = RootAttributes.NONE;
    Set<String> kernel = new LinkedHashSet<>();
    for (String option : GenericMountOptions.split(options)) {
      String name = option.split("=", 2)[0].replace('-', '_');
      if (name.equals("allow_other")) {
        allowOther = isOn(name, option);
      } else if (name.equals("ro") || name.equals("rw")) {
        readOnly = name.equals("ro") == isOn(name, option);
      } else if (name.equals(READ_ONLY_HOST)) {
        readOnlyHost = isOn(name, option);
      } else if (name.equals("atime") || name.equals(NO_ACCESS_TIMES)) {
        accessTimes = name.equals("atime") == isOn(name, option);
      } else if (name.equals("dirsync") || name.equals("sync")) {
        // What write(2) has written is in the memory of the file's home in any case.
        dirsync = isOn(name, option);
      } else if (option.startsWith("squash=")) {
        squash = Squash.parse(GenericMountOptions.value(option));
      } else if (option.startsWith(REPLICAS)) {
        replicas = UserInput.replicas(GenericMountOptions.value(option));
      } else if (name.equals("restart") || name.equals("norestart")) {
        restart = name.equals("restart") == isOn(name, option);
      } else if (name.equals("volumes")) {
        volumes = isOn(name, option);
      } else if (name.equals("soft")) {
        soft = isOn(name, option);
      } else if (name.equals("hard")) {
        soft = !isOn(name, option);
        timeout = soft ? timeout : null;
      } else if (option.startsWith("mode=")) {
        root = root.withMode(GenericMountOptions.value(option));
      } else if (option.startsWith("uid=")) {
        root = root.withOwner(GenericMountOptions.value(option));
      } else if (option.startsWith("gid=")) {
        root = root.withGroup(GenericMountOptions.value(option));
      } else if (option.startsWith("timeout=")) {
        timeout = seconds(GenericMountOptions.value(option));
      } else if (option.startsWith("transport=")) {
        transport = Transport.parse(GenericMountOptions.value(option));
      } else if (name.equals("passthrough") || name.equals("nopassthrough")) {
        passThrough = name.equals("passthrough") == isOn(name, option);
      } else if (name.equals("cache") || name.equals(NO_CACHE)) {
        cache = name.equals("cache") == isOn(name, option);
      } else if (option.startsWith("coherent=")) {
        coherence = Coherence.parse(GenericMountOptions.value(option));
      } else if (option.startsWith("twins=")) {
        twinBytes = twinBytes(GenericMountOptions.value(option));
      } else if (option.startsWith("lifetime=")) {
        lifetime = Lifetime.parse(GenericMountOptions.value(option));
      } else if (KERNEL.containsKey(option)) {
        kernel.remove(KERNEL.get(option));
        kernel.add(option);
      } else if (option.startsWith(SOURCE)) {
        kernel.removeIf(word -> word.startsWith(SOURCE));
        kernel.add(SOURCE + GenericMountOptions.value(option));
      } else if (!GenericMountOptions.hasNoEffect(option)) {
        GenericMountOptions.refuseImpossible(option);
        throw new UnknownMountOptionException(option);
      }
    }
    kernel.removeAll(DEFAULTS);
    return new MountFlags(
        allowOther,
        readOnly || readOnlyHost,
        soft && timeout == null ? SOFT : timeout,
        transport,
        passThrough,
        cache,
        coherence,
        twinBytes,
        lifetime,
        dirsync,
        squash,
        readOnlyHost,
        accessTimes,
        replicas,
        restart,
        volumes,
        root,
        List.copyOf(kernel));
  }

  /** A switch is on if it stands alone, or else as its value says. */
  private static boolean isOn(String name, String option) {
    return option.indexOf('=') < 0 || UserInput.isOn(name, GenericMountOptions.value(option));
  }

  private static long twinBytes(String text) {
    long bytes = UserInput.size(text);
    if (bytes < 16 << 20 || bytes > 1L << 40) {
      throw new IllegalArgumentException("twins '" + text + "' is not between 16M and 1T");
    }
    return bytes;
  }

  /** The room for twins. Their index takes a 150th of it from the heap, and must fit there. */
  public long twinRoom(long hostBytes, long heapBytes) {
    return Math.min(
        32 * heapBytes, twinBytes != 0 ? twinBytes : Math.max(FsOptions.TWIN_BYTES, hostBytes / 2));
  }

  private static Duration seconds(String text) {
    long seconds = UserInput.seconds("timeout", text);
    if (seconds < 1 || seconds > 1_000_000) {
      throw new IllegalArgumentException("timeout '" + text + "' is not between 1 and 1000000");
    }
    return Duration.ofSeconds(seconds);
  }

  /** With {@code coherent=none} pages stay until a refresh, which the page cache cannot allow. */
  public boolean usesPageCache() {
    return cache && coherence != Coherence.NONE;
  }

  /** Whether to mount over a directory that is not empty, which hides its contents. */
  public boolean nonEmpty() {
    return kernel.contains(NON_EMPTY);
  }

  /** Options that only root may use. fusermount would drop them silently. */
  public List<String> onlyForRoot() {
    return kernel.stream().filter(Set.of("suid", "dev")::contains).toList();
  }

  /** The options for libfuse and mount(2). */
  public List<String> forKernel() {
    List<String> words = new ArrayList<>();
    kernel.forEach(word -> words.add(word.replace("\\", "\\\\").replace(",", "\\,")));
    words.remove(NON_EMPTY); // it is passed separately
    if (readOnly) {
      words.add("ro");
    }
    return words;
  }

  /**
   * The options as one {@code -o} list, which {@link #parse} can read; empty if all have their
   * defaults.
   */
  public String text() {
    Set<String> words = new LinkedHashSet<>();
    for (String word : kernel) {
      words.add(
          word.startsWith(SOURCE) ? SOURCE + '"' + GenericMountOptions.value(word) + '"' : word);
    }
    words.addAll(root.words());
    if (allowOther) {
      words.add("allow_other");
    }
    if (readOnly) {
      words.add("ro");
    }
    if (timeout != null) {
      words.add("timeout=" + timeout.toSeconds());
    }
    if (transport != Transport.AUTO) {
      words.add("transport=" + transport.text());
    }
    if (passThrough != PASS_THROUGH) {
      words.add(passThrough ? "passthrough" : "nopassthrough");
    }
    if (!cache) {
      words.add(NO_CACHE);
    }
    if (restart) {
      words.add("restart");
    }
    if (volumes) {
      words.add("volumes");
    }
    if (dirsync) {
      words.add("dirsync");
    }
    if (squash != Squash.NONE) {
      words.add("squash=" + squash.text());
    }
    if (readOnlyHost) {
      words.add(READ_ONLY_HOST);
    }
    if (!accessTimes) {
      words.add(NO_ACCESS_TIMES);
    }
    if (replicas != 1) {
      words.add(REPLICAS + replicas);
    }
    if (lifetime != Lifetime.FILE) {
      words.add("lifetime=" + lifetime.text());
    }
    if (coherence != Coherence.OPEN) {
      words.add("coherent=" + coherence.text());
    }
    if (twinBytes != 0) {
      words.add("twins=" + twinBytes);
    }
    return String.join(",", words);
  }
}
