package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class TcpSocketTest {
  private static final int IPPROTO_TCP = 6;
  private static final int TCP_CONGESTION = 13;
  private static final int NAME_BYTES = 16;

  /** Whatever the host's default is. Every kernel has Reno. */
  @Test
  void aConnectionIsNotPaced() throws IOException {
    int socket = TcpSocket.open();
    try {
      TcpSocket.tune(socket, 1000);
      assertThat(congestionControl(socket)).isIn("cubic", "reno");
    } finally {
      LibC.INSTANCE.close(socket);
    }
  }

  private static String congestionControl(int socket) throws IOException {
    long raw = RawMemory.allocate(NAME_BYTES + Integer.BYTES);
    try {
      RawMemory.putInt(raw + NAME_BYTES, NAME_BYTES);
      TcpSocket.check(
          LibC.INSTANCE.getsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, raw, raw + NAME_BYTES),
          "getsockopt");
      byte[] name = new byte[NAME_BYTES];
      RawMemory.get(raw, name, 0, NAME_BYTES);
      return new String(name, StandardCharsets.US_ASCII).replaceAll("\\x00.*", "");
    } finally {
      RawMemory.free(raw);
    }
  }
}
