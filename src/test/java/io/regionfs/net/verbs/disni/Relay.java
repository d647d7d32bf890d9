package io.regionfs.net.verbs.disni;

import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/** Passes TCP connections on to a server on this host, as a network that can fail. */
public class Relay implements AutoCloseable {
  private final InetSocketAddress server;
  private final ServerSocket listening = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();
  private final AtomicLong bytesUntilCut = new AtomicLong(Long.MAX_VALUE);
  private volatile Duration delay = Duration.ZERO;
  private boolean stalled;

  @SuppressWarnings("this-escape") // the thread starts last
  public Relay(InetSocketAddress server) throws IOException {
    this.server = server;
    DaemonThreads.start(this::accept, "relay");
  }

  /** Where clients connect. */
  public InetSocketAddress address() {
    return (InetSocketAddress) listening.getLocalSocketAddress();
  }

  /** While true, nothing arrives, not even the end of a connection. */
  public synchronized void stall(boolean on) {
    stalled = on;
    notifyAll();
  }

  public void delay(Duration time) {
    delay = time;
  }

  /** Breaks all present connections. */
  public void cut() throws IOException {
    for (Socket socket = sockets.poll(); socket != null; socket = sockets.poll()) {
      socket.close();
    }
  }

  /** Breaks each connection that carries anything after so many more bytes. */
  public void cutAfter(long bytes) {
    bytesUntilCut.set(bytes);
  }

  protected void onCarried(byte[] buffer, int length) {}

  private void accept() {
    try {
      while (true) {
        Socket client = listening.accept();
        Socket onward = new Socket(server.getAddress(), server.getPort());
        sockets.add(client);
        sockets.add(onward);
        DaemonThreads.start(() -> carry(client, onward), "relay-there");
        DaemonThreads.start(() -> carry(onward, client), "relay-back");
      }
    } catch (IOException closed) {
      // the test has ended
    }
  }

  private void carry(Socket from, Socket to) {
    byte[] buffer = new byte[64 << 10];
    try (to) {
      to.setTcpNoDelay(true);
      for (int n = read(from, buffer);
          n >= 0 && bytesUntilCut.addAndGet(-n) >= 0;
          n = read(from, buffer)) {
        Thread.sleep(delay.toMillis());
        onCarried(buffer, n);
        to.getOutputStream().write(buffer, 0, n);
      }
    } catch (IOException | InterruptedException closed) {
      // one end is gone, so the other is closed
    }
  }

  private int read(Socket from, byte[] buffer) throws IOException, InterruptedException {
    try {
      return from.getInputStream().read(buffer);
    } finally {
      synchronized (this) {
        while (stalled) {
          wait();
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    listening.close();
    cut();
    stall(false);
  }
}
