package io.regionfs.net.verbs.soft;

import io.regionfs.base.threads.DaemonThreads;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Passes one connection of the software device on, in the worst order that RFC 5040 allows. Writes
 * are held back until a read follows, and then arrive in reverse.
 */
final class ReorderingRelay implements AutoCloseable {
  private static final int LENGTH_AT = 4;

  private final ServerSocket listening = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  private final List<Socket> sockets = new CopyOnWriteArrayList<>();
  private final AtomicInteger reversed = new AtomicInteger();

  ReorderingRelay(InetSocketAddress server) throws IOException {
    DaemonThreads.start(() -> relay(server), "relay-there");
  }

  InetSocketAddress address() {
    return (InetSocketAddress) listening.getLocalSocketAddress();
  }

  /** How many writes have overtaken another one. */
  int reversed() {
    return reversed.get();
  }

  private void relay(InetSocketAddress server) {
    try {
      Socket client = listening.accept();
      Socket onward = new Socket(server.getAddress(), server.getPort());
      sockets.addAll(List.of(client, onward));
      client.setTcpNoDelay(true);
      onward.setTcpNoDelay(true);
      DaemonThreads.start(() -> carryBack(onward, client), "relay-back");
      reorder(new DataInputStream(client.getInputStream()), onward.getOutputStream());
    } catch (IOException closed) {
      // the test has ended
    }
  }

  private void reorder(DataInputStream in, OutputStream out) throws IOException {
    out.write(in.readNBytes(Handshake.BYTES));
    Deque<byte[]> writes = new ArrayDeque<>();
    while (true) {
      byte[] frame = nextFrame(in);
      if (frame[0] == Wire.WRITE) {
        reversed.addAndGet(writes.isEmpty() ? 0 : 1);
        writes.push(frame);
      } else {
        while (!writes.isEmpty()) {
          out.write(writes.pop());
        }
        out.write(frame);
      }
    }
  }

  private static byte[] nextFrame(DataInputStream in) throws IOException {
    byte[] header = new byte[Wire.HEADER_BYTES];
    in.readFully(header);
    int length = ByteBuffer.wrap(header).order(ByteOrder.LITTLE_ENDIAN).getInt(LENGTH_AT);
    byte[] frame = Arrays.copyOf(header, header.length + (header[0] == Wire.WRITE ? length : 0));
    in.readFully(frame, header.length, frame.length - header.length);
    return frame;
  }

  private static void carryBack(Socket from, Socket to) {
    try {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException closed) {
      // the test has ended
    }
  }

  @Override
  public void close() throws IOException {
    listening.close();
    for (Socket socket : sockets) {
      socket.close();
    }
  }
}
