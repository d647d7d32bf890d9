package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.client.structures.FakeMemory;
import io.regionfs.client.structures.RecordAccess;
import io.regionfs.client.structures.RecordLayout;
import io.regionfs.client.structures.XxHash64;
import io.regionfs.net.verbs.AtomicCapability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class RegionRecordsTest {
  private static final int WORDS = 100;

  private static ByteBuffer filled(long value) {
    ByteBuffer record = ByteBuffer.allocate(WORDS * Long.BYTES);
    for (int i = 0; i < WORDS; i++) {
      record.putLong(i * Long.BYTES, value);
    }
    return record;
  }

  private static long only(ByteBuffer record) {
    long value = record.getLong(0);
    assertThat(record.clear()).isEqualTo(filled(value));
    return value;
  }

  @Test
  void aReadNeverMixesVersions() throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(2);
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region one = cluster.open(0);
        Region two = cluster.open(1)) {
      one.resize(1 << 20);
      try (RegionRecords writer = RegionRecords.open(one, 8, 10, WORDS * Long.BYTES);
          RegionRecords other = RegionRecords.open(two, 8, 10, WORDS * Long.BYTES)) {
        ByteBuffer record = ByteBuffer.allocate(WORDS * Long.BYTES);
        assertThat(other.read(9, record)).isZero();
        assertThat(only(record)).isZero();
        AtomicBoolean done = new AtomicBoolean();
        Future<Long> reader = threads.submit(() -> readUntil(done, other));
        Future<Integer> incrementing = threads.submit(() -> increment(writer, 150));
        int sum = increment(other, 150) + incrementing.get(60, TimeUnit.SECONDS);
        done.set(true);
        assertThat(reader.get(60, TimeUnit.SECONDS)).isPositive();
        assertThat(writer.read(3, record.clear())).isEqualTo(sum);
        assertThat(only(record)).isEqualTo(sum);
        assertThat(other.read(2, record.clear())).isZero();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static long readUntil(AtomicBoolean done, RegionRecords records) throws IOException {
    ByteBuffer record = ByteBuffer.allocate(WORDS * Long.BYTES);
    long newest = 0;
    while (!done.get()) {
      long version = records.read(3, record.clear());
      assertThat(only(record)).isEqualTo(version);
      assertThat(version).isGreaterThanOrEqualTo(newest);
      newest = version;
    }
    return newest;
  }

  private static int increment(RegionRecords records, int times) throws IOException {
    ByteBuffer record = ByteBuffer.allocate(WORDS * Long.BYTES);
    for (int i = 0; i < times; i++) {
      long version;
      do {
        version = records.read(3, record.clear());
      } while (!records.replace(3, version, filled(record.getLong(0) + 1)));
    }
    return times;
  }

  /** The program ends, or only its connection does, after any number of steps of a write. */
  @Test
  void aWriteTakesEffectAsAWholeOrNotAtAll() throws IOException {
    RecordLayout layout = new RecordLayout(WORDS * Long.BYTES);
    for (int step = 0; step < 4; step++) {
      for (boolean disconnects : new boolean[] {true, false}) {
        FakeMemory memory = new FakeMemory(layout.bytes());
        RecordAccess other = new RecordAccess(layout, memory.new Program(), memory);
        assertThat(other.write(0, RecordAccess.ANY, filled(1))).isTrue();
        FakeMemory.Program program = memory.new Program();
        program.failAfter(step, disconnects);
        RecordAccess writer = new RecordAccess(layout, program, memory);
        if (disconnects) {
          assertThat(writer.write(0, 1, filled(2))).isTrue();
        } else {
          assertThatThrownBy(() -> writer.write(0, 1, filled(2)))
              .isInstanceOf(FakeMemory.Crash.class);
        }
        ByteBuffer record = ByteBuffer.allocate(WORDS * Long.BYTES);
        long version = other.read(0, record);
        assertThat(only(record)).isEqualTo(version);
        assertThat(version).isEqualTo(disconnects || step == 3 ? 2 : 1);
        assertThat(other.write(0, version, filled(version + 1))).as("after the crash").isTrue();
        assertThat(other.read(0, record.clear())).isEqualTo(version + 1);
      }
    }
  }

  @Test
  void hashesAreThoseOfTheSpecification() {
    assertThat(hash("")).isEqualTo(0xEF46DB3751D8E999L);
    assertThat(hash("a")).isEqualTo(0xD24EC4F1A98C6E5BL);
    assertThat(hash("abc")).isEqualTo(0x44BC2CF5AD770999L);
    assertThat(hash("Nobody inspects the spammish repetition")).isEqualTo(0xFBCEA83C8A378BF1L);
  }

  private static long hash(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
    return XxHash64.of(ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN), 0, bytes.length, 0);
  }
}
