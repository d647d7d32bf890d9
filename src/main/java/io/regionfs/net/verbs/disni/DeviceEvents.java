package io.regionfs.net.verbs.disni;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the asynchronous events of a device in a thread of its own. It logs them, keeps the
 * state of the port, and tells a {@link Listener} of failures that end connections. Source:
 * ibv_get_async_event(3).
 */
final class DeviceEvents implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DeviceEvents.class);

  /** Longest single wait. Between waits, the thread checks whether it should end. */
  private static final int SLICE_MILLIS = 100;

  /** Ends the connections concerned. Called in the thread that receives the events. */
  interface Listener {
    /** The queue pair with this number cannot be used any more. */
    void queuePairFailed(int number, String event);

    /** No connection of the device can be used any more. */
    void deviceFailed(String event);
  }

  /** Supplies the events. */
  interface Source {
    /**
     * Waits for an event. Returns false if none came.
     *
     * @param out address of {@link NativeVerbs#EVENT_BYTES} bytes, which receive the event
     */
    boolean next(int timeoutMillis, long out) throws IOException;
  }

  /** The first constants of enum ibv_event_type, in the same order. */
  private enum Kind {
    CQ_ERR,
    QP_FATAL,
    QP_REQ_ERR,
    QP_ACCESS_ERR,
    COMM_EST,
    SQ_DRAINED,
    PATH_MIG,
    PATH_MIG_ERR,
    DEVICE_FATAL,
    PORT_ACTIVE,
    PORT_ERR,
    OTHER
  }

  private final String device;
  private final int port;
  private final Source source;
  private final Listener listener;
  private final Thread thread;
  private volatile boolean closed;
  private volatile String portTrouble = "";
  private volatile String deviceTrouble = "";

  /**
   * @param port the port whose state {@link #trouble} reports
   */
  DeviceEvents(String device, int port, Source source, Listener listener) {
    this.device = device;
    this.port = port;
    this.source = source;
    this.listener = listener;
    this.thread = DaemonThreads.create(this::watch, "device-events");
  }

  void start() {
    thread.start();
  }

  /** The current problem of the device or its port in one line. Empty if there is none. */
  String trouble() {
    return deviceTrouble.isEmpty() ? portTrouble : deviceTrouble;
  }

  private void watch() {
    long event = RawMemory.allocate(NativeVerbs.EVENT_BYTES);
    try {
      while (!closed) {
        if (source.next(SLICE_MILLIS, event)) {
          handle((int) RawMemory.getLong(event), (int) RawMemory.getLong(event + Long.BYTES));
        }
      }
    } catch (IOException e) {
      if (!closed) {
        LOG.error("RDMA device {} tells nothing any more: {}", device, e.getMessage());
      }
    } finally {
      RawMemory.free(event);
    }
  }

  private void handle(int type, int subject) {
    Kind[] kinds = Kind.values();
    Kind kind = type >= 0 && type < kinds.length ? kinds[type] : Kind.OTHER;
    switch (kind) {
      case QP_FATAL, QP_REQ_ERR, QP_ACCESS_ERR -> {
        LOG.warn("RDMA device {}: {} of queue pair {}", device, kind, subject);
        listener.queuePairFailed(subject, kind.name());
      }
      case CQ_ERR -> {
        LOG.error("RDMA device {}: a completion queue has failed", device);
        listener.deviceFailed(kind.name());
      }
      case DEVICE_FATAL -> {
        deviceTrouble = "RDMA device " + device + " has failed or was removed: mount again";
        LOG.error("{}", deviceTrouble);
        listener.deviceFailed(kind.name());
      }
      case PORT_ERR, PORT_ACTIVE -> port(kind, subject);
      default -> LOG.debug("RDMA device {}: event {} of {}", device, type, subject);
    }
  }

  private void port(Kind kind, int number) {
    boolean down = kind == Kind.PORT_ERR;
    if (number == port) {
      portTrouble =
          down
              ? "port " + port + " of RDMA device " + device + " is down: check its interface"
              : "";
    }
    LOG.warn("RDMA device {}: port {} is {}", device, number, down ? "down" : "up");
  }

  @Override
  public void close() {
    closed = true;
    if (Thread.currentThread() != thread) {
      Threads.joinUninterruptibly(thread);
    }
  }
}
