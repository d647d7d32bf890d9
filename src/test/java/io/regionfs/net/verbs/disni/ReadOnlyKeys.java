package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;

/** Checks on any device that the key of writable memory is of no use to a read-only host. */
final class ReadOnlyKeys {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final int WORD = Long.BYTES;

  @FunctionalInterface
  interface Fabrics {
    Fabric open(ClusterSecret known) throws IOException;
  }

  private ReadOnlyKeys() {}

  static void check(Fabrics fabrics, InetAddress address) throws Exception {
    Path secret = Secrets.file();
    long word = RawMemory.allocate(WORD);
    long buffer = RawMemory.allocate(WORD);
    RawMemory.putLong(word, 7);
    try (Fabric home = fabrics.open(ClusterSecret.in(secret));
        Fabric reader = fabrics.open(Secrets.forReadOnlyHost(secret));
        FabricListener listener = home.listen(new InetSocketAddress(address, 0));
        RegisteredMemory writable = home.register(word, WORD, Access.REMOTE_WRITE);
        RegisteredMemory readable = home.register(word, WORD, Access.READ_ONLY_HOSTS);
        RegisteredMemory local = reader.register(buffer, WORD, Access.LOCAL)) {
      for (RegisteredMemory target : new RegisteredMemory[] {writable, readable}) {
        try (Connection connection = reader.connect(listener.address(), LONG)) {
          RawMemory.putLong(buffer, 0);
          Batch batch = connection.newBatch();
          batch.read(
              buffer, local.localKey(), readable.remoteAddress(), readable.remoteKey(), WORD);
          connection.execute(batch, LONG);
          assertThat(RawMemory.getLong(buffer)).isEqualTo(7);

          RawMemory.putLong(buffer, 8);
          batch.clear();
          batch.write(buffer, local.localKey(), target.remoteAddress(), target.remoteKey(), WORD);
          assertThatThrownBy(() -> connection.execute(batch, LONG))
              .isInstanceOf(TransferException.class);
          assertThat(RawMemory.getLongVolatile(word)).isEqualTo(7);
        }
      }
    } finally {
      RawMemory.free(word);
      RawMemory.free(buffer);
    }
  }
}
