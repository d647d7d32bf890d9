package io.regionfs.cli.meta;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.options.FabricOptions;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.client.Addresses;
import io.regionfs.client.RpcTransports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.metadata.client.KnownMetaReplicas;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Gives the commands that administer replicas their options and connections. Mixed into each of
 * these commands.
 */
final class MetaReplicaAccess {
  /** Describes the parameter DIR. */
  static final String MOUNT =
      "A mount of the cluster; its secret is used. Default: the only mount.";

  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(
      names = "--meta",
      paramLabel = "HOST[:PORT]",
      split = ",",
      description =
          "One or more metadata replicas; the others are discovered. Default: the mount's"
              + " replicas and secret.")
  private List<String> metadata = new ArrayList<>();

  @Mixin private final FabricOptions fabric = new FabricOptions();

  private ClusterSecret secret = ClusterSecret.none();

  /** Makes calls to the replicas. */
  interface Use {
    int with(MetaReplicaClient replicas) throws InterruptedException;
  }

  /**
   * Calls the replicas of {@code --meta} or, without this option, those of a mount.
   *
   * @param mount the mount point; null: the only mount
   */
  int use(@Nullable Path mount, Use use) throws IOException, InterruptedException {
    List<InetSocketAddress> addresses = addresses(mount);
    try (RpcTransport transport = connect(addresses);
        MetaReplicaClient replicas = new MetaReplicaClient(transport, addresses)) {
      return use.with(replicas);
    }
  }

  /** Makes calls as a client of the metadata service. */
  interface MetadataUse {
    int with(MetadataClient metadata);
  }

  /** As {@link #use}, for calls that the service answers as a whole. */
  int useMetadata(@Nullable Path mount, MetadataUse use) throws IOException {
    List<InetSocketAddress> addresses = addresses(mount);
    try (RpcTransport transport = connect(addresses);
        KnownMetaReplicas replicas = KnownMetaReplicas.at(addresses, transport);
        MetadataClient metadata =
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                replicas,
                new MetadataClientOptions(ATTEMPT, PATIENCE))) {
      return use.with(metadata);
    } catch (FsException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * The default secret may be that of another cluster of the user. These commands send no files, so
   * they may go on without it if this cluster has none.
   */
  @MustBeClosed
  private RpcTransport connect(List<InetSocketAddress> addresses) throws IOException {
    FabricSelection selection = fabric.choose(Addresses.towards(addresses));
    secret = fabric.secret();
    if (secret.isPresent() && fabric.secretChoice().isUnsaid() && !fabric.request().encrypts()) {
      try (RpcTransport transport = RpcTransports.over(selection, secret);
          MetaReplicaClient replicas = new MetaReplicaClient(transport, addresses)) {
        if (replicas.isRefusedWith(RefusalReason.NO_SECRET.toClient())) {
          secret = ClusterSecret.none();
        }
      }
    }
    return RpcTransports.over(selection, secret);
  }

  /** Whether this command proves to the replicas that it knows the cluster's secret. */
  boolean hasSecret() {
    return secret.isPresent();
  }

  private List<InetSocketAddress> addresses(@Nullable Path mount) {
    if (!metadata.isEmpty() && mount != null) {
      throw WrongUsage.of(spec, "give --meta or a mount, not both");
    }
    if (metadata.isEmpty()) {
      return ofMount(mount);
    }
    return parsed(() -> Addresses.services(metadata, this::warn));
  }

  private void warn(String text) {
    CommandSpec command = Objects.requireNonNull(spec);
    command.commandLine().getErr().println(command.qualifiedName() + ": " + text);
  }

  private List<InetSocketAddress> ofMount(@Nullable Path mount) {

    if (mount == null
        && MountedNodes.ofThisUser().all().stream().noneMatch(RunningMounts.Entry::isRunning)) {
      throw new CommandException("give --meta, or a mount: no RegionFS is mounted by this user");
    }
    HostMessages.ServiceAccess reply = ChosenMount.of(mount).control().ask(ControlCommand.REPLICAS);
    fabric.adopt(reply);
    return reply.addresses().stream().map(Addresses::service).toList();
  }

  /** Parses a value of the command line. If it is wrong, this reports a wrong command line. */
  <T> T parsed(Supplier<T> reading) {
    try {
      return reading.get();
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
  }

  PrintWriter out() {
    return Objects.requireNonNull(spec).commandLine().getOut();
  }
}
