package io.regionfs.simulation;

import io.regionfs.auth.NobodyListensException;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcHandler;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Calls between simulated hosts. A message is delayed, overtaken or lost. One that meets a cut is
 * lost, or arrives when the cut has healed, whether or not its sender still waits or lives.
 */
final class Network {
  private static final Duration SLICE = Duration.ofMillis(100);
  private static final Duration FASTEST = Duration.ofNanos(20_000);
  private static final Duration HELD_FOR = Duration.ofMillis(200);

  private record Server(SimulatedProcess process, RpcHandler handler) {}

  private record Direction(String from, String to) {}

  private final Scheduler scheduler;
  private final Map<InetSocketAddress, Server> servers = new HashMap<>();
  private final List<Direction> cuts = new ArrayList<>();
  private final List<Direction> refusedCalls = new ArrayList<>();
  private final List<String> slowHosts = new ArrayList<>();

  /** 0: no message is lost. */
  private int losesOneIn;

  /** A message that waits at a cut is lost with this chance in each {@link #HELD_FOR}. */
  private final int cutLosesOneIn;

  Network(Scheduler scheduler) {
    this.scheduler = scheduler;
    this.cutLosesOneIn = scheduler.oneOf(List.of(1, 20));
  }

  /** Returns what heals it. */
  Runnable cut(String from, String to) {
    Direction cut = new Direction(from, to);
    cuts.add(cut);
    return () -> cuts.remove(cut);
  }

  /** As a firewall does: calls in the other direction work, with their replies. */
  Runnable refuseCalls(String from, String to) {
    Direction refused = new Direction(from, to);
    refusedCalls.add(refused);
    return () -> refusedCalls.remove(refused);
  }

  Runnable slowDown(String host) {
    slowHosts.add(host);
    return () -> slowHosts.remove(host);
  }

  void loseOneIn(int messages) {
    losesOneIn = messages;
  }

  boolean connects(String one, String other) {
    return !cuts.contains(new Direction(one, other)) && !cuts.contains(new Direction(other, one));
  }

  long delayNanos(String from, String to) {
    boolean slow = slowHosts.contains(from) || slowHosts.contains(to);
    return scheduler.someNanos(FASTEST, Duration.ofMillis(slow ? 900 : 1));
  }

  private void send(String from, SimulatedProcess to, Runnable arrival) {
    if (!cuts.contains(new Direction(from, to.host))) {
      if (losesOneIn == 0 || !scheduler.oneIn(losesOneIn)) {
        to.after(delayNanos(from, to.host), arrival);
      }
    } else if (!scheduler.oneIn(cutLosesOneIn)) {
      scheduler.after(HELD_FOR.toNanos(), () -> send(from, to, arrival));
    }
  }

  /** Until the process is dead. */
  void serve(SimulatedProcess process, InetSocketAddress address, RpcHandler handler) {
    servers.put(address, new Server(process, handler));
  }

  private Reply call(
      SimulatedProcess caller,
      InetSocketAddress peer,
      Request request,
      Duration deadline,
      BooleanSupplier abandoned)
      throws RpcException, InterruptedException {
    caller.checkAlive();
    Server server = servers.get(peer);
    if (server == null || server.process.isDead()) {
      caller.sleep(FASTEST);
      throw new RpcException(
          RpcException.Outcome.NOT_SENT, "refused", new NobodyListensException());
    }
    if (refusedCalls.contains(new Direction(caller.host, server.process.host))) {
      caller.sleep(deadline);
      throw new RpcException(RpcException.Outcome.NOT_SENT, "not connected in time");
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    scheduler.story.record(request);
    send(
        caller.host,
        server.process,
        () ->
            server.handler.handle(
                request,
                answer -> {
                  if (!server.process.isDead()) {
                    scheduler.story.record(answer);
                    send(server.process.host, caller, () -> reply.complete(answer));
                  }
                }));
    long end = caller.nanos() + deadline.toNanos();
    while (!caller.await(reply, SLICE)) {
      boolean reset = server.process.isDead() && connects(caller.host, server.process.host);
      if (reset || caller.nanos() - end >= 0 || abandoned.getAsBoolean()) {
        throw new RpcException(RpcException.Outcome.UNKNOWN, "no reply");
      }
    }
    return reply.join();
  }

  RpcTransport transportOf(SimulatedProcess process) {
    return new RpcTransport() {
      @Override
      public RpcClient client(InetSocketAddress peer) {
        return new RpcClient() {
          @Override
          public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
              throws RpcException, InterruptedException {
            return Network.this.call(process, peer, request, deadline, abandoned);
          }

          @Override
          public void close() {} // it ends with its process
        };
      }

      @Override
      public RpcServer serve(InetSocketAddress listen, RpcHandler handler) {
        throw new UnsupportedOperationException("the simulation starts the servers");
      }

      @Override
      public void close() {} // it ends with its process
    };
  }
}
