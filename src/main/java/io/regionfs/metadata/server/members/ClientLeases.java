package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.EndSessions;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records when this leader last heard from each client that has a session. A client that is silent
 * for the whole session lease does not repeat commands any more, so its session ends.
 */
public final class ClientLeases {
  private static final Logger LOG = LoggerFactory.getLogger(ClientLeases.class);

  /** The largest number of sessions in one command. It fits into a message. */
  private static final int MOST_AT_ONCE = 1000;

  private final long leaseNanos;
  private final Proposals proposals;
  private final TermEventLoop term;

  /** Times are those of {@link TermEventLoop#now}. */
  private final Map<Long, Long> heard = new HashMap<>();

  /** Up to which number the commands of these clients have ended. The log may lag behind this. */
  private final Map<Long, Long> acknowledged = new HashMap<>();

  private final LeaseAlarm alarm;

  /** The time from which the silence of a client counts that has not called in this term. */
  private long start;

  public ClientLeases(Duration lease, Proposals proposals, TermEventLoop term) {
    this.leaseNanos = lease.toNanos();
    this.proposals = proposals;
    this.term = term;
    this.start = term.now();
    this.alarm = new LeaseAlarm(term, lease, this::sweep);
    alarm.watch(start);
  }

  /** Called for each call of the client. */
  public void heard(Request request) {
    long client = request.getClientId();
    if (request.getAcknowledged() != 0) {
      acknowledged.merge(client, request.getAcknowledged(), Math::max);
    }
    long now = term.now();
    if (client != 0 && heard.put(client, now) == null) {
      alarm.watch(now);
    }
  }

  public boolean hasGivenUp(Request command) {
    return command.getSequence() <= acknowledged.getOrDefault(command.getClientId(), -1L);
  }

  /**
   * Whether the client has certainly sent all its calls that have arrived before this command
   * ended. That excludes a late copy of the command. Nodes of 0.4.0 acknowledge nothing in queries,
   * and name no lease.
   */
  public boolean isLatest(Request command) {
    return command.getLeaseTerm() != 0
        && command.getAcknowledged() == command.getSequence() - 1
        && !hasGivenUp(command)
        && term.names().hasSession(command.getClientId())
        && term.names().answered(command.getClientId(), command.getSequence()) == null;
  }

  /** Ends the sessions of clients that have been silent for longer than the lease. */
  @SuppressWarnings("FutureReturnValueIgnored") // a later sweep repeats a failed command
  private void sweep() {
    long now = term.now();
    if (alarm.wasStopped()) {
      start = now;
      heard.replaceAll((client, last) -> now);
    }
    List<Long> clients = term.names().clients();
    List<Long> silent =
        clients.stream()
            .filter(client -> now - heard.getOrDefault(client, start) > leaseNanos)
            .limit(MOST_AT_ONCE)
            .toList();
    heard.values().removeIf(last -> now - last > leaseNanos);
    acknowledged.keySet().retainAll(heard.keySet());
    Stream.concat(clients.stream(), heard.keySet().stream())
        .mapToLong(client -> heard.getOrDefault(client, start))
        .min()
        .ifPresent(alarm::watch);
    if (!silent.isEmpty()) {
      end(silent).whenComplete((reply, failure) -> report(silent, failure));
    }
  }

  private CompletableFuture<Reply> end(List<Long> clients) {
    return proposals.propose(
        Operation.newBuilder()
            .setEndSessions(EndSessions.newBuilder().addAllClients(clients))
            .build());
  }

  private static void report(List<Long> clients, @Nullable Throwable failure) {
    if (failure == null) {
      LOG.info("The sessions of {} silent clients ended", clients.size());
    } else {
      LOG.warn(
          "The sessions of {} silent clients did not end; trying again", clients.size(), failure);
    }
  }

  public void checkInvariants() {
    assert heard.isEmpty() || alarm.isSet() : "nothing would end the sessions of " + heard.keySet();
    assert heard.keySet().containsAll(acknowledged.keySet()) : "a silent client is not forgotten";
  }
}
