package io.regionfs.daemon.admin;

import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Calls the replicas of a metadata service one by one, for administration. Used by one thread. */
public final class MetaReplicaClient implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(3);

  private final RpcTransport transport;
  private final List<InetSocketAddress> given;
  private final Map<InetSocketAddress, RpcClient> clients = new LinkedHashMap<>();

  /**
   * The answer of one replica.
   *
   * @param id the number of the replica; 0: not known
   * @param reply null if the replica does not answer
   * @param error why it does not answer
   */
  public record Answer(
      int id, InetSocketAddress address, @Nullable AdministrationReply reply, String error) {
    public boolean leads() {
      return reply != null && reply.getLeader() != 0 && reply.getLeader() == id;
    }
  }

  /**
   * @param given the addresses of some or all replicas
   * @param transport the caller closes it
   */
  public MetaReplicaClient(RpcTransport transport, List<InetSocketAddress> given) {
    this.transport = transport;
    this.given = List.copyOf(given);
  }

  /** Begins a request with the fields that every request has. */
  public static Request.Builder envelope(long client) {
    return MetadataProtocol.stamp(Request.newBuilder()).setClientId(client);
  }

  public static Request request(Administration.Builder administration) {
    return envelope(new SecureRandom().nextLong() | 1).setAdministration(administration).build();
  }

  /**
   * Asks the given replicas, and the members that they name, for their status. The answers are in
   * the order of the replicas' numbers.
   */
  public List<Answer> status() {
    return ask(Administration.newBuilder().setStatus(Ping.getDefaultInstance()));
  }

  /** As {@link #status}, with the fingerprint of each replica's state and its log index. */
  public List<Answer> verify() {
    return ask(Administration.newBuilder().setVerify(Ping.getDefaultInstance()));
  }

  /**
   * Whether a given replica fails the call with this text before one answers it. Does not wait for
   * the others.
   */
  public boolean isRefusedWith(String text) {
    CompletableFuture<Boolean> refused = new CompletableFuture<>();
    AtomicInteger waiting = new AtomicInteger(given.size());
    Request request = request(Administration.newBuilder().setStatus(Ping.getDefaultInstance()));
    for (InetSocketAddress address : given) {
      RpcClient client = client(address);
      Runnable call =
          () -> {
            Answer answer = ask(address, client, request);
            boolean found = answer.error().contains(text);
            if (found || answer.reply() != null || waiting.decrementAndGet() == 0) {
              refused.complete(found);
            }
          };
      DaemonThreads.execute(call, "ask-" + Addresses.text(address));
    }
    return refused.join();
  }

  private List<Answer> ask(Administration.Builder question) {
    List<Answer> answers = new ArrayList<>(ask(new LinkedHashSet<>(given), question));
    Map<InetSocketAddress, Integer> members = members(answers);
    Set<InetSocketAddress> unasked = new LinkedHashSet<>(members.keySet());
    answers.forEach(answer -> unasked.remove(answer.address()));
    answers.addAll(ask(unasked, question));
    return answers.stream()
        .map(answer ->
            answer.id() == 0
                ? new Answer(
                    members.getOrDefault(answer.address(), 0),
                    answer.address(),
                    null,
                    answer.error())
                : answer)
        .sorted(
            Comparator.comparing((Answer answer) -> answer.id() == 0).thenComparingInt(Answer::id))
        .toList();
  }

  /** The members of the cluster by address; see {@link #voters}. */
  private static Map<InetSocketAddress, Integer> members(List<Answer> answers) {
    Map<InetSocketAddress, Integer> members = new LinkedHashMap<>();
    for (ReplicaAddress voter : voters(answers)) {
      members.put(Addresses.service(voter.getAddress()), voter.getId());
    }
    return members;
  }

  /**
   * The members of the cluster as the leader reports them; without a leader, as the replica with
   * the latest term does.
   */
  public static List<ReplicaAddress> voters(List<Answer> answers) {
    Optional<AdministrationReply> best =
        answers.stream()
            .filter(answer -> answer.reply() != null)
            .max(
                Comparator.comparing(Answer::leads)
                    .thenComparingLong(
                        answer -> answer.reply() == null ? 0 : answer.reply().getTerm()))
            .map(Answer::reply);
    return best.map(AdministrationReply::getVotersList).orElse(List.of());
  }

  private List<Answer> ask(Set<InetSocketAddress> addresses, Administration.Builder question) {
    List<CompletableFuture<Answer>> asked = new ArrayList<>();
    for (InetSocketAddress address : addresses) {
      RpcClient client = client(address);
      Request request = request(question);
      CompletableFuture<Answer> answer = new CompletableFuture<>();
      DaemonThreads.execute(
          () -> answer.complete(ask(address, client, request)), "ask-" + Addresses.text(address));
      asked.add(answer);
    }
    return asked.stream().map(CompletableFuture::join).toList();
  }

  private static Answer ask(InetSocketAddress address, RpcClient client, Request request) {
    try {
      Reply reply = client.call(request, PATIENCE);
      return reply.getErrno() == 0 && reply.hasAdministration()
          ? new Answer(reply.getAdministration().getId(), address, reply.getAdministration(), "")
          : new Answer(0, address, null, reply.getDetail());
    } catch (RpcException e) {
      return new Answer(0, address, null, String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return new Answer(0, address, null, "interrupted");
    }
  }

  /** The answer of the replica with this number. */
  public static Optional<Answer> byId(List<Answer> answers, int id) {
    return answers.stream().filter(answer -> answer.id() == id).findFirst();
  }

  public static Optional<Answer> leader(List<Answer> answers) {
    return answers.stream()
        .filter(Answer::leads)
        .max(
            Comparator.comparingLong(
                answer -> answer.reply() == null ? 0 : answer.reply().getTerm()));
  }

  /**
   * The leader among these answers.
   *
   * @throws CommandException if there is none; the message says why
   */
  public static Answer needLeader(List<Answer> answers) {
    return leader(answers)
        .orElseThrow(() ->
            new CommandException(
                "the metadata service has no leader: "
                    + answers.stream()
                        .map(MetaReplicaClient::describe)
                        .collect(Collectors.joining("; "))
                    + " (a majority must run and reach each other)"));
  }

  private static String describe(Answer answer) {
    AdministrationReply reply = answer.reply();
    String who =
        (answer.id() == 0 ? "" : "replica " + answer.id() + " at ")
            + Addresses.text(answer.address());
    if (reply == null) {
      return who + " does not answer (" + answer.error() + ")";
    }
    return who + (reply.getTrouble().isEmpty() ? " answers" : " " + reply.getTrouble());
  }

  /**
   * Asks the leader to carry out a command that may take long.
   *
   * @return the error; empty: done; null: not known, because the reply was lost or the replica does
   *     not lead any more
   */
  public @Nullable String command(
      InetSocketAddress leader, Administration.Builder what, Duration deadline)
      throws InterruptedException {
    try {
      Reply reply = client(leader).call(request(what), deadline);
      if (reply.getErrno() == Errno.EAGAIN.code()) {
        return null;
      }
      return reply.getErrno() == 0 ? "" : reply.getDetail();
    } catch (RpcException e) {
      return null;
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // close() does
  private RpcClient client(InetSocketAddress address) {
    return clients.computeIfAbsent(address, transport::client);
  }

  @Override
  public void close() {
    clients.values().forEach(RpcClient::close);
  }
}
