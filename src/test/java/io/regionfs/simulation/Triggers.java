package io.regionfs.simulation;

import io.regionfs.proto.Request;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;

/**
 * Chooses the moments of faults. A random time nearly always meets hosts that do nothing. So a
 * fault waits for a step of a protocol, and each kind of step is about as likely to get it, however
 * rare that kind is.
 */
final class Triggers {
  /** The first step of its kind gets a waiting fault once in so many cases. */
  private static final int RELUCTANCE = 3;

  /** Gets the two hosts of a step, in an event of its own. */
  interface Fault {
    void strike(String from, String to);
  }

  private record Step(Enum<?> kind, boolean arrived) {}

  private final Scheduler scheduler;
  private final Map<Step, Integer> counts = new HashMap<>();
  private final Queue<Fault> waiting = new ArrayDeque<>();

  Triggers(Scheduler scheduler) {
    this.scheduler = scheduler;
  }

  void arm(Fault fault) {
    waiting.add(fault);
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
    if (!waiting.isEmpty() && !from.equals(to) && scheduler.oneIn(RELUCTANCE * count)) {
      Fault fault = waiting.remove();
      scheduler.story.tell(
          "", kind + " of " + from + (arrived ? " is done at " : " is sent to ") + to);
      scheduler.after(0, () -> fault.strike(from, to));
    }
  }
}
