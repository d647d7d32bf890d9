package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.auth.tls.CommonEncryption;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricContract;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.soft.SeatedDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The fabric over a software device that encrypts. */
@Tag("slow")
class EncryptedFabricTest extends FabricContract {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final String MARKER = "these words must not be seen on their way";

  private final ClusterSecret secret = CommonEncryption.SECRET;
  private final SeatedDevice device =
      new SeatedDevice(SoftDeviceOptions.defaults().withEncryption(CommonEncryption.INSTANCE));

  /**
   * @param known null: the device does not encrypt
   */
  @MustBeClosed
  private static SeatedDevice device(@Nullable ClusterSecret known) {
    try {
      Encryption encryption = known == null ? null : Encryption.with(known);
      return new SeatedDevice(SoftDeviceOptions.defaults().withEncryption(encryption));
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @AfterEach
  void unseat() {
    device.close();
  }

  @Override
  @MustBeClosed
  protected Fabric open(InetAddress address) throws IOException {
    return FabricSelection.choose(FabricRequest.soft(), address, SoftDeviceOptions.defaults())
        .open(secret);
  }

  @Test
  void bothEndsMustEncryptWithTheSameSecret() throws Exception {
    refuses(secret, Secrets.fresh(), "compare the secret files");
    refuses(secret, null, "give --encrypt");
    refuses(null, secret, "start it with --encrypt");
  }

  private void refuses(@Nullable ClusterSecret homes, @Nullable ClusterSecret borrowers, String why)
      throws IOException, InterruptedException {
    try (SeatedDevice homesDevice = device(homes);
        Fabric home = homesDevice.open();
        FabricListener listener = home.listen(new InetSocketAddress(address(), 0));
        SeatedDevice borrowersDevice = device(borrowers);
        Fabric borrower = borrowersDevice.open()) {
      long start = System.nanoTime();
      assertThatThrownBy(() -> connect(borrower, listener.address()))
          .isInstanceOf(TransferException.class)
          .hasMessageContaining(why);
      assertThat(Duration.ofNanos(System.nanoTime() - start))
          .as("refused, not timed out")
          .isLessThan(LONG);
      assertThat(listener.connections()).isZero();
    }
  }

  private static void connect(Fabric borrower, InetSocketAddress home)
      throws TransferException, InterruptedException {
    try (Connection connection = borrower.connect(home, LONG)) {
      assertThat(connection.isOpen()).isFalse();
    }
  }

  @Test
  void theBytesCannotBeReadOnTheirWay() throws Exception {
    assertThat(captured(secret)).isNotEmpty().doesNotContain(MARKER);
    assertThat(captured(null)).contains(MARKER);
  }

  /** What passes between two hosts while one writes and reads the marker. */
  private String captured(@Nullable ClusterSecret known) throws Exception {
    byte[] marker = MARKER.getBytes(StandardCharsets.ISO_8859_1);
    long from = RawMemory.allocate(marker.length);
    long to = RawMemory.allocate(marker.length);
    RawMemory.put(from, marker, 0, marker.length);
    try (SeatedDevice used = device(known);
        Fabric home = used.open(); // without a secret of its own, which the relay would break
        Fabric borrower = used.open();
        FabricListener listener = home.listen(new InetSocketAddress(address(), 0));
        RecordingRelay relay = new RecordingRelay(listener.address());
        RegisteredMemory remote = home.register(to, marker.length, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(from, marker.length, Access.LOCAL);
        Connection connection = borrower.connect(relay.address(), LONG)) {
      Batch write = connection.newBatch();
      write.write(
          from, local.localKey(), remote.remoteAddress(), remote.remoteKey(), marker.length);
      connection.execute(write, LONG);
      byte[] arrived = new byte[marker.length];
      RawMemory.get(to, arrived, 0, arrived.length);
      assertThat(arrived).isEqualTo(marker);
      return relay.recorded();
    } finally {
      RawMemory.free(from);
      RawMemory.free(to);
    }
  }
}
