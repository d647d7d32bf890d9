package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DiskQuotaTest {
  @Test
  void aSoftLimitCountsBeforeAHardOne() {
    // dqb_bhardlimit, dqb_bsoftlimit, dqb_curspace, dqb_ihardlimit, dqb_isoftlimit, dqb_curinodes
    long[] fields = {20, 10, 3000, 500, 0, 7};
    long answer = RawMemory.allocate((long) fields.length * Long.BYTES);
    try {
      for (int i = 0; i < fields.length; i++) {
        RawMemory.putLong(answer + (long) i * Long.BYTES, fields[i]);
      }
      assertThat(DiskQuota.at(answer)).isEqualTo(new DiskQuota(10 * 1024, 3000, 500, 7));
    } finally {
      RawMemory.free(answer);
    }
  }
}
