package io.regionfs.cli.meta;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.proto.Administration;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Asks the leader to change the set of replicas, and repeats this until the replicas show the
 * change. Meanwhile the leader may change, or may itself be the replica that is removed.
 */
final class MetaMembershipChange {
  private static final Duration ATTEMPT = Duration.ofMinutes(10);

  /** How long to try while there is no leader. */
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private static final long PAUSE_MILLIS = 300;

  private final MetaReplicaClient replicas;
  private final PrintWriter out;

  MetaMembershipChange(MetaReplicaClient replicas, PrintWriter out) {
    this.replicas = replicas;
    this.out = out;
  }

  /**
   * @param text describes the change, for display
   * @param done whether the change is done, according to the answers of the replicas
   * @throws CommandException with the leader's reason if it refuses, or if the change is not done
   *     in time
   */
  void carryOut(
      String text, Administration.Builder what, Predicate<List<MetaReplicaClient.Answer>> done)
      throws InterruptedException {
    say(text + " …");
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (true) {
      List<MetaReplicaClient.Answer> answers = replicas.status();
      if (done.test(answers)) {
        say("done");
        return;
      }
      boolean late = System.nanoTime() - end > 0;
      if (late) {
        MetaReplicaClient.needLeader(answers);
      }
      var leader = MetaReplicaClient.leader(answers);
      if (leader.isPresent()) {
        String failure = replicas.command(leader.get().address(), what, ATTEMPT);
        if (failure != null && !failure.isEmpty()) {
          throw new CommandException(failure);
        }
        if (failure == null && late) {
          throw new CommandException(
              "the leaders changed too often: 'regionfs meta status' shows whether it was done");
        }
        if (failure != null && late) {
          throw new CommandException(
              "the leader says that it is done, but the replicas do not show it yet: see 'regionfs"
                  + " meta status'");
        }
      }
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
    }
  }

  private void say(String text) {
    out.println(text);
    out.flush();
  }
}
