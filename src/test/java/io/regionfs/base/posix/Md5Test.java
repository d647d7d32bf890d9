package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class Md5Test {
  @ParameterizedTest
  @CsvSource({"0,true", "1000,true", "3000001,true", "3000001,false"})
  void theDigestIsThatOfTheRemainingBytes(int length, boolean direct)
      throws NoSuchAlgorithmException {
    byte[] bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    ByteBuffer buffer =
        direct ? ByteBuffer.allocateDirect(length + 9) : ByteBuffer.allocate(length + 9);
    buffer.put(3, bytes).position(3).limit(3 + length);

    assertThat(Md5.of(buffer)).isEqualTo(MessageDigest.getInstance("MD5").digest(bytes));
    assertThat(buffer.position()).isEqualTo(3);
  }
}
