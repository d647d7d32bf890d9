package io.regionfs.net.rpc.darpc;

import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvWC;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A completion queue that several connections share, and the thread that polls it. */
final class ServerPoller implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ServerPoller.class);

  private static final int WAIT_MILLIS = 100;

  private final RpcCompletionQueue queue;
  private final Thread thread;
  private final Map<Integer, ServerConnection> connections = new ConcurrentHashMap<>();

  /**
   * Held while a queue pair is made or destroyed. A device may give the number of a destroyed queue
   * pair to the next one at once. Completions of the old one that are still in the queue must not
   * be taken for completions of the new one. Taken before {@link #polling}.
   */
  private final Object members = new Object();

  /** Held while completions are polled and dispatched. */
  private final Object polling = new Object();

  private final Consumer<IbvWC> dispatch = this::dispatch;
  private volatile boolean stopped;

  ServerPoller(IbvContext device, DarpcOptions options, String name) throws IOException {
    queue = new RpcCompletionQueue(device, options.sharing() * options.completions());
    try {
      thread = DaemonThreads.start(this::run, name);
    } catch (OutOfMemoryError e) {
      queue.close();
      throw new IOException("no thread can start", e);
    }
  }

  RpcCompletionQueue queue() {
    return queue;
  }

  /** Makes or destroys the queue pair of a connection. */
  @FunctionalInterface
  interface Change {
    void make() throws IOException, InterruptedException;
  }

  /** Adds a connection. {@code making} makes its queue pair. */
  void admit(ServerConnection connection, Change making) throws IOException, InterruptedException {
    synchronized (members) {
      making.make();
      connections.put(connection.getQp().getQp_num(), connection);
    }
  }

  /** Removes a connection. {@code destroying} destroys its queue pair. */
  void dismiss(ServerConnection connection, Change destroying)
      throws IOException, InterruptedException {
    synchronized (members) {
      try {
        destroying.make();
      } finally {
        synchronized (polling) {
          if (!failed()) {
            queue.poll(dispatch);
          }
        }
        connections.values().remove(connection);
      }
    }
  }

  private void run() {
    try {
      while (!stopped) {
        serve();
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("a poller of the RPC server failed; its clients will reconnect", e);
    } finally {
      connections.values().forEach(connection -> connection.lose("its poller has ended"));
    }
  }

  private void serve() throws IOException {
    synchronized (polling) {
      if (queue.pollBriefly(dispatch) > 0) {
        return;
      }
      queue.arm();
      if (queue.poll(dispatch) > 0) {
        return;
      }
    }
    boolean event = queue.awaitEvent(WAIT_MILLIS);
    synchronized (polling) {
      if (event) {
        queue.acknowledge();
      }
      queue.poll(dispatch);
    }
  }

  /**
   * Passes a completion to the connection of its queue pair. Completions of removed connections are
   * dropped.
   */
  private void dispatch(IbvWC completion) {
    ServerConnection connection = connections.get(completion.getQp_num());
    if (connection == null) {
      return;
    }
    if (RpcCompletionQueue.succeeded(completion)) {
      connection.dispatch(completion);
    } else {
      connection.lose("completion status " + completion.getStatus());
    }
  }

  boolean failed() {
    return !thread.isAlive();
  }

  /** Ends the thread and frees the queue. All connections must be released before. */
  @Override
  public void close() {
    stopped = true;
    Threads.joinUninterruptibly(thread);
    try {
      queue.close();
    } catch (IOException e) {
      LOG.warn("could not free a completion queue", e);
    }
  }
}
