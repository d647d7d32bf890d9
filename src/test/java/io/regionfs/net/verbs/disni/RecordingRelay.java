package io.regionfs.net.verbs.disni;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;

/** Keeps all bytes of both directions. */
public final class RecordingRelay extends Relay {
  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

  public RecordingRelay(InetSocketAddress server) throws IOException {
    super(server);
  }

  /** Each byte is one character. */
  public String recorded() {
    return bytes.toString(StandardCharsets.ISO_8859_1);
  }

  @Override
  protected void onCarried(byte[] buffer, int length) {
    bytes.write(buffer, 0, length);
  }
}
