package io.regionfs.daemon;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.meta.EmbeddedMetadata;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.daemon.state.NodeState;
import io.regionfs.daemon.state.SecretNote;
import io.regionfs.net.auth.DefaultSecret;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether a node or replica whose options say nothing uses the {@link DefaultSecret}.
 *
 * <pre>
 * its state                       the default file exists   it does not
 * new, and founds the cluster     uses it                   makes it
 * new, and joins                  uses it                   has none; the cluster may refuse it
 * of a cluster with a secret      uses it                   fails
 * of a cluster without a secret   has none                  has none
 * </pre>
 *
 * <p>A mount that is alone in its cluster counts as its founder at each start, because a new secret
 * cuts nobody off.
 *
 * @param patience how long a new replica waits for the file, which the first replica may be making
 *     on a host with the same home
 */
public record SecretDecision(DefaultSecret defaults, Duration patience) {
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final long POLL_MILLIS = 100;

  public static SecretDecision ofThisProcess() {
    return new SecretDecision(DefaultSecret.ofThisProcess(), PATIENCE);
  }

  /** For a node that starts. The caller has locked the state directory. */
  NodeOptions ofNode(NodeOptions options) throws IOException, InterruptedException {
    Path state = options.stateDirectory();
    if (options.secret().isUnsaid()
        && options.ownsCluster()
        && NodeState.hasCluster(state)
        && !hasUsedDefault(state)
        && EmbeddedMetadata.isAlone(state)) {
      return options.with(SecretChoice.of(defaults.findOrMake()));
    }
    return ofMount(options);
  }

  /** For a mount that may be in use, so that its secret must stay as it is. */
  public NodeOptions ofMount(NodeOptions options) throws IOException {
    if (!options.secret().isUnsaid()) {
      return options;
    }
    boolean encrypts = options.fabric().encrypts();
    // A supervisor has to start even if the node's identity is damaged.
    if (hasUsedDefault(options.stateDirectory())
        || NodeState.hasCluster(options.stateDirectory())) {
      return options.with(asBefore(options.stateDirectory(), encrypts));
    }
    return options.with(
        options.ownsCluster() ? SecretChoice.of(defaults.findOrMake()) : toJoin(encrypts));
  }

  private boolean hasUsedDefault(Path state) {
    return new SecretNote(state).exists() && defaults.find().isPresent();
  }

  SecretChoice ofReplica(MetaOptions options, MetaReplicaIdentity identity)
      throws IOException, InterruptedException {
    if (!options.secret().isUnsaid()) {
      return options.secret();
    }
    boolean encrypts = options.fabric().encrypts();
    if (!identity.clusterId().isEmpty()) {
      return asBefore(options.stateDirectory(), encrypts);
    }
    if (options.joins()) {
      return toJoin(encrypts);
    }
    return SecretChoice.of(makesSecret(options) ? defaults.findOrMake() : awaitFounder());
  }

  /**
   * Only one host may make it, because each would make another. With {@code --rejoin}, the cluster
   * may exist already.
   */
  private static boolean makesSecret(MetaOptions options) {
    var peers = options.peers().addresses();
    return peers.size() == 1
        || peers.values().stream().allMatch(SecretDecision::isOfThisHost)
        || (peers.firstKey() == options.id() && !options.rejoins());
  }

  private static boolean isOfThisHost(InetSocketAddress address) {
    return !address.isUnresolved() && Addresses.isFree(address.getAddress(), 0);
  }

  private Path awaitFounder() throws InterruptedException {
    long start = System.nanoTime();
    while (true) {
      Optional<Path> found = defaults.find();
      if (found.isPresent()) {
        return found.get();
      }
      if (System.nanoTime() - start > patience.toNanos()) {
        throw missing(
            "all replicas need the same secret",
            "if none has it yet, make it with "
                + CommandHints.command("secret", "new")
                + "; for a cluster without a secret, give --no-secret");
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private SecretChoice toJoin(boolean encrypts) {
    return encrypts
        ? toEncrypt()
        : defaults.find().map(SecretChoice::of).orElse(SecretChoice.UNSAID);
  }

  private SecretChoice asBefore(Path state, boolean encrypts) {
    if (!new SecretNote(state).exists()) {
      return encrypts ? toEncrypt() : SecretChoice.UNSAID;
    }
    return existing(
        "the cluster of " + state + " has a secret",
        "if no host has it any more, stop all, and make another with "
            + CommandHints.command("secret", "new"));
  }

  private SecretChoice toEncrypt() {
    return existing("--encrypt needs the cluster's secret", "");
  }

  private SecretChoice existing(String need, String otherwise) {
    return SecretChoice.of(defaults.find().orElseThrow(() -> missing(need, otherwise)));
  }

  private CommandException missing(String need, String otherwise) {
    return new CommandException(
        "%s, but %s is missing: copy it from another host of the cluster with 'scp -p', or give --secret-file%s"
            .formatted(need, defaults.file(), otherwise.isEmpty() ? "" : "; " + otherwise));
  }
}
