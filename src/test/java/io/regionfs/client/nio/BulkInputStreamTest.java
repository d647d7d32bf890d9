package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BulkInputStreamTest {
  private int reads;

  private InputStream counted(byte[] data) {
    return new BulkInputStream(
        new ByteArrayInputStream(data) {
          @Override
          public synchronized int read(byte[] target, int offset, int length) {
            reads++;
            return super.read(target, offset, length);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 64 << 10, (64 << 10) + 1, 110_000, (16 << 20) + 7})
  void callsForManyBytesTakeAboutOneReadForEachMebibyte(int size) throws IOException {
    byte[] data = new byte[size];
    new Random(size).nextBytes(data);
    ByteArrayOutputStream out = new ByteArrayOutputStream();

    assertThat(counted(data).transferTo(out)).isEqualTo(size);
    assertThat(out.toByteArray()).isEqualTo(data);
    assertThat(counted(data).readAllBytes()).isEqualTo(data);
    assertThat(reads).isLessThanOrEqualTo(2 * (6 + (size >> 20)));

    InputStream in = counted(data);
    assertThat(in.readNBytes(size / 3)).isEqualTo(Arrays.copyOf(data, size / 3));
    assertThat(in.readAllBytes()).isEqualTo(Arrays.copyOfRange(data, size / 3, size));
  }
}
