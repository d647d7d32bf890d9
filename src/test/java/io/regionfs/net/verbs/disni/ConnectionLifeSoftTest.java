package io.regionfs.net.verbs.disni;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.soft.SoftDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

/** Over the software device, whose network can swallow everything. */
class ConnectionLifeSoftTest extends ConnectionLifeContract {
  ConnectionLifeSoftTest() {
    SoftDevice.install(SoftDeviceOptions.defaults());
  }

  @Override
  InetAddress address() {
    return InetAddress.getLoopbackAddress();
  }

  @Override
  @MustBeClosed
  DisniFabric open(HeartbeatTimes pulse) throws IOException {
    return DisniFabric.open(address(), "under test", Pinning.ALWAYS, pulse, ClusterSecret.none());
  }

  @Test
  void aPeerWhoseSendQueueIsAlwaysFullIsKept() throws Exception {
    int bytes = 64;
    long lent = RawMemory.allocate(bytes);
    long own = RawMemory.allocate(bytes);
    ExecutorService threads = Executors.newCachedThreadPool();
    try (Fabric home = open(QUICK);
        FabricListener listener = listen(home);
        Fabric borrower = open(QUICK);
        RegisteredMemory remote = home.register(lent, bytes, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(own, bytes, Access.LOCAL);
        Relay network = new Relay(listener.address());
        Connection connection = borrower.connect(network.address(), LONG)) {
      network.delay(Duration.ofMillis(20));
      long end = System.nanoTime() + QUICK.patience().multipliedBy(2).toNanos();
      Callable<Boolean> reader =
          () -> {
            Batch batch = connection.newBatch();
            for (int i = 0; i < Batch.MAX_OPERATIONS; i++) {
              batch.read(own, local.localKey(), remote.remoteAddress(), remote.remoteKey(), bytes);
            }
            while (System.nanoTime() - end < 0) {
              connection.execute(batch, LONG);
            }
            return connection.isOpen();
          };
      for (Future<Boolean> isOpen : threads.invokeAll(Collections.nCopies(32, reader))) {
        assertThat(isOpen.get()).isTrue();
      }
    } finally {
      threads.shutdown();
      RawMemory.free(lent);
      RawMemory.free(own);
    }
  }

  @Test
  void aHomeThatVanishesIsNoticedWithoutUse() throws Exception {
    try (Fabric home = open(QUICK);
        FabricListener listener = listen(home);
        Fabric borrower = open(QUICK);
        Relay network = new Relay(listener.address());
        Connection connection = borrower.connect(network.address(), LONG)) {
      await("accepted", () -> listener.connections() == 1);
      network.stall(true);
      await("the borrower to notice", () -> !connection.isOpen());
      await("the home to notice", () -> listener.connections() == 0);
      try (Connection again = borrower.connect(listener.address(), LONG)) {
        await("accepted again", () -> again.isOpen() && listener.connections() == 1);
      }
    }
  }
}
