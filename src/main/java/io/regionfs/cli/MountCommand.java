package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.Node;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.Directories;
import io.regionfs.daemon.state.LogoutCleanup;
import io.regionfs.daemon.state.MountDirectory;
import io.regionfs.model.UserInput;
import io.regionfs.posix.Architecture;
import io.regionfs.posix.MountTable;
import io.regionfs.verbs.disni.Pinning;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Starts a node and mounts it. */
@Command(
    name = "mount",
    sortOptions = false,
    description = {
      "Mount RegionFS on a directory.",
      "%nStarts this host's node and returns when the mount is usable. The node lends this host's"
          + " memory and reaches other hosts'. Without --meta it is alone, or the first: it keeps"
          + " the cluster's metadata itself, on disk, and others join with --meta and its address;"
          + " its files are there again with the next mount. A mount"
          + " whose node was killed is replaced.%n"
    },
    footer = {
      "%n@FILE stands for the arguments in that file. It logs to regionfs.log in the state directory.",
      "%nExamples:",
      "  regionfs mount /mnt/region --listen 10.0.0.1           the first host",
      "  regionfs mount /mnt/region --meta 10.0.0.1:7470        the others",
      "  regionfs mount ~/region --memory 4G -o timeout=30"
    })
final class MountCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "DIR",
      description = "An empty directory to mount on; made if it is missing.")
  private Path directory = Path.of("");

  @Option(
      names = {"-f", "--foreground"},
      description = "Stay in the foreground and log to stderr; Ctrl-C unmounts.")
  private boolean foreground;

  @Option(
      names = "--meta",
      paramLabel = "HOST[:PORT]",
      split = ",",
      description =
          "The cluster to join: a metadata service, or the node that keeps the metadata (repeat, or"
              + " separate by commas). Default port: 7470.")
  private List<String> metadata = new ArrayList<>();

  @Option(
      names = "--listen",
      paramLabel = "HOST[:PORT]",
      description =
          "Where other hosts reach this node; the next port serves its memory. Default: the RDMA"
              + " device's address with --fabric verbs, else the address towards the metadata"
              + " service or 127.0.0.1; port 7470 or a free one.")
  private @Nullable String listen;

  @Option(
      names = "--memory",
      paramLabel = "SIZE",
      description =
          "The most memory to lend: 512M, 4G, or 50%% of the host's memory (of the cgroup's limit, if"
              + " that is lower). Default: half of the free space in the memory directory.")
  private @Nullable String memory;

  @Option(
      names = "--memory-dir",
      paramLabel = "DIR",
      description =
          "A tmpfs or hugetlbfs below which the node makes a directory for what it lends. Default:"
              + " ${DEFAULT-VALUE}.",
      defaultValue = "/dev/shm")
  private Path memoryDirectory = Path.of("/dev/shm");

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description =
          "Log, lock and identity of the node, one node each. Default: /var/lib/regionfs/NAME for"
              + " root, else ~/.local/state/regionfs/NAME, with NAME from the mount point.")
  private @Nullable Path stateDirectory;

  @Option(
      names = "--keep-on-disk",
      paramLabel = "DIR",
      description =
          "When the node is stopped, write the memory it lends to this directory on a disk, and"
              + " read it back at the next start if this host was restarted. Default: a restart of"
              + " the host empties the files.")
  private @Nullable Path keepOnDisk;

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "The node's name in the cluster. Default: the host's name.")
  private @Nullable String name;

  @Mixin private final FabricOptions fabric = new FabricOptions();

  @Option(
      names = "--pin",
      paramLabel = "on_demand|always",
      description =
          "Whether lent memory is locked while other hosts may reach it: never where the RDMA"
              + " device can do without (on_demand), or always. Default: ${DEFAULT-VALUE}.",
      defaultValue = "on_demand")
  private Pinning pinning = Pinning.ON_DEMAND;

  @Option(
      names = "--huge-pages",
      paramLabel = "auto|always|never",
      description =
          "What lent memory is made of: of pages, and what is dense of huge pages soon after, where"
              + " the node may (auto); of huge pages only, refusing a memory directory without"
              + " (always); or of pages only (never). Default: ${DEFAULT-VALUE}.",
      defaultValue = "auto")
  private HugePageUse hugePages = HugePageUse.AUTO;

  @Option(
      names = "--metrics-listen",
      paramLabel = "IP:PORT",
      description = "Answer Prometheus there, at /metrics. Default: nowhere.")
  private @Nullable String metrics;

  @Option(
      names = "--http",
      paramLabel = "IP:PORT",
      description =
          "Serve a page there that shows the cluster: hosts, memory, requests of the last hour,"
              + " busy files and trouble. Whoever reaches the port can read it. Default: nowhere.")
  private @Nullable String page;

  @Option(
      names = "--lifetime",
      paramLabel = "file|owner",
      description =
          "How long files live that are made in this mount: file, until they are unlinked"
              + " (default); owner, until the process that made them ends, as -o lifetime=owner."
              + " One file's attribute user.regionfs.lifetime changes it.")
  private @Nullable String lifetime;

  @Option(
      names = "--squash",
      paramLabel = "root|none",
      description =
          "With root, this host's root has only the rights of the user nobody, as with -o"
              + " squash=root: for hosts whose root is not to be the cluster's. Default: none.")
  private @Nullable String squash;

  @Option(
      names = "--read-only-host",
      description =
          "This host may read everything and change nothing, and lends no memory; other hosts"
              + " refuse its changes, too. As -o read_only_host.")
  private boolean readOnlyHost;

  @Option(
      names = "-o",
      paramLabel = "OPTS",
      preprocessor = LongOptionsInLists.class,
      description =
          "Mount options, separated by commas. Each long option can be one, as memory=4G. Others"
              + " are: allow_other (other users may use it; root's mounts allow it anyway), ro,"
              + " timeout=SECONDS (calls that wait for a host that is away fail then; else they"
              + " wait until it is back), soft (the same as timeout=30),"
              + " transport=auto|threads|spin|uring (how requests get here from the kernel),"
              + " passthrough, nopassthrough (the kernel uses the memory of this host's files"
              + " itself, or asks for every byte), nocache (the kernel does not cache other hosts'"
              + " files), coherent=open|notify|none (mappings are brought"
              + " up to date by opening and by locks; also soon after each change; or only by"
              + " 'regionfs refresh'), lifetime=file|owner, squash=root|none, read_only_host,"
              + " noatime (reading does not move access times), replicas=1|2|3 (on how many hosts"
              + " the bytes of new files are, unless the directory's attribute says something"
              + " else), dirsync or sync (a change of names is on the disks of the metadata service"
              + " when it returns, not up to a second later), suid and dev (set-user-id programs"
              + " and device files work; only root), noexec, nonempty (mount over a directory that"
              + " holds something).")
  private List<String> options = new ArrayList<>();

  @Option(names = BackgroundProcess.OPTION, hidden = true)
  private boolean inBackground;

  @Override
  public Integer call() throws InterruptedException {
    NodeOptions node = nodeOptions();
    if (!Architecture.refusal().isEmpty()) {
      throw new CommandException(Architecture.refusal());
    }
    Path state = Directories.makePrivate(node.stateDirectory());
    String logout = inBackground ? "" : LogoutCleanup.warningFor(node);
    if (!logout.isEmpty()) {
      say(logout);
    }
    if (foreground || inBackground) {
      return DaemonRunner.run(() -> Node.start(node), inBackground, state);
    }
    MountDirectory.check(node.mountPoint());
    WorkDisplay display = new WorkDisplay(state, this::say);
    MountRemoval.awaitEndOfLast(node.mountPoint(), state, display);
    String remark;
    Thread watch = display.watch();
    try {
      remark = BackgroundProcess.start(node.commandLine(), state).remark();
    } finally {
      watch.interrupt();
    }
    if (!remark.isEmpty()) {
      say(remark);
    }
    return Main.DONE;
  }

  private void say(String text) {
    if (spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      err.println("regionfs mount: " + text);
      err.flush();
    }
  }

  private NodeOptions nodeOptions() {
    Directories directories = Directories.ofThisProcess();
    Path mountPoint = Directories.mountPoint(directory, MountTable.now());
    try {
      if (lifetime != null) {
        options.add("lifetime=" + lifetime);
      }
      if (squash != null) {
        options.add("squash=" + squash);
      }
      if (readOnlyHost) {
        options.add("read_only_host");
      }
      MountFlags flags = MountFlags.parse(options);
      if (flags.readOnlyHost()) {
        checkReadOnlyHost();
      }
      List<InetSocketAddress> replicas = Addresses.services(metadata, this::say);
      return new NodeOptions(
          mountPoint,
          replicas,
          listen == null ? null : Addresses.listen(listen),
          memory == null ? 0 : UserInput.size(memory, () -> Capacities.memory(Path.of("/"))),
          memoryDirectory.toAbsolutePath().normalize(),
          hugePages,
          stateDirectory == null
              ? directories.state(mountPoint)
              : stateDirectory.toAbsolutePath().normalize(),
          keepOnDisk == null ? null : keepOnDisk.toAbsolutePath().normalize(),
          name == null ? null : checkedName(UserInput.strip(name)),
          fabric.request().with(pinning),
          fabric.secretFile(),
          metrics == null ? null : Addresses.http(metrics),
          page == null ? null : Addresses.http(page),
          flags);
    } catch (IllegalArgumentException e) {
      throw wrong(e.getMessage());
    }
  }

  private void checkReadOnlyHost() {
    if (metadata.isEmpty()) {
      throw new IllegalArgumentException(
          "a read-only host has no files of its own: give --meta with the cluster to read from");
    }
    if (memory != null) {
      throw new IllegalArgumentException("a read-only host lends no memory: leave out --memory");
    }
    if (keepOnDisk != null) {
      throw new IllegalArgumentException(
          "a read-only host lends no memory: leave out --keep-on-disk");
    }
  }

  private static String checkedName(String name) {
    if (!name.matches("[A-Za-z0-9._:@%+/-]{1,64}")) {
      throw new IllegalArgumentException(
          "'" + name + "' is not a name: 1 to 64 letters, digits and ._:@%+/-");
    }
    return name;
  }

  private RuntimeException wrong(@Nullable String message) {
    String text = String.valueOf(message);
    return spec == null
        ? new CommandException(text)
        : new ParameterException(spec.commandLine(), text);
  }
}
