package io.regionfs.base.posix.processes;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells systemd what a service with {@code Type=notify} does: a datagram to the socket that
 * NOTIFY_SOCKET names. Java's own channels have no datagrams for Unix sockets. Source:
 * sd_notify(3), unix(7).
 */
public final class ServiceNotification {
  private static final Logger LOG = LoggerFactory.getLogger(ServiceNotification.class);
  private static final String VARIABLE = "NOTIFY_SOCKET";
  private static final int AF_UNIX = 1;
  private static final int SOCK_DGRAM = 2;
  private static final int MOST_PATH_BYTES = 108;

  private ServiceNotification() {}

  /** The service has started: what systemd orders after it may start. */
  public static void ready() {
    send("READY=1", System.getenv());
  }

  public static void stopping() {
    send("STOPPING=1", System.getenv());
  }

  /** The service is still starting or stopping, and will say so again within this time. */
  public static void busyFor(Duration time) {
    send("EXTEND_TIMEOUT_USEC=" + time.toNanos() / 1000, System.getenv());
  }

  /** Sends the state, if there is somebody to tell. */
  static void send(String state, Map<String, String> environment) {
    byte[] path = environment.getOrDefault(VARIABLE, "").getBytes(StandardCharsets.UTF_8);
    if (path.length == 0 || path.length > MOST_PATH_BYTES || (path[0] != '/' && path[0] != '@')) {
      return;
    }
    if (path[0] == '@') {
      path[0] = 0; // a socket without a file
    }
    byte[] message = state.getBytes(StandardCharsets.UTF_8);
    int socket = LibC.INSTANCE.socket(AF_UNIX, SOCK_DGRAM | LibC.SOCK_CLOEXEC, 0);
    long address = RawMemory.allocate(2 + path.length + message.length);
    try {
      RawMemory.putShort(address, (short) AF_UNIX);
      RawMemory.put(address + 2, path, 0, path.length);
      long text = address + 2 + path.length;
      RawMemory.put(text, message, 0, message.length);
      if (LibC.INSTANCE.connect(socket, address, 2 + path.length) != 0
          || LibC.INSTANCE.send(socket, text, message.length, LibC.MSG_NOSIGNAL) < 0) {
        LOG.warn("systemd cannot be told {}: errno {}", state, LibC.errno());
      }
    } finally {
      RawMemory.free(address);
      LibC.INSTANCE.close(socket);
    }
  }
}
