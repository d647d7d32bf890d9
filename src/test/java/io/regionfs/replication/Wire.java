package io.regionfs.replication;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcException.Outcome;
import io.regionfs.rpc.RpcHandler;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/** All that leaves one process: its calls and its one-sided transfers. A test can cut it. */
@SuppressWarnings("MustBeClosedChecker") // whoever uses it closes everything
final class Wire {
  private static final Set<String> TRANSFERS = Set.of("execute", "executeUninterruptibly", "start");

  /** Each call and transfer is two steps: it leaves, and its answer arrives. */
  private final AtomicInteger stepsLeft = new AtomicInteger(Integer.MAX_VALUE);

  /** The calls that do not get through. */
  volatile Predicate<Request> dropped = request -> false;

  /** Whether the process has ended, so that nobody need repeat a call. */
  private volatile boolean ended;

  void end() {
    ended = true;
    cutAfter(-1);
  }

  void cutAfter(int steps) {
    stepsLeft.set(steps);
  }

  void heal() {
    cutAfter(Integer.MAX_VALUE);
    dropped = request -> false;
  }

  boolean isCut() {
    return stepsLeft.get() < 0;
  }

  private boolean step() {
    return stepsLeft.decrementAndGet() >= 0;
  }

  RpcTransport around(RpcTransport transport) {
    return new RpcTransport() {
      @Override
      public RpcClient client(InetSocketAddress peer) {
        return around(transport.client(peer));
      }

      @Override
      public RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException {
        return transport.serve(listen, handler);
      }

      @Override
      public void close() {}
    };
  }

  private RpcClient around(RpcClient client) {
    return new RpcClient() {
      @Override
      public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
          throws RpcException, InterruptedException {
        if (ended && request.hasHome()) {
          throw new FsException(Errno.ENOTCONN, "the process has ended");
        }
        boolean counts = !request.hasMembership(); // renewals come by the clock
        if (dropped.test(request) || (counts ? !step() : isCut())) {
          throw new RpcException(Outcome.NOT_SENT, "cut");
        }
        Reply reply = client.call(request, deadline, abandoned);
        if (counts && !step()) {
          throw new RpcException(Outcome.UNKNOWN, "cut");
        }
        return reply;
      }

      @Override
      public void close() {
        client.close();
      }
    };
  }

  Fabric around(Fabric fabric) {
    return (Fabric)
        Proxy.newProxyInstance(
            Fabric.class.getClassLoader(),
            new Class<?>[] {Fabric.class},
            (proxy, method, arguments) -> {
              Object result = invoke(fabric, method, arguments);
              return result instanceof Connection connection ? around(connection) : result;
            });
  }

  private Connection around(Connection connection) {
    return (Connection)
        Proxy.newProxyInstance(
            Connection.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              boolean transfers = TRANSFERS.contains(method.getName());
              if (transfers && !step()) {
                throw new TransferException(Reason.DISCONNECTED, "cut");
              }
              Object result = invoke(connection, method, arguments);
              if (transfers && !method.getName().equals("start") && !step()) {
                throw new TransferException(Reason.DISCONNECTED, "cut");
              }
              return result;
            });
  }

  private static Object invoke(Object target, Method method, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
