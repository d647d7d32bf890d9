package io.regionfs.simulation;

import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.HomeCall;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Lets changes outlive their callers, whose locks then pass on. It holds up calls that homes make,
 * rare kinds more often, and kills nodes whose change waits at a home.
 */
final class OrphanedChanges implements Network.Interceptor {

  private static final Duration PATIENCE = Duration.ofMillis(50);

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Faults faults;
  private final Map<HomeCall.CallCase, Integer> counts = new HashMap<>();

  OrphanedChanges(SimulatedCluster cluster, Faults faults) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.faults = faults;
  }

  @Override
  public void onCall(Network.Call call, RpcResponder responder, RpcHandler next) {
    HomeCall home = call.request().getHome();
    if (faults.areOver() || !call.request().hasHome()) {
      next.handle(call.request(), responder);
    } else if (home.getCopy() == 0 && Triggers.isChange(home.getCallCase())) {
      next.handle(call.request(), killUnlessAnswered(call.from(), responder));
    } else if (isFromHome(home)
        && scheduler.oneIn(2 + counts.merge(home.getCallCase(), 1, Integer::sum) / 4)) {
      scheduler.story.tell(
          "", home.getCallCase() + " of " + call.from() + " to " + call.to() + " is held up");
      scheduler.after(
          scheduler.someNanos(Duration.ofMillis(300), Duration.ofMillis(1500)),
          () -> next.handle(call.request(), responder));
    } else {
      next.handle(call.request(), responder);
    }
  }

  private static boolean isFromHome(HomeCall call) {
    return call.getCopy() != 0 || call.hasRecallWriteLease();
  }

  private RpcResponder killUnlessAnswered(String caller, RpcResponder responder) {
    boolean[] answered = {false};
    for (NodeHost host : cluster.nodes) {
      if (host.name.equals(caller) && !scheduler.oneIn(3)) {
        host.process()
            .after(
                PATIENCE.toNanos(),
                () -> {
                  // A node that is cut off loses its locks anyway, and lives to repeat its change.
                  if (!answered[0] && host.isUp() && !faults.isApartFromService(host.node())) {
                    faults.crash(host);
                  }
                });
      }
    }
    return reply -> {
      answered[0] = true;
      responder.reply(reply);
    };
  }
}
