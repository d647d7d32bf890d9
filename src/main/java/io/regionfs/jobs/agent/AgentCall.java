package io.regionfs.jobs.agent;

import io.regionfs.copy.staging.StagedInput;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.NodeStatus;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A call that an agent answers. The constants are the whole protocol. Both ends are the same build.
 *
 * @param timeout how long the caller waits while the agent reports no progress
 * @param <Q> the request
 * @param <R> the reply
 */
public record AgentCall<Q, R>(String name, Class<Q> request, Class<R> reply, Duration timeout) {
  /** Precedes each message of an agent. Other lines are those of a login script or of the JVM. */
  public static final String PREFIX = "regionfs-agent ";

  /**
   * An agent sends a message at least so often. That shows that its host lives, and TCP notices a
   * lost peer only when it has something to send.
   */
  public static final Duration HEARTBEAT = Duration.ofSeconds(10);

  private static final Duration SHORT = Duration.ofSeconds(60);
  private static final Duration LONG = Duration.ofMinutes(5);

  /** Takes the host's work directory, and tells what runs there. The first call. */
  public static final AgentCall<Open, Found> OPEN =
      new AgentCall<>("open", Open.class, Found.class, SHORT);

  /** Leaves the work directory to another command. */
  public static final AgentCall<Empty, Empty> UNLOCK =
      new AgentCall<>("unlock", Empty.class, Empty.class, SHORT);

  /** As {@link #OPEN}, for a host that was busy or unlocked. */
  public static final AgentCall<Empty, Found> LOCK =
      new AgentCall<>("lock", Empty.class, Found.class, SHORT);

  /** Fails with the cause and the cure if the host cannot mount. */
  public static final AgentCall<Empty, Examined> EXAMINE =
      new AgentCall<>("examine", Empty.class, Examined.class, SHORT);

  /** Reserves ports at the addresses of a host, and answers {@link #REACH} there. */
  public static final AgentCall<Listen, Ports> LISTEN =
      new AgentCall<>("listen", Listen.class, Ports.class, SHORT);

  public static final AgentCall<Reach, Reached> REACH =
      new AgentCall<>("reach", Reach.class, Reached.class, SHORT);

  /** The cluster's secret. A host that has none makes one. */
  public static final AgentCall<Empty, Text> SECRET =
      new AgentCall<>("secret", Empty.class, Text.class, SHORT);

  /** Makes the host a member, and starts its metadata replica if it has one. */
  public static final AgentCall<Join, Empty> JOIN =
      new AgentCall<>("join", Join.class, Empty.class, Duration.ofMinutes(2));

  /** Starts the host's node, unless it runs. */
  public static final AgentCall<ClusterPlan, Mounted> MOUNT =
      new AgentCall<>("mount", ClusterPlan.class, Mounted.class, Duration.ofMinutes(2));

  public static final AgentCall<CopierThreads.Wanted, Empty> START_COPIERS =
      new AgentCall<>("start-copiers", CopierThreads.Wanted.class, Empty.class, SHORT);

  public static final AgentCall<Empty, Empty> END_COPIERS =
      new AgentCall<>("end-copiers", Empty.class, Empty.class, Duration.ofSeconds(10));

  /** Writes files of these names into the mount. */
  public static final AgentCall<Names, Empty> WRITE_PROBES =
      new AgentCall<>("write-probes", Names.class, Empty.class, SHORT);

  public static final AgentCall<Names, Empty> READ_PROBES =
      new AgentCall<>("read-probes", Names.class, Empty.class, SHORT);

  public static final AgentCall<Names, Empty> REMOVE_PROBES =
      new AgentCall<>("remove-probes", Names.class, Empty.class, SHORT);

  /** Takes hosts that have left off the cluster's list, as far as the cluster allows. */
  public static final AgentCall<Names, Empty> FORGET =
      new AgentCall<>("forget", Names.class, Empty.class, SHORT);

  /** Those of these hosts whose nodes have a lease. */
  public static final AgentCall<Names, Names> ALIVE =
      new AgentCall<>("alive", Names.class, Names.class, SHORT);

  /** Keeps new files off the host, as {@code drain} does. */
  public static final AgentCall<Empty, Empty> TAKE_NO_FILES =
      new AgentCall<>("take-no-files", Empty.class, Empty.class, SHORT);

  /** Lets the host's processes outlive the connection. */
  public static final AgentCall<ClusterPlan, Empty> KEEP =
      new AgentCall<>("keep", ClusterPlan.class, Empty.class, SHORT);

  /**
   * Stores a newer plan, and tells the host's node where the replicas are. A replica that the plan
   * does not list is ended and deleted.
   */
  public static final AgentCall<ClusterPlan, Adopted> ADOPT =
      new AgentCall<>("adopt", ClusterPlan.class, Adopted.class, SHORT);

  /** An address of the host at which a new replica can listen. */
  public static final AgentCall<ClusterPlan, Text> FREE_ADDRESS =
      new AgentCall<>("free-address", ClusterPlan.class, Text.class, SHORT);

  /** Starts the host's joining replica, unless it runs. */
  public static final AgentCall<ClusterPlan, Empty> START_REPLICA =
      new AgentCall<>("start-replica", ClusterPlan.class, Empty.class, Duration.ofMinutes(2));

  /** Asks the metadata service for its state. Fails if it has no leader. */
  public static final AgentCall<ClusterPlan, Service> SERVICE =
      new AgentCall<>("service", ClusterPlan.class, Service.class, Duration.ofMinutes(2));

  public static final AgentCall<Empty, Answer> REPLICA_RUNS =
      new AgentCall<>("replica-runs", Empty.class, Answer.class, SHORT);

  /** Whether the metadata service has a leader, or elects one in a few seconds. */
  public static final AgentCall<ClusterPlan, Answer> HAS_LEADER =
      new AgentCall<>("has-leader", ClusterPlan.class, Answer.class, SHORT);

  /** Asks the leader once. The reply is why the change may not be done, or empty. */
  public static final AgentCall<Change, Text> CHANGE =
      new AgentCall<>("change", Change.class, Text.class, ServiceCalls.LONGEST_CHANGE.plus(SHORT));

  /** Counts the files in the mount, for a few seconds at most. */
  public static final AgentCall<Empty, Contents> COUNT =
      new AgentCall<>("count", Empty.class, Contents.class, SHORT);

  /** Ends the host's processes and deletes all that they had. */
  public static final AgentCall<Empty, Empty> REMOVE =
      new AgentCall<>("remove", Empty.class, Empty.class, Duration.ofMinutes(2));

  public static final AgentCall<Text, Fingerprint> FINGERPRINT =
      new AgentCall<>("fingerprint", Text.class, Fingerprint.class, SHORT);

  /** Lists all that is below a directory. */
  public static final AgentCall<StagingMessages.Source, StagingMessages.Tree> LIST =
      new AgentCall<>("list", StagingMessages.Source.class, StagingMessages.Tree.class, LONG);

  public static final AgentCall<StagingMessages.Copy, StagingMessages.Copied> COPY =
      new AgentCall<>("copy", StagingMessages.Copy.class, StagingMessages.Copied.class, LONG);

  /** Reads the versions of files that were just staged in. */
  public static final AgentCall<StagingMessages.Share, StagedInput> RECORD =
      new AgentCall<>("record", StagingMessages.Share.class, StagedInput.class, LONG);

  public static final AgentCall<StagedInput, Empty> STORE_INPUT =
      new AgentCall<>("store-input", StagedInput.class, Empty.class, LONG);

  public static final AgentCall<Empty, StagedInput> INPUT =
      new AgentCall<>("input", Empty.class, StagedInput.class, LONG);

  /** Names the programs that use the mount. The reply is a line for the user, or empty. */
  public static final AgentCall<Empty, Text> USERS =
      new AgentCall<>("users", Empty.class, Text.class, SHORT);

  /** The same for those that can write to a file. They get a moment to end. */
  public static final AgentCall<Empty, Text> WRITERS =
      new AgentCall<>("writers", Empty.class, Text.class, SHORT);

  /** Names the files of the mount that have lost stores: a line for the user, or empty. */
  public static final AgentCall<Empty, Text> LOST_STORES =
      new AgentCall<>("lost-stores", Empty.class, Text.class, LONG);

  /**
   * Names the files in a mount point without a mount. The reply is a line for the user, or empty.
   */
  public static final AgentCall<Empty, Text> STRAYS =
      new AgentCall<>("strays", Empty.class, Text.class, SHORT);

  /** Has the mount refuse changes until the connection ends. */
  public static final AgentCall<Empty, Empty> FREEZE =
      new AgentCall<>("freeze", Empty.class, Empty.class, SHORT);

  /**
   * Keeps the mount beyond the connection's end while this process runs on the agent's host. It
   * ends the command of 'run', which must not write into the bare mount point meanwhile.
   */
  public static final AgentCall<Watchdog, Empty> OUTLAST =
      new AgentCall<>("outlast", Watchdog.class, Empty.class, SHORT);

  public static final AgentCall<Empty, Warned> WARNED =
      new AgentCall<>("warned", Empty.class, Warned.class, SHORT);

  /** What {@code status} calls trouble, of the whole cluster. */
  public static final AgentCall<Empty, Troubles> TROUBLES =
      new AgentCall<>("troubles", Empty.class, Troubles.class, Duration.ofSeconds(20));

  /** See {@link io.regionfs.copy.staging.JobChanges}. */
  public static final AgentCall<StagingMessages.Copy, StagingMessages.Selected> SELECT =
      new AgentCall<>("select", StagingMessages.Copy.class, StagingMessages.Selected.class, LONG);

  /**
   * See {@link io.regionfs.copy.staging.TargetRights#narrow}. The items are directories, parents
   * first.
   */
  public static final AgentCall<StagingMessages.Copy, StagingMessages.Copied> NARROW =
      new AgentCall<>("narrow", StagingMessages.Copy.class, StagingMessages.Copied.class, LONG);

  /** See {@link io.regionfs.copy.archive.ChangeTimes}. */
  public static final AgentCall<StagingMessages.Share, Empty> ORDER_CHANGE_TIMES =
      new AgentCall<>("order-change-times", StagingMessages.Share.class, Empty.class, LONG);

  /** See {@link io.regionfs.copy.staging.ParallelCopy#finishDirectories}. */
  public static final AgentCall<StagingMessages.Directories, StagingMessages.Copied>
      FINISH_DIRECTORIES =
          new AgentCall<>(
              "finish-directories",
              StagingMessages.Directories.class,
              StagingMessages.Copied.class,
              LONG);

  /** See {@link io.regionfs.copy.staging.TargetTree#prepare}. */
  public static final AgentCall<StagingMessages.Prepare, StagingMessages.Prepared> PREPARE =
      new AgentCall<>(
          "prepare", StagingMessages.Prepare.class, StagingMessages.Prepared.class, LONG);

  public static final AgentCall<StagingMessages.Restore, Empty> RESTORE =
      new AgentCall<>("restore", StagingMessages.Restore.class, Empty.class, LONG);

  /** See {@link io.regionfs.copy.staging.RemovedFiles}. */
  public static final AgentCall<StagingMessages.Removal, StagingMessages.Removed> REMOVED_FILES =
      new AgentCall<>(
          "removed-files", StagingMessages.Removal.class, StagingMessages.Removed.class, LONG);

  /** A line to the agent. */
  public record Request(long id, String call, Object body) {}

  /**
   * A line from the agent, or from the script that starts it. It has one of the components, or an
   * id with a reply or an error.
   *
   * @param wantsFile the number of a file of the program, whose bytes are to follow
   * @param progress bytes that the agent has listed or copied
   * @param goodbye the last line: what the agent could not remove, or empty
   */
  public record Message(
      @Nullable Long id,
      @Nullable Object reply,
      @Nullable String error,
      @Nullable Integer wantsFile,
      @Nullable Long progress,
      @Nullable String goodbye)
      implements Json.Sparse {}

  /** A request or reply without content. */
  public record Empty() {}

  /**
   * A process, by its id and its {@linkplain io.regionfs.base.posix.processes.Processes#startOf
   * start}.
   *
   * @param mountMillis how long the mount waits for 'run' when Slurm ends the job
   */
  public record Watchdog(long pid, long start, long mountMillis) {}

  /** Whether the agent has got SIGTERM as a step of a job. */
  public record Warned(boolean warned) {}

  /** The reply to a question. */
  public record Answer(boolean yes) {}

  /** The reply to {@link #TROUBLES}. */
  public record Troubles(List<NodeStatus.Trouble> troubles) {}

  /** A path or a line. */
  public record Text(String text) {}

  /** Names of hosts, or of files in the mount point. */
  public record Names(List<String> names) {}

  /**
   * Tells the agent who it is.
   *
   * @param job the Slurm job of which the agent is a step; empty: none
   * @param overSsh whether its connection can break while the command goes on
   */
  public record Open(String host, String mountPoint, String job, boolean overSsh) {}

  /**
   * What a host has at the mount point.
   *
   * @param plan null: no cluster
   * @param hasReplica whether it has the state of a metadata replica
   * @param runs whether all of its processes run
   * @param mounted whether any RegionFS is mounted there
   * @param busy why the agent has not got the work directory, or empty. The plan may then be
   *     changing, and the rest is unknown
   */
  public record Found(
      @Nullable ClusterPlan plan, boolean hasReplica, boolean runs, boolean mounted, String busy) {
    /** After this time an agent answers that its host is busy. */
    public static final Duration LOCK_WAIT = Duration.ofSeconds(1);
  }

  /**
   * A host that can mount.
   *
   * @param warnings of {@code doctor}, with their cures
   * @param rdmaWarnings those that matter only if RDMA is used
   */
  public record Examined(
      List<HostAddress> addresses,
      List<HostCards.Unusable> unusable,
      List<String> warnings,
      List<String> rdmaWarnings) {}

  /**
   * Asks for ports.
   *
   * @param furtherIps those of its other links
   * @param token what the agent answers there
   * @param rdma how it opens its RDMA device for an {@link RdmaProbe}; null: not at all
   * @param hosts for how many hosts its locked memory has to suffice
   */
  public record Listen(
      String ip, List<String> furtherIps, String token, @Nullable RdmaOptions rdma, int hosts) {}

  /** The first ports of two free pairs. */
  public record Ports(
      int node, int replica, @Nullable LentToken token, List<FurtherLink> further) {}

  /**
   * The answer for one of {@link Listen#furtherIps}.
   *
   * @param failure why the agent does not listen there; empty: it does
   */
  public record FurtherLink(@Nullable LentToken token, String failure) {}

  /** Where an {@link RdmaProbe} has its memory, and where it answers calls. */
  public record LentToken(int port, int callPort, long address, int key, boolean atomics) {}

  /**
   * Asks to connect to agents. No agent has the same place in the lists of two others.
   *
   * @param further the same agents on each further link
   */
  public record Reach(String token, List<Peer> peers, List<List<Peer>> further) {}

  /** For each further link why it has failed, or an empty text. */
  public record Reached(List<String> furtherFailures) {}

  /** An agent that listens. */
  public record Peer(String host, String ip, int port, @Nullable LentToken token) {}

  /**
   * A host that has stored a plan.
   *
   * @param hasReplica whether it has the state of a replica, from this boot
   * @param nodeFailure why its node does not know the plan's replicas; empty: it does
   */
  public record Adopted(boolean hasReplica, boolean replicaRuns, String nodeFailure) {}

  /**
   * The metadata service. Replicas are given by their numbers, and hosts as in the plan.
   *
   * @param voters as the log has committed them
   * @param up the hosts whose nodes have a lease
   * @param hasOtherClients whether programs or mounts have joined that the plan does not list
   */
  public record Service(
      int leader,
      List<Integer> voters,
      List<Integer> answering,
      List<String> up,
      List<String> drained,
      boolean hasOtherClients) {}

  /** Asks to change a replica's role. */
  public record Change(ClusterPlan plan, Role role, ClusterPlan.Replica replica) {}

  /** What a replica is to become. */
  public enum Role {
    VOTER,
    LEADER,
    REMOVED
  }

  /**
   * Not to be logged.
   *
   * @param replicaInNode whether the only replica starts later, in the process of its host's node
   */
  public record Join(ClusterPlan plan, String secret, boolean replicaInNode) {}

  /**
   * A host that has mounted.
   *
   * @param remark a message of its node for the user; empty: none
   */
  public record Mounted(long lentBytes, String remark) {}

  /**
   * The files of a cluster.
   *
   * @param complete false: there may be more
   */
  public record Contents(long files, long bytes, boolean complete) {}
}
