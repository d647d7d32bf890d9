package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.MetaDaemon;
import io.regionfs.daemon.OpenPorts;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.meta.ReplicaAddresses;
import io.regionfs.daemon.state.Directories;
import io.regionfs.metaserver.MetadataOptions;
import io.regionfs.model.UserInput;
import io.regionfs.monitor.WebPage;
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
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Starts a replica of a metadata service. */
@Command(
    name = "meta",
    sortOptions = false,
    synopsisSubcommandLabel = "[COMMAND]",
    description = {
      "Start a metadata service, or one replica of it, that nodes join with --meta.",
      "%nIt keeps names, attributes and placement, and knows which nodes live; no file's bytes pass"
          + " through it. Every change is on the disks of a majority before it is answered: of 3"
          + " replicas one may fail, of 5 two. Replicas are started in any order; the command"
          + " returns when its own listens. All must be there once, when the cluster is founded.%n"
    },
    footer = {
      "%nIt logs to regionfs.log in the state directory, and ends by SIGTERM: the process id is"
          + " printed, and is in the file 'lock' there.",
      "%nExamples:",
      "  One replica:",
      "  regionfs meta --listen 10.0.0.1:7470 --state-dir /var/lib/regionfs-meta",
      "  The second of three:",
      "  regionfs meta --id 2 --peers 1=10.0.0.1:7470,2=10.0.0.2:7470,3=10.0.0.3:7470 \\",
      "    --listen 10.0.0.2:7470 --state-dir /var/lib/regionfs-meta",
      "  Whether they are well:",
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
final class MetaCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--listen",
      paramLabel = "HOST[:PORT]",
      description =
          "Where nodes and replicas reach it (required); port 7470 by default. Replicas exchange"
              + " their log at the next port.")
  private @Nullable String listen;

  @Option(
      names = "--state-dir",
      paramLabel = "DIR",
      description = "Its log, snapshots and lock (required); one replica each.")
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
      description = "All replicas, this one too; the same list for each: 1, 3 or 5.")
  private List<String> peers = new ArrayList<>();

  @Option(
      names = "--join",
      description =
          "Wait to be taken in by the cluster of the other --peers: see regionfs meta add.")
  private boolean joins;

  @Option(
      names = "--election-timeout",
      paramLabel = "MS",
      description =
          "Milliseconds of a leader's silence after which another is elected. Default:"
              + " ${DEFAULT-VALUE}.",
      defaultValue = "1000")
  private long electionMillis;

  @Option(
      names = "--release-after",
      paramLabel = "SECONDS",
      description =
          "How long the directories that a lost host was changing wait for it, before others can use them again. Default: ${DEFAULT-VALUE}.")
  private String releaseAfter = Long.toString(MetadataOptions.DEFAULT_RELEASE_AFTER.toSeconds());

  @Option(
      names = "--lease-reads",
      description =
          "Answer questions without asking the other replicas, relying on this host's clock to run"
              + " evenly: faster, but wrong on machines that are suspended or migrated.")
  private boolean leaseReads;

  @Option(
      names = "--no-fsync",
      description =
          "Do not wait for the disk: if power fails, what was acknowledged may be lost or votes be"
              + " given twice. For tests.")
  private boolean withoutFsync;

  @Option(
      names = "--min-free",
      paramLabel = "SIZE",
      description =
          "Refuse changes while the state directory's disk has less free space: 1G, or 5%% of the"
              + " disk. Default: ${DEFAULT-VALUE}.",
      defaultValue = "64M")
  private String minFree = "64M";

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
      names = {"-f", "--foreground"},
      description = "Stay in the foreground and log to stderr.")
  private boolean foreground;

  @Mixin private final FabricOptions fabric = new FabricOptions();

  @Option(names = BackgroundProcess.OPTION, hidden = true)
  private boolean inBackground;

  @Override
  public Integer call() throws InterruptedException {
    MetaOptions options = options();
    Path state = Directories.makePrivate(options.stateDirectory());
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
      warn(OpenPorts.warning(options.listen().getAddress(), fabric.secret()));
      warn(WebPage.warning(options.page()));
    }
    return Main.DONE;
  }

  private static String statusCommand(MetaOptions options) {
    List<String> words =
        new ArrayList<>(List.of("meta", "status", "--meta", Addresses.text(options.listen())));
    if (options.secretFile() != null) {
      words.addAll(List.of("--secret-file", options.secretFile().toString()));
    }
    if (options.fabric().encrypts()) {
      words.add("--encrypt");
    }
    return Program.command(words.toArray());
  }

  private void warn(String warning) {
    if (spec != null && !warning.isEmpty()) {
      PrintWriter err = spec.commandLine().getErr();
      err.println("regionfs meta: " + warning);
      err.flush();
    }
  }

  private MetaOptions options() {
    try {
      if (listen == null || stateDirectory == null) {
        throw new IllegalArgumentException("--listen and --state-dir are required");
      }
      if ((id == null) != peers.isEmpty()) {
        throw new IllegalArgumentException("--id and --peers belong together: give both or none");
      }
      InetSocketAddress address = ReplicaAddresses.withRoomAbove(ofService(listen));
      Path state = stateDirectory.toAbsolutePath().normalize();
      int number = id == null ? 1 : ReplicaAddresses.id(id);
      return new MetaOptions(
          number,
          peers.isEmpty()
              ? ReplicaAddresses.single(number, address)
              : ReplicaAddresses.parse(peers, stateDirectory, this::warn),
          joins,
          address,
          state,
          Duration.ofMillis(electionMillis),
          Duration.ofSeconds(UserInput.seconds("--release-after", releaseAfter)),
          leaseReads,
          !withoutFsync,
          UserInput.size(minFree, () -> Capacities.filesystem(state)),
          metrics == null ? null : Addresses.http(metrics),
          page == null ? null : Addresses.http(page),
          fabric.request(),
          fabric.secretFile());
    } catch (IllegalArgumentException e) {
      String text = String.valueOf(e.getMessage());
      throw spec == null
          ? new CommandException(text)
          : new ParameterException(spec.commandLine(), text);
    }
  }

  /** An address to listen at, by default at port 7470. */
  private static InetSocketAddress ofService(String text) {
    InetSocketAddress address = Addresses.listen(text);
    return address.getPort() != 0
        ? address
        : new InetSocketAddress(address.getAddress(), Addresses.DEFAULT_PORT);
  }
}
