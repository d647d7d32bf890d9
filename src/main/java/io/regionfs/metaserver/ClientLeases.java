package io.regionfs.metaserver;

import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.proto.EndSessions;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records when this leader last heard from each client that has a session. A client that is silent
 * for the whole session lease does not repeat commands any more, so its session ends.
 */
final class ClientLeases {
  private static final Logger LOG = LoggerFactory.getLogger(ClientLeases.class);

  /** The largest number of sessions in one command. It fits into a message. */
  private static final int MOST_AT_ONCE = 1000;

  /** How often silent clients are looked for, per session lease. */
  private static final int SWEEPS_PER_LEASE = 20;

  private final long leaseNanos;
  private final Replica replica;
  private final Proposals proposals;
  private final Term term;

  /** Times are those of {@link Term#now}. */
  private final Map<Long, Long> heard = new HashMap<>();

  private long lastSweep;

  /** The time from which the silence of a client counts that has not called in this term. */
  private long start;

  ClientLeases(Duration lease, Replica replica, Proposals proposals, Term term) {
    this.leaseNanos = lease.toNanos();
    this.replica = replica;
    this.proposals = proposals;
    this.term = term;
    this.start = term.now();
    this.lastSweep = start;
  }

  /** Called for each call of the client. */
  void heard(long client) {
    if (client != 0) {
      heard.put(client, term.now());
    }
  }

  /** Ends the sessions of clients that have been silent for longer than the lease. */
  @SuppressWarnings("FutureReturnValueIgnored") // a later sweep repeats a failed command
  void sweep() {
    long now = term.now();
    long passed = now - lastSweep;
    if (passed < leaseNanos / SWEEPS_PER_LEASE) {
      return;
    }
    lastSweep = now;
    if (passed > leaseNanos / 2) {
      // This process was stopped: calls may have arrived that it has not read yet.
      start = now;
      heard.clear();
      return;
    }
    List<Long> silent =
        replica.<List<Long>>read(Namespace::clients).stream()
            .filter(client -> now - heard.getOrDefault(client, start) > leaseNanos)
            .limit(MOST_AT_ONCE)
            .toList();
    heard.values().removeIf(last -> now - last > leaseNanos);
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
}
