package io.regionfs.jobs;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.doctor.Doctor;
import io.regionfs.daemon.doctor.Finding;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.Slurm;
import io.regionfs.metadata.server.MetadataOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Starts a cluster, or the missing hosts of one that runs. All hosts are examined before anything
 * is started on any. What is started ends with the {@link Agents}, unless it is kept.
 */
public final class Startup {
  private static final long LOOK_MILLIS = 500;

  private final String mountPoint;
  private final ClusterRequest options;
  private final boolean outlives;
  private final boolean leavesStep;
  private final List<String> wanted;
  private final Launcher.Job job;
  private final Optional<ClusterPlan> noted;
  private final ClusterPlan.Access access;

  /**
   * A cluster that is ready.
   *
   * @param hosts its members that have an agent and a mount
   * @param started those that were not running before
   */
  public record Cluster(
      ClusterPlan plan, List<String> hosts, List<String> started, long lentBytes, String networks) {

    /** One line for the user. */
    public String text() {
      return "%s is up on %s%s: %s, %s on %s"
          .formatted(
              plan.mountPoint(),
              CountFormat.of(hosts.size(), "host"),
              started.size() == hosts.size()
                  ? ""
                  : started.isEmpty() ? " already" : " (new: " + Reporter.some(started) + ")",
              SizeFormat.format(lentBytes),
              plan.network().rdma() ? "RDMA" : plan.network().encrypts() ? "encrypted TCP" : "TCP",
              networks);
    }
  }

  /**
   * @param outlives whether the cluster outlives the command. One that runs may then get more hosts
   * @throws IllegalArgumentException if the options are wrong
   */
  public Startup(HostRequest hosts, ClusterRequest options, boolean outlives) throws IOException {
    this.mountPoint = hosts.mountPoint();
    this.options = options;
    this.outlives = outlives;
    this.leavesStep = hosts.leavesStep();
    List<String> named = hosts.named();
    List<String> chosen = named.isEmpty() ? defaultHosts(hosts.job(), outlives) : named;
    boolean inJob = !chosen.isEmpty() && hosts.jobOfSteps().hosts().containsAll(chosen);
    this.job = inJob ? hosts.jobOfSteps() : Launcher.Job.NONE;
    this.noted = outlives && !inJob ? hosts.knownPlan() : Optional.empty();
    this.wanted = chosen.isEmpty() ? noted.map(ClusterPlan::hosts).orElse(chosen) : chosen;
    this.access = hosts.access(noted);
    if (wanted.isEmpty()) {
      throw new IllegalArgumentException(
          "no hosts: give --hosts or --hostfile, or run this in a Slurm job");
    }
    options.check(wanted.size());
    if (!outlives && options.stages().outFrom().isPresent() && options.stages().out().isEmpty()) {
      throw new IllegalArgumentException("--stage-out-from needs --stage-out");
    }
  }

  /** Outside of Slurm, {@code run} can be tried on one machine. */
  private static List<String> defaultHosts(Launcher.Job job, boolean outlives) {
    return outlives || !Slurm.ownJob().isEmpty() ? job.hosts() : List.of("localhost");
  }

  public Agents agents(Reporter reporter) throws IOException {
    return new Agents(
        new Launcher(job, access.sshConfig(), leavesStep),
        access.stateDirectory(),
        mountPoint,
        reporter);
  }

  /** Connects to the hosts. */
  public Survey survey(Agents agents) throws IOException, InterruptedException {
    if (!job.id().isEmpty()) {
      Optional<Finding> small = Doctor.tooSmallJob();
      if (small.isPresent()) {
        throw new CommandException(small.get().found() + ": " + small.get().advice());
      }
      Slurm.versionWarning().ifPresent(agents.reporter()::say);
    }
    Set<String> hosts = new LinkedHashSet<>(wanted);
    noted.ifPresent(plan -> hosts.addAll(plan.hosts()));
    return Survey.of(agents, hosts);
  }

  /** The cluster that is at the mount point already. */
  public Optional<ClusterPlan> running(Survey survey) {
    List<String> hosts = new ArrayList<>(wanted);
    noted.ifPresent(plan -> hosts.addAll(survey.hostsOf(plan.id())));
    return survey.clusterOn(hosts);
  }

  /**
   * @param mountsHere whether this host needs a mount, also if it is not among the hosts
   */
  public Cluster start(Agents agents, Survey survey, boolean mountsHere)
      throws IOException, InterruptedException {
    LocalMount local = new LocalMount(agents, options, mountPoint);
    Optional<ClusterPlan> running = running(survey);
    running.ifPresent(plan -> checkExtension(plan, survey));
    List<String> members = running.map(plan -> survey.hostsOf(plan.id())).orElse(List.of());
    // A host that was unmounted stays so, unless it is named.
    Set<String> all = new LinkedHashSet<>(survey.mounted(members));
    all.addAll(wanted);
    List<String> hosts = List.copyOf(all);

    Map<String, AgentCall.Examined> examined = examine(agents, survey, hosts);
    NetworkSearch.Found network = new NetworkSearch(agents, options, running).among(examined);
    running.ifPresent(plan -> reportUnapplied(agents.reporter(), plan, examined));
    Optional<Staging> stageIn = stageIn(agents, hosts, running.isPresent());
    if (options.stages().out().isPresent()) {
      Staging.to(options.stages().out().get(), agents, hosts);
    }

    ClusterPlan plan = withHosts(running.orElseGet(() -> newPlan(network)), running, network);
    String first = (members.isEmpty() ? hosts : members).get(0);
    String secret = agents.one("making the secret", first, AgentCall.SECRET, Agents.NOTHING).text();
    List<String> added = hosts.stream().filter(host -> !members.contains(host)).toList();
    long lentBytes;
    try {
      // A member that stays unmounted may have a replica.
      List<String> joining =
          Stream.concat(
                  hosts.stream(), members.stream().filter(host -> plan.replicaOn(host).isPresent()))
              .distinct()
              .toList();
      agents.all(
          "starting the metadata service",
          joining,
          AgentCall.JOIN,
          host -> new AgentCall.Join(plan, secret, !outlives && plan.replicas().size() == 1));
      List<String> emptied =
          added.stream()
              .filter(host -> running.flatMap(old -> old.member(host)).isPresent())
              .toList();
      awaitLeases(agents, survey.running(members), emptied);
      lentBytes = mount(agents, hosts, plan);
      if (!emptied.isEmpty()) {
        forget(agents, emptied.get(0), emptied);
      }
      new FileExchange(hosts, added).run(agents);
      if (!outlives || !job.id().isEmpty()) {
        StepNamespaces.checkMount(mountPoint, hosts, !job.id().isEmpty());
      }
    } catch (CommandException e) {
      if (running.isPresent()) {
        agents.release(added);
        forget(agents, first, added);
      }
      throw e;
    }
    List<String> started = new ArrayList<>(hosts);
    started.removeAll(survey.running(members));
    ClusterPlan whole = mountsHere ? local.ensure(plan, secret, examined) : plan;
    if (stageIn.isPresent()) {
      stageIn.get().copyIn(plan, outlives || options.stages().out().isPresent());
    }
    return new Cluster(whole, hosts, started, lentBytes, network.text());
  }

  private void reportUnapplied(
      Reporter reporter, ClusterPlan plan, Map<String, AgentCall.Examined> examined) {
    Map<String, String> lines = new LinkedHashMap<>();
    for (ClusterPlan.Member member : plan.members()) {
      AgentCall.Examined host = examined.get(member.host());
      if (host != null) {
        List<String> unapplied = options.differences(plan, member, host.addresses());
        if (!unapplied.isEmpty()) {
          lines.put(
              member.host(),
              "not applied, because a member keeps its options: %s. 'regionfs restart -o' on a host changes those of its mount; the others need a new cluster"
                  .formatted(String.join(", ", unapplied)));
        }
      }
    }
    reporter.say(lines);
  }

  /**
   * A member whose state directory a reboot has emptied joins as a new node. Its name is taken
   * until its former node's lease has ended.
   */
  private static void awaitLeases(Agents agents, List<String> running, List<String> emptied)
      throws InterruptedException {
    if (running.isEmpty() || emptied.isEmpty()) {
      return;
    }
    AgentCall.Names names = new AgentCall.Names(emptied);
    long end = System.nanoTime() + MetadataOptions.DEFAULT_LEASE.multipliedBy(2).toNanos();
    while (System.nanoTime() - end < 0) {
      Agents.Results<AgentCall.Names> alive =
          agents.each("looking for hosts", running.subList(0, 1), AgentCall.ALIVE, host -> names);
      if (alive.replies().values().stream().anyMatch(reply -> reply.names().isEmpty())) {
        return;
      }
      TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
    }
  }

  /** Returns how much memory the hosts lend. */
  private static long mount(Agents agents, List<String> hosts, ClusterPlan plan)
      throws InterruptedException {
    Map<String, AgentCall.Mounted> mounts =
        agents.all("mounting", hosts, AgentCall.MOUNT, host -> plan);
    Map<String, String> remarks = new LinkedHashMap<>();
    mounts.forEach((host, mount) -> remarks.put(host, mount.remark()));
    agents.reporter().say(remarks);
    return mounts.values().stream().mapToLong(AgentCall.Mounted::lentBytes).sum();
  }

  /** Nodes that cannot return must not stay in {@code status} as down. */
  private static void forget(Agents agents, String member, List<String> hosts)
      throws InterruptedException {
    AgentCall.Names names = new AgentCall.Names(hosts);
    agents
        .reporter()
        .say(agents.each("finishing", List.of(member), AgentCall.FORGET, host -> names).failures());
  }

  private void checkExtension(ClusterPlan plan, Survey survey) {
    String hosts = String.join(",", survey.hostsOf(plan.id()));
    if (!plan.job().equals(job.id())) {
      throw new CommandException(
          "%s is up on %s %s: choose another directory"
              .formatted(
                  mountPoint,
                  hosts,
                  plan.job().isEmpty() ? "outside of this job" : "for job " + plan.job()));
    }
    if (survey.hasLostService(plan)) {
      throw new CommandException(
          "the cluster on %s has lost its metadata service, and with it its files: to remove the rest, run: %s --discard"
              .formatted(
                  hosts,
                  CommandHints.command(
                      plan.arguments("down", survey.hostsOf(plan.id())).toArray())));
    }
    if (options.links().encrypts() && !plan.network().encrypts()) {
      throw new CommandException(mountPoint + " is up without --encrypt: take it down first");
    }
  }

  /** Names the hosts that cannot be reached together with those that cannot mount. */
  private Map<String, AgentCall.Examined> examine(Agents agents, Survey survey, List<String> hosts)
      throws InterruptedException {
    Map<String, String> failures = survey.unreachableOf(wanted);
    Map<String, String> absent = new LinkedHashMap<>(survey.unreachable());
    absent.keySet().removeAll(wanted);
    absent.replaceAll((host, reason) -> "is left as it is: " + reason);
    agents.reporter().say(absent);
    List<String> reached = hosts.stream().filter(host -> !failures.containsKey(host)).toList();
    Agents.Results<AgentCall.Examined> results =
        agents.each("examining the hosts", reached, AgentCall.EXAMINE, host -> Agents.NOTHING);
    failures.putAll(results.failures());
    agents.check(failures);
    Map<String, String> warnings = new LinkedHashMap<>();
    results.replies().forEach((host, one) -> warnings.put(host, String.join("; ", one.warnings())));
    agents.reporter().say(warnings);
    return results.replies();
  }

  private Optional<Staging> stageIn(Agents agents, List<String> hosts, boolean runs)
      throws InterruptedException {
    if (options.stages().in().isEmpty()) {
      return Optional.empty();
    }
    if (runs) {
      agents
          .reporter()
          .say("--stage-in is skipped: the cluster is up, and its files could be overwritten");
      return Optional.empty();
    }
    return Optional.of(Staging.from(options.stages().in().get(), agents, hosts));
  }

  private ClusterPlan newPlan(NetworkSearch.Found network) {
    List<ClusterPlan.Replica> replicas =
        wanted.stream()
            .limit(options.replicas(wanted.size()))
            .map(host ->
                new ClusterPlan.Replica(
                    wanted.indexOf(host) + 1,
                    host,
                    ClusterPlan.socket(
                        network.choice().ipOf(host), network.portsOf(host).replica()),
                    false))
            .toList();
    return new ClusterPlan(
        UUID.randomUUID().toString(),
        mountPoint,
        job.id(),
        true,
        access,
        new ClusterPlan.Network(network.choice().rdma(), options.links().encrypts()),
        null,
        null,
        replicas,
        List.of(),
        ClusterPlan.History.ofNew(replicas.size()));
  }

  private ClusterPlan withHosts(
      ClusterPlan plan, Optional<ClusterPlan> running, NetworkSearch.Found network) {
    List<ClusterPlan.Member> members = new ArrayList<>(plan.members());
    for (String host : wanted) {
      if (plan.member(host).isEmpty()) {
        members.add(network.member(host, options.settings(running)));
      }
    }
    return plan.with(members)
        .withStageOut(options.stages().out().map(Path::toString), options.stages().outFrom());
  }

  /** Replaces the metadata replicas that a kept cluster has lost, or has lacked the hosts for. */
  public static Cluster restoreReplicas(Agents agents, Survey survey, Cluster cluster)
      throws InterruptedException {
    ClusterPlan plan = cluster.plan();
    if (plan.provisional() || survey.isOfJob(plan.id())) {
      return cluster;
    }
    List<String> members =
        Stream.concat(cluster.hosts().stream(), survey.hostsOf(plan.id()).stream())
            .distinct()
            .toList();
    MetaReplicaMover mover =
        new MetaReplicaMover(
            new MetaReplicaAgents(agents, members, survey.unreachable()), plan, Set.of());
    try {
      mover.run();
    } catch (CommandException e) {
      agents.reporter().say("the metadata replicas stay as they are: " + e.getMessage());
    }
    return new Cluster(
        mover.plan(), cluster.hosts(), cluster.started(), cluster.lentBytes(), cluster.networks());
  }

  /** Lets the cluster outlive this command. */
  public static void keep(Agents agents, Cluster cluster) throws InterruptedException {
    agents.check(
        agents
            .each("detaching", cluster.hosts(), AgentCall.KEEP, host -> cluster.plan().kept())
            .failures());
  }
}
