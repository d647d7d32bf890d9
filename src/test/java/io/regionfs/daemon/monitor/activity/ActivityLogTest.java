package io.regionfs.daemon.monitor.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.fs.fuse.activity.RequestCounts;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.memory.RemoteTraffic.Bytes;
import io.regionfs.proto.ActivitySample;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.Transfers;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ActivityLogTest {
  private final RequestCounts requests = new RequestCounts();
  private long now;
  private long readBytes;
  private final ActivityLog log = new ActivityLog(counters());

  private ActivityLog.Counters counters() {
    return new ActivityLog.Counters(
        now,
        requests.of(Opcode.READ),
        requests.of(Opcode.WRITE),
        requests.others(Opcode.READ, Opcode.WRITE),
        readBytes,
        0,
        now,
        7,
        CacheCounts.newBuilder()
            .setReadBytes(readBytes)
            .setDiskReadBytes(readBytes / 2)
            .setLoadedBytes(readBytes / 4)
            .build(),
        Map.of(new NodeId(2), new Bytes(readBytes, readBytes / 4), new NodeId(3), new Bytes(9, 9)));
  }

  private void second(int reads) {
    for (int i = 0; i < reads; i++) {
      requests.served(Opcode.READ, 10_000);
      readBytes += 4096;
    }
    requests.served(Opcode.LOOKUP, 1_000);
    now += TimeUnit.SECONDS.toNanos(1);
    log.add(counters());
  }

  @Test
  void theHistoryHasTheSourcesOfCaches() {
    for (int i = 0; i < 10; i++) {
      second(1);
    }
    assertThat(log.history(60, now))
        .singleElement()
        .extracting("cacheReadBytes", "diskReadBytes", "loadedBytes")
        .containsExactly(4096f, 2048f, 1024f);
  }

  @Test
  void transfersAreByHostNowAndOneSumInTheHistory() {
    for (int i = 0; i < 10; i++) {
      second(1);
    }
    assertThat(log.latest(1).getTransfersMap())
        .isEqualTo(
            Map.of(2, Transfers.newBuilder().setReadBytes(4096).setWrittenBytes(1024).build()));
    assertThat(log.history(60, now))
        .singleElement()
        .extracting("transferredBytes", "transfersCount", "cachedBytes")
        .containsExactly(5120f, 0, 7L);
  }

  @Test
  void ratesAreThoseOfTheLastSeconds() {
    second(100);
    second(20);
    ActivitySample last = log.latest(1);
    assertThat(last.getReads().getRate()).isEqualTo(20);
    assertThat(last.getReads().getMeanMicros()).isEqualTo(10);
    assertThat(last.getReads().getMostMicros()).isEqualTo(16);
    assertThat(last.getOthers().getRate()).isEqualTo(1);
    assertThat(last.getWrites().getRate()).isZero();
    assertThat(last.getReadBytes()).isEqualTo(20 * 4096);
    assertThat(log.latest(2).getReads().getRate()).isEqualTo(60);
    assertThat(log.latest(1000).getReads().getRate()).isEqualTo(60);
  }

  @Test
  void anHourIsKeptInStepsOfTenSeconds() {
    for (int i = 0; i < 4_000; i++) {
      second(i < 3_990 ? 1 : 5);
    }
    List<ActivitySample> hour = log.history(3_600, now);
    assertThat(hour).hasSize(360);
    assertThat(hour.get(359).getReads().getRate()).isEqualTo(5);
    assertThat(hour.get(359).getAgeMillis()).isZero();
    assertThat(hour.get(0).getReads().getRate()).isEqualTo(1);
    assertThat(hour.get(0).getAgeMillis()).isEqualTo(3_590_000);
    assertThat(log.history(25, now)).hasSize(3);
    assertThat(log.history(0, now + 1_000_000_000)).isEmpty();
  }
}
