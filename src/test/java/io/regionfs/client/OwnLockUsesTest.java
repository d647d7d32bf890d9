package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.proto.LockUse;
import io.regionfs.proto.LockUses;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class OwnLockUsesTest {
  private static LockUse use(long inode, boolean waits, int process) {
    return LockUse.newBuilder()
        .setInode(inode)
        .setWaits(waits)
        .setCount(1)
        .addProcesses(process)
        .setAgeMillis(process)
        .build();
  }

  @Test
  void equalWaitsAreOneEntryAndManyLocksDoNotDisplaceThem() {
    LockUses listed =
        OwnLockUses.listed(
            Stream.concat(
                IntStream.rangeClosed(1, 1_000).mapToObj(process -> use(1, true, process)),
                IntStream.range(2_000, 3_000).mapToObj(process -> use(process, false, process))));
    assertThat(listed.getTotal()).isEqualTo(1_001);
    assertThat(listed.getUsesList()).hasSize(51);
    assertThat(listed.getUses(0).getInode()).as("the oldest lock").isEqualTo(2_999);
    LockUse waits = listed.getUses(50);
    assertThat(waits.getCount()).isEqualTo(1_000);
    assertThat(waits.getAgeMillis()).isEqualTo(1_000);
    assertThat(waits.getProcessesList()).hasSize(16).startsWith(1_000, 999);
  }
}
