package io.regionfs.memory;

import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.TransferException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Stands before a fabric, its connections and their batches, and lets a test delay or fail
 * transfers.
 */
final class GatedFabric implements InvocationHandler {
  interface Gate {
    /** Runs in the thread that starts a batch or waits for it. */
    void pass(InetSocketAddress peer, long bytes) throws TransferException;
  }

  private final Object real;
  private final Gate gate;
  private final @Nullable InetSocketAddress peer;
  private long bytes;

  private GatedFabric(Object real, Gate gate, @Nullable InetSocketAddress peer) {
    this.real = real;
    this.gate = gate;
    this.peer = peer;
  }

  static UnaryOperator<Fabric> by(Gate gate) {
    return fabric -> new GatedFabric(fabric, gate, null).as(Fabric.class);
  }

  private <T> T as(Class<T> type) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, this));
  }

  @Override
  public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given)
      throws Throwable {
    Object[] arguments = given == null ? new Object[0] : given.clone();
    if (method.getName().equals("clear")) {
      bytes = 0;
    } else if (method.getName().matches("read|readPart|write|writePart")) {
      bytes += (Integer) arguments[4];
    } else if (peer != null && arguments.length > 0 && arguments[0] instanceof Batch batch) {
      GatedFabric counted = (GatedFabric) Proxy.getInvocationHandler(batch);
      gate.pass(peer, counted.bytes);
      arguments[0] = counted.real;
    }
    try {
      Object result = method.invoke(real, arguments);
      if (result instanceof Connection connection) {
        return new GatedFabric(connection, gate, (InetSocketAddress) arguments[0])
            .as(Connection.class);
      }
      return result instanceof Batch batch
          ? new GatedFabric(batch, gate, null).as(Batch.class)
          : result;
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
