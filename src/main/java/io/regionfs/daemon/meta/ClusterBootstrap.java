package io.regionfs.daemon.meta;

import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.ServiceProbe;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Hello;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs while a replica does not know its cluster yet. It sends Hello to the other replicas, and
 * answers theirs.
 */
public final class ClusterBootstrap implements RpcHandler {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterBootstrap.class);
  private static final Duration PATIENCE = Duration.ofSeconds(2);
  private static final long PAUSE_MILLIS = 200;

  private final BootstrapDecision introduction;
  private final Map<Integer, RpcClient> others;
  private final Function<InetSocketAddress, RpcClient> connector;
  private volatile String state = "starts";
  private volatile boolean greetedByFounder;

  /**
   * @param others clients for the other replicas, by number; the caller closes them
   * @param connector makes a client for a leader that is not among them
   */
  public ClusterBootstrap(
      BootstrapDecision introduction,
      Map<Integer, RpcClient> others,
      Function<InetSocketAddress, RpcClient> connector) {
    this.introduction = introduction;
    this.connector = connector;
    this.others = Map.copyOf(others);
  }

  /**
   * Asks all other replicas once.
   *
   * @return the identity of this replica as a member of its cluster; null if it must wait, see
   *     {@link #state}
   * @throws CommandException if the replica must not take part
   */
  public @Nullable MetaReplicaIdentity attempt() throws InterruptedException {
    Map<Integer, AdministrationReply> answers = ask();
    String older = refusalOfOlder(answers);
    if (!older.isEmpty()) {
      state = older;
      throw new CommandException(older);
    }
    BootstrapDecision.Conclusion conclusion = introduction.conclude(answers, greetedByFounder);
    if (!conclusion.refusal().isEmpty()) {
      state = conclusion.refusal();
      throw new CommandException(conclusion.refusal());
    }
    if (conclusion.member() == null) {
      say(conclusion.waits());
    } else if (needsNewNumber(conclusion.member())) {
      say("has a new disk, and rejoins its cluster under a new number");
    }
    return conclusion.member();
  }

  /** As a leader, this replica would cut off the processes that are too old for it. */
  private String refusalOfOlder(Map<Integer, AdministrationReply> answers)
      throws InterruptedException {
    for (AdministrationReply answer : answers.values()) {
      if (answer.getRelease() < ClusterVersion.PREVIOUS) {
        return ClusterVersion.tooOld("metadata replica " + answer.getId(), answer.getRelease());
      }
    }
    for (AdministrationReply answer : answers.values()) {
      RpcClient replica = others.get(answer.getId());
      boolean isOlder = answer.getRelease() < ClusterVersion.LATEST;
      if (isOlder && answer.getLeader() == answer.getId() && replica != null) {
        try {
          return ServiceProbe.refusalBy(replica); // the upgrade before may not have ended
        } catch (RpcException e) {
          LOG.debug("Replica {} does not name the version: {}", answer.getId(), e.getMessage());
        }
      }
    }
    return "";
  }

  /**
   * Asks until the replica is a member. This continues after a refusal, because the mistake may be
   * another replica's and be corrected.
   */
  public MetaReplicaIdentity await() throws InterruptedException {
    while (true) {
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
      try {
        MetaReplicaIdentity member = attempt();
        if (member != null) {
          return member;
        }
      } catch (CommandException e) {
        LOG.debug("takes no part", e);
      }
    }
  }

  /** Whether the member's number is a proposal, for {@link MetaReplicaRegistration#claimNumber}. */
  public boolean needsNewNumber(MetaReplicaIdentity member) {
    return member.id() != introduction.own().id();
  }

  /** What the replica waits for, or why it does not take part. */
  public String state() {
    return state;
  }

  private void say(String text) {
    if (!text.equals(state)) {
      LOG.info("Replica {} {}", introduction.own().id(), text);
    }
    state = text;
  }

  private Map<Integer, AdministrationReply> ask() throws InterruptedException {
    Map<Integer, AdministrationReply> answers = new ConcurrentHashMap<>();
    Map<Integer, Thread> asking = new TreeMap<>();
    others.forEach((id, other) -> {
      Thread thread = DaemonThreads.start(() -> ask(id, other, answers), "hello-" + id);
      asking.put(id, thread);
    });
    for (Thread thread : asking.values()) {
      thread.join();
    }
    for (AdministrationReply answer : List.copyOf(answers.values())) {
      askLeader(answer, answers);
    }
    return new TreeMap<>(answers);
  }

  /**
   * Asks the leader that a replica names, if it is not in this replica's list. The list may be out
   * of date or incomplete.
   */
  private void askLeader(AdministrationReply answer, Map<Integer, AdministrationReply> answers) {
    int leader = answer.getLeader();
    if (leader == 0
        || leader == introduction.own().id()
        || others.containsKey(leader)
        || answers.containsKey(leader)) {
      return;
    }
    InetSocketAddress address =
        MetaReplicaAddresses.of(answer.getVotersList()).addresses().get(leader);
    if (address != null && !introduction.peers().addresses().containsValue(address)) {
      try (RpcClient client = connector.apply(address)) {
        ask(leader, client, answers);
      }
    }
  }

  private void ask(int id, RpcClient other, Map<Integer, AdministrationReply> answers) {
    try {
      Reply reply = other.call(hello(), PATIENCE);
      if (reply.getErrno() == 0 && reply.hasAdministration()) {
        answers.put(id, reply.getAdministration());
      } else {
        LOG.debug("Replica {} answers: {}", id, reply.getDetail());
      }
    } catch (RpcException e) {
      LOG.debug("Replica {} does not answer: {}", id, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // this thread's only work is over
    }
  }

  private Request hello() {
    MetaReplicaIdentity own = introduction.own();
    return MetaReplicaClient.request(
        Administration.newBuilder()
            .setHello(
                Hello.newBuilder()
                    .setId(own.id())
                    .setDisk(own.disk())
                    .setClusterId(own.clusterId())));
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    Administration.AdministrationCase asked = request.getAdministration().getAdministrationCase();
    Hello hello = request.getAdministration().getHello();
    if (hello.getId() == introduction.peers().lowest() && hello.getClusterId().isEmpty()) {
      greetedByFounder = true;
    }
    if (asked == Administration.AdministrationCase.HELLO
        || asked == Administration.AdministrationCase.STATUS) {
      responder.reply(
          Reply.newBuilder()
              .setAdministration(
                  AdministrationReply.newBuilder()
                      .setId(introduction.own().id())
                      .setClusterId(introduction.own().clusterId())
                      .addAllVoters(introduction.peers().messages())
                      // A replica that was a member before may have acknowledged log entries.
                      .setLastLogIndex(introduction.own().clusterId().isEmpty() ? 0 : 1)
                      .setRelease(ClusterVersion.LATEST)
                      .setTrouble(state))
              .build());
    } else {
      responder.reply(
          Reply.newBuilder().setErrno(Errno.EAGAIN.code()).setDetail("replica " + state).build());
    }
  }
}
