package io.regionfs.jobs;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.admin.NodeStatus.Trouble;
import io.regionfs.jobs.agent.AgentCall;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Puts the troubles that {@code status} shows into a job's output, because nobody watches a batch
 * job, and the logs end with it. Any host knows all troubles, so one agent is asked, and the next
 * if that fails. Thread-safe.
 */
public final class TroubleWatch implements AutoCloseable {
  private static final Duration PAUSE = Duration.ofSeconds(5);

  /** A node waits 2 s for a host that has died. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private final List<AgentLink> links;
  private final TroubleLines lines;
  private final Predicate<Trouble> wanted;
  private final Consumer<String> say;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile int asked;

  TroubleWatch(
      Collection<AgentLink> links,
      TroubleLines lines,
      Predicate<Trouble> wanted,
      Consumer<String> say) {
    this.links = List.copyOf(links);
    this.lines = lines;
    this.wanted = wanted;
    this.say = say;
  }

  void start() {
    DaemonThreads.start(this::watch, "trouble-watch");
  }

  private void watch() {
    try {
      while (!closed.await(PAUSE.toMillis(), TimeUnit.MILLISECONDS)) {
        look(AgentCall.TROUBLES.timeout());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void look(Duration patience) throws InterruptedException {
    List<AgentLink> living = links.stream().filter(link -> !link.hasEnded()).toList();
    if (living.isEmpty()) {
      return;
    }
    int turn = asked;
    try {
      List<Trouble> all =
          living
              .get(turn % living.size())
              .call(AgentCall.TROUBLES, Agents.NOTHING)
              .get(patience.toMillis(), TimeUnit.MILLISECONDS)
              .troubles();
      lines.newOf(all.stream().filter(wanted).toList()).forEach(say);
    } catch (ExecutionException | TimeoutException e) {
      asked = turn + 1; // the watch of the hosts reports an agent that fails
    }
  }

  /** Ends the watch with a last look. Completes within a few seconds, when all is said. */
  public CompletableFuture<Void> finish() {
    close();
    return CompletableFuture.runAsync(
        () -> {
          try {
            look(PATIENCE);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          lines.ofFurtherHosts().forEach(say);
        },
        task -> DaemonThreads.start(task, "last-troubles"));
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
