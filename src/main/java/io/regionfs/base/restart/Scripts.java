package io.regionfs.base.restart;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/**
 * The shell scripts of this package. They are read early, because the installation may be replaced
 * before they are needed. They are passed in the environment, so that ps(1) shows one short line.
 */
final class Scripts {
  static final String HOLDER = read("holder.sh");
  static final String WAITER = read("waiter.sh");

  private Scripts() {}

  private static String read(String name) {
    try (InputStream script = Scripts.class.getResourceAsStream(name)) {
      return new String(
          Objects.requireNonNull(script, name).readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
