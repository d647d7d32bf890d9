package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricContract;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The fabric over the software device, between hosts that know the cluster's secret. */
@Tag("slow")
class DisniSecretFabricTest extends FabricContract {
  private static final Duration LONG = Duration.ofSeconds(30);

  private final ClusterSecret secret = Secrets.fresh();

  @Override
  @MustBeClosed
  protected Fabric open(InetAddress address) throws IOException {
    return open(address, secret);
  }

  @MustBeClosed
  private static Fabric open(InetAddress address, ClusterSecret known) throws IOException {
    return FabricSelection.choose(FabricRequest.soft(), address, SoftDeviceOptions.defaults())
        .open(known);
  }

  @Test
  void onlyWhoKnowsTheSecretReachesMemory() throws Exception {
    refuses(secret, Secrets.fresh(), "compare the secret files");
    refuses(secret, ClusterSecret.none(), "give --secret-file");
    refuses(ClusterSecret.none(), secret, "it has no secret");
  }

  @Test
  @SuppressWarnings("MustBeClosedChecker") // closed by the check
  void aReadOnlyHostCannotUseTheKeyOfWritableMemory() throws Exception {
    ReadOnlyKeys.check(known -> open(address(), known), address());
  }

  private void refuses(ClusterSecret homes, ClusterSecret borrowers, String why)
      throws IOException, InterruptedException {
    try (Fabric home = open(address(), homes);
        Fabric borrower = open(address(), borrowers);
        FabricListener listener = home.listen(new InetSocketAddress(address(), 0))) {
      assertThatThrownBy(() -> connect(borrower, listener))
          .isInstanceOf(TransferException.class)
          .hasMessageContaining(why);
      assertThat(listener.connections()).isZero();
    }
  }

  private static void connect(Fabric borrower, FabricListener listener)
      throws TransferException, InterruptedException {
    try (Connection connection = borrower.connect(listener.address(), LONG)) {
      assertThat(connection.isOpen()).isFalse();
    }
  }
}
