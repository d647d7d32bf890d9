package io.regionfs.cli.mount;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Architecture;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.Waiter;
import io.regionfs.cli.lookup.Deployments;
import io.regionfs.cli.options.Capacities;
import io.regionfs.cli.options.DiskCacheCheck;
import io.regionfs.cli.options.DiskCacheOptions;
import io.regionfs.cli.options.FabricOptions;
import io.regionfs.cli.options.FurtherAddresses;
import io.regionfs.cli.options.Hints;
import io.regionfs.cli.options.LongOptionsInLists;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.WorkDisplay;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.DaemonRunner;
import io.regionfs.cli.process.PageAnnouncement;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.client.Addresses;
import io.regionfs.client.ServiceProbe;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.Node;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.UnknownMountOptionException;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.LogoutCleanup;
import io.regionfs.daemon.state.MountDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.net.verbs.disni.Pinning;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Starts a node and mounts it. */
@Command(
    name = "mount",
    sortOptions = false,
    description = {
      "Mount RegionFS on a directory.",
      "%nStarts a daemon that lends this host's memory to the cluster, and returns when the"
          + " mount is usable. Without --meta, the daemon starts a new cluster and also runs its"
          + " metadata service. Other hosts then join with --meta and this host's address, and"
          + " need a copy of the secret that the daemon creates. Files survive an unmount. A"
          + " stale mount, whose daemon was killed, is replaced.%n"
    },
    footer = {
      "%nMount options for -o:",
      "  allow_other          give other users access; the default for root",
      "  ro, noexec, noatime  as for other filesystems",
      "  suid, dev            allow set-user-id programs, device files; root only",
      "  nonempty             mount on a directory that is not empty",
      "  timeout=SECONDS      stop waiting for an absent host; default: never",
      "  soft, hard           the same as timeout=30, and as no timeout",
      "  size=SIZE            the same as --memory",
      "  mode=, uid=, gid=    mode and owner of the root directory, on all hosts",
      "  replicas=1|2|3       keep new files on this many hosts, unless their",
      "                       directory has its own setting",
      "  dirsync, sync        commit directory updates before they return;",
      "                       default: within a second",
      "  coherent=MODE        when mappings show changes: at an open, at a lock",
      "                       and soon after a write (open), also after writes",
      "                       through a passthrough mapping (notify), or only",
      "                       at 'regionfs refresh' (none)",
      "  twins=SIZE           memory limit for copies of pages that programs may",
      "                       change; the default and the upper limit are half of",
      "                       the free memory, up to 32 times the Java heap",
      "  restart              if the daemon crashes, start another one: programs",
      "                       see a pause; needs Linux 6.9",
      "  volumes              for containers: a full quota gives ENOSPC, and only",
      "                       sealed files get passthrough",
      "  nocache              no page cache for other hosts' files",
      "  [no]passthrough      whether the kernel accesses local files directly",
      "  transport=NAME       how FUSE requests arrive: auto, threads, spin, uring",
      "  read_only_host       the same as --read-only-host",
      "%n@FILE reads more arguments from a file. The log is regionfs.log in the state"
          + " directory.",
      "%nExamples:",
      "  regionfs mount /mnt/regions --listen 10.0.0.1     the first host",
      "  regionfs mount /mnt/regions --meta 10.0.0.1:7470  the others",
      "  regionfs mount ~/regions --memory 25%% -o timeout=30"
    })
public final class MountCommand implements Callable<Integer> {
  private static final Duration SLOW_SERVICE = Duration.ofSeconds(90);

  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "DIR",
      description = "The mount point: an empty directory. It is created if necessary.")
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
          "The cluster to join: its metadata replicas, or its first host. Repeat the option,"
              + " or separate addresses by commas. Default port: 7470.")
  private List<String> metadata = new ArrayList<>();

  @Option(
      names = "--listen",
      paramLabel = "HOST[:PORT]",
      description =
          "The address at which other hosts reach this one. The port is for RPCs, and the next"
              + " port is for data. Default: the RDMA device's address with --fabric verbs, else the"
              + " address that routes to the metadata service, else 127.0.0.1. The default port is"
              + " 7470, or a free one if that is in use.")
  private @Nullable String listen;

  @Option(
      names = "--memory",
      paramLabel = "SIZE",
      description =
          "The maximum memory to lend: a size such as 512M or 4G, or a share such as 50%%. A"
              + " share refers to the host's memory, or to the cgroup's limit if that is lower."
              + " Default: half of the free space in the memory directory, or of the cgroup's free"
              + " memory if that is less.")
  private @Nullable String memory;

  @Option(
      names = "--memory-dir",
      paramLabel = "DIR",
      description =
          "A directory on a tmpfs that holds the lent memory. Default:" + " ${DEFAULT-VALUE}.",
      defaultValue = "/dev/shm")
  private Path memoryDirectory = Path.of("/dev/shm");

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description =
          "Holds the mount's identity, lock and log. Each mount needs its own. Default:"
              + " /var/lib/regionfs/NAME for root, else ~/.local/state/regionfs/NAME; NAME is"
              + " derived from the mount point.")
  private @Nullable Path stateDirectory;

  @Option(
      names = "--keep-on-disk",
      paramLabel = "DIR",
      description =
          "Write this host's files to this directory at unmount, and restore them after a"
              + " reboot. Default: a reboot loses their contents.")
  private @Nullable Path keepOnDisk;

  @Mixin private final DiskCacheOptions disk = new DiskCacheOptions();

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "This host's name in the cluster. Default: the hostname.")
  private @Nullable String name;

  @Mixin private final FurtherAddresses further = new FurtherAddresses();

  @Option(
      names = "--lanes",
      paramLabel = "1..16",
      description =
          "The number of connections per host and link. Default: 1 with RDMA. Over TCP, the"
              + " number grows with the load, up to one per 8 CPUs, and up to 8 on all links"
              + " together.")
  private @Nullable Integer lanes;

  @Mixin private final FabricOptions fabric = new FabricOptions();

  @Option(
      names = "--pin",
      paramLabel = "auto|on_demand|always",
      description =
          "When to pin memory that other hosts access. on_demand: only if the RDMA device has"
              + " no on-demand paging. auto: also if locked memory is unlimited. Default: ${DEFAULT-VALUE}.",
      defaultValue = "auto")
  private Pinning pinning = Pinning.AUTO;

  @Option(
      names = "--huge-pages",
      paramLabel = "auto|always|never",
      description =
          "auto: collapse full 2 MiB ranges into huge pages, where possible. always: use only"
              + " huge pages, and fail if the memory directory has none. Default: ${DEFAULT-VALUE}.",
      defaultValue = "auto")
  private HugePageUse hugePages = HugePageUse.AUTO;

  @Option(
      names = "--metrics-listen",
      paramLabel = "IP:PORT",
      description =
          "Serve Prometheus metrics at /metrics; 0.0.0.0:9100 listens on all addresses."
              + " Default: no metrics.")
  private @Nullable String metrics;

  @Option(
      names = "--http",
      paramLabel = "IP:PORT",
      description =
          "Serve a web page about the cluster at this address. The page's URL contains an"
              + " access token, and is printed at the start. Default: no page.")
  private @Nullable String page;

  @Option(
      names = "--lifetime",
      paramLabel = "file|owner",
      description =
          "file: new files live until they are unlinked (default). owner: they are removed"
              + " when the process that created them exits. The attribute user.regionfs.lifetime"
              + " sets this for one file.")
  private @Nullable String lifetime;

  @Option(
      names = "--squash",
      paramLabel = "root|none",
      description =
          "root: this host's root has only the permissions of nobody, as with root_squash in NFS."
              + " Default: none.")
  private @Nullable String squash;

  @Option(
      names = "--read-only-host",
      description =
          "This host can read all files, but cannot change anything, and lends no memory. The"
              + " other hosts enforce this.")
  private boolean readOnlyHost;

  @Option(
      names = "-o",
      paramLabel = "OPTS",
      preprocessor = LongOptionsInLists.class,
      description =
          "Mount options, separated by commas: those below, and every long option, as in"
              + " memory=4G.")
  private List<String> options = new ArrayList<>();

  @Option(names = BackgroundProcess.OPTION, hidden = true)
  private boolean inBackground;

  @Option(names = LaunchSpec.WAITER, hidden = true)
  private long waiter;

  @Option(names = LaunchSpec.AFTER_CRASH, hidden = true)
  private boolean afterCrash;

  @Option(names = LaunchSpec.AFTER_HANDOVER, hidden = true)
  private long recordsVersion;

  @Option(
      names = LaunchSpec.REPLICA_WORD,
      hidden = true,
      parameterConsumer = NodeWithMetaReplica.Word.class)
  private List<String> replicaWords = new ArrayList<>();

  @Option(names = LaunchSpec.AWAIT_SERVICE, hidden = true)
  private boolean awaitsService;

  @Override
  public Integer call() throws InterruptedException {
    NodeOptions node = nodeOptions();
    if (!Architecture.refusal().isEmpty()) {
      throw new CommandException(Architecture.refusal());
    }
    Path state = DefaultDirectories.makePrivate(node.stateDirectory());
    String logout = inBackground || waiter != 0 ? "" : LogoutCleanup.warningFor(node);
    if (!logout.isEmpty()) {
      say(logout);
    }
    if (!inBackground && waiter == 0 && node.disk() != null) {
      DiskCacheCheck.beforeMount(node.disk().directory(), this::say);
    }
    if (foreground || inBackground) {
      return serve(node, state);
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
    if (spec != null) {
      PageAnnouncement.print(state, spec.commandLine().getOut());
    }
    return ExitCodes.DONE;
  }

  private int serve(NodeOptions node, Path state) throws InterruptedException {
    boolean first = !inBackground && waiter == 0;
    LaunchSpec launch =
        new LaunchSpec(
            ThisProgram.words(),
            inBackground,
            first ? ProcessHandle.current().pid() : waiter,
            Deployments.of(node));
    if (first && node.flags().restart()) {

      Waiter.become(
          RunningMounts.forNode().watchdogNote(node.mountPoint()),
          launch.command(node.commandLine()));
      throw new CommandException("-o restart needs /bin/sh in the foreground");
    }
    DaemonRunner.Start alone = () -> start(node, launch);
    return DaemonRunner.run(
        replicaWords.isEmpty()
            ? alone
            : () -> NodeWithMetaReplica.start(replicaWords, node.mountPoint(), alone),
        inBackground,
        state);
  }

  private Node start(NodeOptions node, LaunchSpec launch) throws IOException, InterruptedException {
    if (recordsVersion != 0) {
      MountRecords.requireKnown(recordsVersion);
    }
    if (afterCrash || recordsVersion != 0) {
      return Node.succeed(node, launch, !afterCrash);
    }
    if (inBackground && node.disk() != null) { // an agent starts its node without the command
      // The node itself mends the directory, or reports it as a trouble.
      DiskCacheCheck.beforeMount(node.disk().directory(), warning -> {});
    }
    return Node.start(node, launch, awaitsService ? SLOW_SERVICE : ServiceProbe.PATIENCE);
  }

  private void say(String text) {
    if (spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      err.println("regionfs mount: " + text);
      err.flush();
    }
  }

  NodeOptions nodeOptions() {
    DefaultDirectories directories = DefaultDirectories.ofThisProcess();
    Path mountPoint = DefaultDirectories.mountPoint(directory, MountTable.now());
    try {
      HostFeatures.checkEnvironment();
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
          memory == null ? 0 : UserInput.memory(memory, () -> Capacities.memory(Path.of("/"))),
          memoryDirectory.toAbsolutePath().normalize(),
          hugePages,
          stateDirectory == null
              ? directories.claimState(mountPoint, this::say)
              : stateDirectory.toAbsolutePath().normalize(),
          keepOnDisk == null ? null : keepOnDisk.toAbsolutePath().normalize(),
          disk.request(mountPoint),
          name == null ? null : checkedName(UserInput.strip(name)),
          fabric
              .request()
              .with(pinning)
              .with(lanes == null ? further.links() : further.links().fixedAt(lanes)),
          fabric.secretChoice(),
          metrics == null ? null : Addresses.http(metrics),
          page == null ? null : Addresses.http(page),
          flags);
    } catch (UnknownMountOptionException e) {
      String hint = spec == null ? "" : Hints.forMountOption(e.word(), spec);
      throw WrongUsage.of(spec, e.getMessage() + hint);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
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
    if (disk.isGiven()) {
      throw new IllegalArgumentException(
          "a read-only host keeps nothing for the cluster: leave out --disk-cache");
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
}
