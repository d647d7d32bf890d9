package io.regionfs.jobs;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * Notices that the filesystem of {@code run} cannot come back. Nobody restarts its metadata
 * replicas, so without a majority of them every call on the mounts would wait for ever.
 *
 * <p>A replica is gone if its agent says so, or if that agent has ended. A silent host may come
 * back, and does not count. An agent can also be killed alone, so the service is asked before it is
 * given up. Thread-safe.
 */
public final class ServiceWatch implements AutoCloseable {
  private static final Duration PAUSE = Duration.ofSeconds(2);
  private static final Duration MOUNT_PATIENCE = Duration.ofSeconds(20);

  private final Map<String, AgentLink> links;
  private final ClusterPlan plan;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean lost;

  /** The last question to each replica's agent. Only the watching thread uses it. */
  private final Map<String, CompletableFuture<AgentCall.Answer>> questions = new HashMap<>();

  ServiceWatch(Map<String, AgentLink> links, ClusterPlan plan) {
    this.links = Map.copyOf(links);
    this.plan = plan;
  }

  /**
   * @param onLoss gets the reason, and returns when the command has ended. The mounts are then
   *     removed, which ends all other waits for them
   */
  void start(Consumer<String> onLoss) {
    DaemonThreads.start(() -> watch(onLoss), "service-watch");
  }

  public boolean isLost() {
    return lost;
  }

  private void watch(Consumer<String> onLoss) {
    List<String> hosts = plan.replicaHosts();
    try {
      for (int round = 0; !closed.await(PAUSE.toMillis(), TimeUnit.MILLISECONDS); round++) {
        List<String> gone = hosts.stream().filter(this::isGone).toList();
        if (plan.lacksMajorityWithout(gone) && isLeaderless(round) && giveUp()) {
          onLoss.accept(
              hosts.size() == 1
                  ? "the only metadata replica, on %s, has died".formatted(gone.get(0))
                  : "the metadata replicas on %s have died".formatted(String.join(", ", gone)));
          links.values().forEach(ServiceWatch::removeMount);
          return;
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void removeMount(AgentLink link) {
    var _ = link.call(AgentCall.REMOVE, Agents.NOTHING); // the agent's goodbye has failures
  }

  /** Goes by the answer to the last round's question. */
  private boolean isGone(String host) {
    AgentLink link = Objects.requireNonNull(links.get(host));
    if (link.hasEnded()) {
      return true;
    }
    CompletableFuture<AgentCall.Answer> last = questions.get(host);
    if (last != null && !last.isDone()) {
      return false;
    }
    questions.put(host, link.call(AgentCall.REPLICA_RUNS, Agents.NOTHING));
    return last != null && !last.isCompletedExceptionally() && !last.join().yes();
  }

  /** Each round asks another agent, because one may be silent. */
  private boolean isLeaderless(int round) throws InterruptedException {
    List<AgentLink> living = links.values().stream().filter(link -> !link.hasEnded()).toList();
    if (living.isEmpty()) {
      return !mountAnswers();
    }
    AgentLink asked = living.get(round % living.size());
    return await(asked.call(AgentCall.HAS_LEADER, plan), AgentCall.HAS_LEADER.timeout())
        .filter(answer -> !answer.yes())
        .isPresent();
  }

  private boolean mountAnswers() throws InterruptedException {
    CompletableFuture<Boolean> answer = new CompletableFuture<>();
    DaemonThreads.start(
        () -> {
          try {
            Path mount = Path.of(plan.mountPoint()).toRealPath();
            answer.complete(
                MountTable.now().isRegionFs(mount)
                    && Files.getFileStore(mount).getTotalSpace() > 0);
          } catch (IOException e) {
            answer.complete(false);
          }
        },
        "mount-probe");
    return await(answer, MOUNT_PATIENCE).orElse(false);
  }

  private static <R> Optional<R> await(Future<R> answer, Duration patience)
      throws InterruptedException {
    try {
      return Optional.of(answer.get(patience.toMillis(), TimeUnit.MILLISECONDS));
    } catch (ExecutionException | TimeoutException e) {
      return Optional.empty();
    }
  }

  private synchronized boolean giveUp() {
    lost = closed.getCount() > 0;
    return lost;
  }

  /** To be called before the cluster is ended on purpose. {@link #isLost} then stays as it is. */
  @Override
  public synchronized void close() {
    closed.countDown();
  }
}
