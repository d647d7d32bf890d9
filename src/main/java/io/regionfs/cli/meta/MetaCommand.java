package io.regionfs.cli.meta;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.model.UserInput;
import io.regionfs.cli.options.Capacities;
import io.regionfs.cli.options.FabricOptions;
import io.regionfs.cli.options.FurtherAddresses;
import io.regionfs.cli.options.ValueSyntax;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.DaemonRunner;
import io.regionfs.cli.process.PageAnnouncement;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.MetaDaemon;
import io.regionfs.daemon.NoSecretWarning;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.meta.MetaReplicaAddresses;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.SecretNote;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.auth.ClusterSecret;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Starts a replica of a metadata service. */
@Command(
    name = "meta",
    sortOptions = false,
    synopsisSubcommandLabel = "[COMMAND]",
    description = {
      "Start or manage replicas of the metadata service.",
      "%nWithout a command, starts one replica and returns when it listens. The service"
          + " stores directories, attributes and placement, and tracks which hosts are up. File"
          + " contents do not pass through it. It commits each update to the disks of a majority"
          + " of its replicas, so 3 replicas tolerate one failure and 5 tolerate two. Replicas"
          + " can start in any order, but a new cluster needs all of them for its first start."
          + " Hosts join with 'mount --meta'.%n"
    },
    footer = {
      "%nThe log is regionfs.log in the state directory. To stop a replica, send SIGTERM"
          + " to the process whose id is in the file 'lock' there.",
      "%nExamples:",
      "  One replica:",
      "  regionfs meta --listen 10.0.0.1:7470 --state-dir /var/lib/regionfs-meta",
      "  The second of three:",
      "  regionfs meta --id 2 --peers 1=10.0.0.1:7470,2=10.0.0.2:7470,3=10.0.0.3:7470 \\",
      "    --listen 10.0.0.2:7470 --state-dir /var/lib/regionfs-meta",
      "  Check the replicas:",
      "  regionfs meta status --meta 10.0.0.1:7470"
    },
    commandListHeading = "%nCommands:%n",
    subcommands = {
      MetaStatusCommand.class,
      MetaAddCommand.class,
      MetaRemoveCommand.class,
      MetaTransferCommand.class,
      MetaReleaseCommand.class
    })
public final class MetaCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--listen",
      paramLabel = "HOST[:PORT]",
      description =
          "The address at which hosts and replicas reach this replica (required). The Raft"
              + " log uses the next port. Default port: 7470.")
  private @Nullable String listen;

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description =
          "Holds the Raft log, snapshots and lock (required). Each replica needs its own.")
  private @Nullable Path stateDirectory;

  @Option(
      names = "--id",
      paramLabel = "N",
      description = "This replica's number, from 1. Default: 1, the only one.")
  private @Nullable String id;

  @Option(
      names = "--peers",
      paramLabel = "ID=HOST[:PORT]",
      split = ",",
      description =
          "All 1, 3 or 5 replicas, including this one. Give each the same list. For a replica whose address changes,"
              + " write HOST as dns:NAME, here and in --listen and --meta.")
  private List<String> peers = new ArrayList<>();

  @Option(
      names = "--join",
      description = "Join the existing cluster of the other --peers: see 'regionfs meta add'.")
  private boolean joins;

  @Option(
      names = "--rejoin",
      description =
          "If this replica's state directory was lost, replace the former replica and join as a"
              + " new member, with the id N + 1000. The other replicas must form a majority. Give"
              + " this option to all replicas.")
  private boolean rejoins;

  @Option(
      names = "--election-timeout",
      paramLabel = "MS",
      description =
          "Elect a new leader after this many milliseconds without a heartbeat. Default:"
              + " ${DEFAULT-VALUE}.",
      defaultValue = "1000")
  private String electionTimeout = "";

  @Option(
      names = "--release-after",
      paramLabel = "SECONDS",
      description =
          "How long to wait for a lost host before its delegated directories, and the files"
              + " with its buffered writes, are released: see 'regionfs meta release'. Default:"
              + " ${DEFAULT-VALUE}.")
  private String releaseAfter = Long.toString(MetadataOptions.DEFAULT_RELEASE_AFTER.toSeconds());

  @Option(
      names = "--lease-reads",
      description =
          "Serve reads under a leader lease, without asking the other replicas. This is"
              + " faster, but unsafe on hosts that are suspended or migrated.")
  private boolean leaseReads;

  @Option(
      names = "--no-fsync",
      description =
          "Do not fsync the Raft log. A power failure can then lose committed updates, or let"
              + " a replica vote twice. For tests and temporary clusters.")
  private boolean withoutFsync;

  @Option(
      names = "--min-free",
      paramLabel = "SIZE",
      description =
          "Refuse updates while the state directory's disk has less than this much free space,"
              + " in addition to the space for a snapshot. Give a size such as 1G, or a share of the"
              + " disk such as 5%%. Default: ${DEFAULT-VALUE}.",
      defaultValue = "64M")
  private String minFree = "64M";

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
      names = {"-f", "--foreground"},
      description = "Stay in the foreground and log to stderr.")
  private boolean foreground;

  @Mixin private final FurtherAddresses further = new FurtherAddresses();

  @Mixin private final FabricOptions fabric = new FabricOptions();

  @Option(names = BackgroundProcess.OPTION, hidden = true)
  private boolean inBackground;

  @Override
  public Integer call() throws IOException, InterruptedException {
    MetaOptions options = options();
    Path state = DefaultDirectories.makePrivate(options.stateDirectory());
    if (foreground || inBackground) {
      return DaemonRunner.run(() -> MetaDaemon.start(options), inBackground, state);
    }
    BackgroundProcess.Started started = BackgroundProcess.start(options.commandLine(), state);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      out.println(
          "metadata service at "
              + Addresses.text(options.listen())
              + ", replica "
              + options.id()
              + ", process "
              + started.pid());
      if (!started.remark().isEmpty()) {
        out.println("it " + started.remark() + ": see " + statusCommand(options));
      }
      out.flush();
      if (!new SecretNote(state).exists()) {
        warn(
            NoSecretWarning.warning(
                SocketAddressText.resolve(options.listen()).getAddress(), ClusterSecret.none()));
      }
      PageAnnouncement.print(state, out);
    }
    return ExitCodes.DONE;
  }

  private static String statusCommand(MetaOptions options) {
    List<String> words =
        new ArrayList<>(List.of("meta", "status", "--meta", Addresses.text(options.listen())));
    words.addAll(options.secret().commandLine());
    if (options.fabric().encrypts()) {
      words.add("--encrypt");
    }
    return CommandHints.command(words.toArray());
  }

  private void warn(String warning) {
    if (spec != null && !warning.isEmpty()) {
      PrintWriter err = spec.commandLine().getErr();
      err.println("regionfs meta: " + warning);
      err.flush();
    }
  }

  /**
   * @param words a command line, which begins with {@code meta}
   */
  public static MetaOptions parse(List<String> words) {
    MetaCommand command = new MetaCommand();
    ValueSyntax.applyTo(new CommandLine(command))
        .parseArgs(words.subList(1, words.size()).toArray(String[]::new));
    return command.options();
  }

  public MetaOptions options() {
    try {
      if (listen == null || stateDirectory == null) {
        throw new IllegalArgumentException("--listen and --state-dir are required");
      }
      if ((id == null) != peers.isEmpty()) {
        throw new IllegalArgumentException("--id and --peers go together: give both or neither");
      }
      InetSocketAddress address = MetaReplicaAddresses.withRoomAbove(ofService(listen));
      Path state = stateDirectory.toAbsolutePath().normalize();
      int number = id == null ? 1 : MetaReplicaAddresses.id(id);
      return new MetaOptions(
          number,
          peers.isEmpty()
              ? MetaReplicaAddresses.single(number, address)
              : MetaReplicaAddresses.parse(peers, stateDirectory, this::warn),
          joins,
          rejoins,
          address,
          state,
          UserInput.time("--election-timeout", electionTimeout, ChronoUnit.MILLIS),
          Duration.ofSeconds(UserInput.seconds("--release-after", releaseAfter)),
          leaseReads,
          !withoutFsync,
          UserInput.size(minFree, () -> Capacities.filesystem(state)),
          metrics == null ? null : Addresses.http(metrics),
          page == null ? null : Addresses.http(page),
          fabric.request().with(further.links()),
          fabric.secretChoice());
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
  }

  /** An address to listen at, by default at port 7470. */
  private static InetSocketAddress ofService(String text) {
    return Addresses.withDefaultPort(
        SocketAddressText.named(UserInput.strip(text)).orElseGet(() -> Addresses.listen(text)));
  }
}
