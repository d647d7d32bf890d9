package io.regionfs.memory.homes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.rpc.RpcClient;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Further clients of a home, for reads of small files. Each connects at its first call. One thread
 * of the home answers all calls of a connection, so concurrent reads take turns on several. The
 * remaining clients serve only when all other places are taken. Safe for use by many threads.
 */
final class SpareClients {
  /** So many connections a host may have for taking turns, to all hosts together. */
  private static final int MOST_IN_TURN = 16;

  /** After so many reads that were alone, one client less takes turns. */
  private static final int CALM_READS = 256;

  record Spare(RpcClient client, Window calls) {}

  private final Environment environment;
  private final List<Spare> spares;
  private final int mostInTurn;

  /** How many spares take turns with the first client now. */
  @GuardedBy("this")
  private int inTurn;

  @GuardedBy("this")
  private int turn;

  @GuardedBy("this")
  private int calmReads;

  /**
   * @param hosts in the cluster. A large one has readers enough for all threads of a home
   */
  SpareClients(Environment environment, List<Spare> spares, int hosts) {
    this.environment = environment;
    this.spares = spares;
    this.mostInTurn = Math.min(spares.size(), MOST_IN_TURN / Math.max(1, hosts));
  }

  /**
   * Takes a place of the spare whose turn it is. Null: the read is for the first client.
   *
   * @param first the calls of that client
   */
  @Nullable Spare enterInTurn(Window first) {
    int next = mostInTurn == 0 ? 0 : nextTurn(first);
    return next > 0 && spares.get(next - 1).calls.tryEnter(1) ? spares.get(next - 1) : null;
  }

  private synchronized int nextTurn(Window first) {
    int busy = first.isEmpty() ? 0 : 1;
    for (int i = 0; i < inTurn; i++) {
      busy += spares.get(i).calls.isEmpty() ? 0 : 1;
    }
    calmReads = busy > 0 ? 0 : (calmReads + 1) % CALM_READS;
    if (busy > inTurn / 2 && inTurn < mostInTurn && !environment.areThreadsScarce()) {
      inTurn++;
    } else if (calmReads == CALM_READS - 1) {
      inTurn = Math.max(0, inTurn - 1);
    }
    turn = (turn + 1) % (inTurn + 1);
    return turn;
  }

  /** Takes a place of any spare. Null: none is free. */
  @Nullable Spare enterAny() {
    for (Spare spare : spares) {
      if (spare.calls.tryEnter(1)) {
        return spare;
      }
    }
    return null;
  }
}
