package io.regionfs.fs.fuse;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.transport.UringSupport;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Turns FUSE over io_uring on for the tests of a class, and restores what was. The switch is the
 * machine's, so classes in other JVMs wait for a lock on it.
 */
final class UringSwitch implements BeforeAllCallback, AfterAllCallback {
  private static final Path ENABLED = Path.of("/sys/module/fuse/parameters/enable_uring");
  private static final Path LOCK = Path.of("target/enable_uring.lock");

  private String before = "";
  private @Nullable FileChannel lock;

  @Override
  public void beforeAll(ExtensionContext context) throws IOException {
    assumeTrue(Files.exists(ENABLED), "skipped: this kernel has no FUSE over io_uring (6.14 has)");
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: FUSE over io_uring needs root");
    lock = FileChannel.open(LOCK, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    lock.lock();
    before = Files.readString(ENABLED).strip();
    Files.writeString(ENABLED, "Y");
    String obstacle = UringSupport.obstacle();
    assumeTrue(obstacle.isEmpty(), "skipped: " + obstacle);
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    try {
      if (!before.isEmpty()) {
        Files.writeString(ENABLED, before);
      }
    } finally {
      if (lock != null) {
        lock.close();
      }
    }
  }
}
