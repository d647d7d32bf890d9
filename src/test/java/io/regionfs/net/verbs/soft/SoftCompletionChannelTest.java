package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.RdmaCm;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.verbs.VerbsPair;
import io.regionfs.net.verbs.VerbsPeer;
import io.regionfs.net.verbs.VerbsPeer.Shape;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SoftCompletionChannelTest {
  private static final int THREADS = 3;
  private static final int EVENTS = 300;

  /** Of the threads that wait, one reads the connection. An event must not be left to a sleeper. */
  @Test
  void eachEventReachesOneOfSeveralWaitingThreads() throws Exception {
    SoftDevice.install(SoftDeviceOptions.defaults());
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (VerbsPair pair = new VerbsPair(RdmaCm.open(), address, Shape.usual(), 7)) {
      VerbsPeer client = pair.client;
      IbvMr local = client.register(ByteBuffer.allocateDirect(8), IbvMr.IBV_ACCESS_LOCAL_WRITE);
      IbvMr remote =
          pair.server.register(
              ByteBuffer.allocateDirect(8),
              IbvMr.IBV_ACCESS_LOCAL_WRITE | IbvMr.IBV_ACCESS_REMOTE_WRITE);
      Semaphore events = new Semaphore(0);
      Semaphore left = new Semaphore(EVENTS);
      List<Thread> threads = new ArrayList<>();
      for (int i = 0; i < THREADS; i++) {
        threads.add(DaemonThreads.start(() -> take(client, left, events), "waiting"));
      }
      for (int i = 0; i < EVENTS; i++) {
        client.cq.reqNotification(false).execute().free();
        client.post(
            VerbsPeer.at(
                VerbsPeer.request(i, IbvSendWR.IBV_WR_RDMA_WRITE, VerbsPeer.piece(local, 0, 8)),
                remote.getAddr(),
                remote.getRkey()));
        assertThat(events.tryAcquire(VerbsPeer.DEADLINE_MILLIS, TimeUnit.MILLISECONDS))
            .as("event %d", i)
            .isTrue();
        client.expect(i);
      }
      for (Thread thread : threads) {
        thread.join();
      }
      assertThat(events.availablePermits()).isZero();
    }
  }

  private static void take(VerbsPeer peer, Semaphore left, Semaphore events) {
    while (left.tryAcquire()) {
      try {
        if (peer.channel.getCqEvent(peer.cq, VerbsPeer.DEADLINE_MILLIS)) {
          events.release();
        }
      } catch (IOException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
