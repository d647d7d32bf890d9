package io.regionfs.simulation;

import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Request;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/**
 * Chooses the moments of faults. A random time nearly always meets hosts that do nothing. So a
 * fault waits for a step of a protocol. Half of the faults wait for a change that is under way but
 * not yet acknowledged. For the others, each kind of step is about as likely, however rare that
 * kind is.
 */
final class Triggers {
  /** A change, or the first step of its kind, gets a waiting fault once in so many cases. */
  private static final int RELUCTANCE = 3;

  private static final Set<Enum<?>> CHANGES =
      Set.of(
          HomeCall.CallCase.APPEND,
          HomeCall.CallCase.STORE,
          HomeCall.CallCase.COMMIT_APPEND,
          HomeCall.CallCase.TRUNCATE,
          HomeCall.CallCase.ALLOCATE,
          SimulatedBatch.Kind.WRITE,
          SimulatedBatch.Kind.SWAP,
          OperationCase.CREATE,
          OperationCase.RENAME,
          OperationCase.REMOVE,
          Request.CallCase.LOCKS,
          OperationCase.DELEGATED);

  /** Gets the two hosts of a step, in an event of its own. */
  interface Fault {
    void strike(String from, String to);
  }

  private record Step(Enum<?> kind, boolean arrived) {}

  private final Scheduler scheduler;
  private final Map<Step, Integer> counts = new HashMap<>();
  private final Queue<Fault> waiting = new ArrayDeque<>();

  private boolean awaitsChange;

  Triggers(Scheduler scheduler) {
    this.scheduler = scheduler;
  }

  void arm(Fault fault) {
    waiting.add(fault);
    awaitsChange = scheduler.oneIn(2);
  }

  int steps() {
    return counts.values().stream().mapToInt(Integer::intValue).sum();
  }

  static boolean isChange(Enum<?> kind) {
    return CHANGES.contains(kind);
  }

  static Enum<?> kindOf(Request request) {
    return switch (request.getCallCase()) {
      case OPERATION -> request.getOperation().getOperationCase();
      case HOME -> request.getHome().getCallCase();
      default -> request.getCallCase();
    };
  }

  /** A call or a transfer has just left, or has just been carried out. */
  void onStep(Enum<?> kind, boolean arrived, String from, String to) {
    int count = counts.merge(new Step(kind, arrived), 1, Integer::sum);
    if (waiting.isEmpty() || from.equals(to)) {
      return;
    }
    if (awaitsChange
        ? (arrived || kind == SimulatedBatch.Kind.WRITE)
            && CHANGES.contains(kind)
            && scheduler.oneIn(RELUCTANCE)
        : scheduler.oneIn(RELUCTANCE * count)) {
      Fault fault = waiting.remove();
      scheduler.story.tell(
          "", kind + " of " + from + (arrived ? " is done at " : " is sent to ") + to);
      scheduler.after(0, () -> fault.strike(from, to));
    }
  }
}
