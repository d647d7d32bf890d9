package io.regionfs.cli.up;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CheckpointRoomTest {
  private static final int CHECKPOINT = 1 << 16;

  private final List<String> warnings = new ArrayList<>();

  @Test
  void aProgramThatKeepsAllCheckpointsIsWarnedBeforeOneFails(@TempDir Path top) throws IOException {
    for (int total = CHECKPOINT; total < 12 * CHECKPOINT; total += CHECKPOINT / 2) {
      Path directory = Files.createDirectory(top.resolve("" + total));
      warnings.clear();
      try (CheckpointRoom room = new CheckpointRoom(directory, warnings::add)) {
        for (int free = total - CHECKPOINT; free >= 0; free -= CHECKPOINT) {
          Files.write(directory.resolve("" + free), new byte[CHECKPOINT]);
          room.onSpace(total, free);
          room.onSpace(total, free);
        }
      }
      assertThat(warnings).as("with %d bytes", total).hasSizeBetween(1, 3);
    }
  }

  @Test
  void otherFilesCauseAWarningOnlyIfTheyLeaveTooLittle(@TempDir Path top) throws IOException {
    Files.createLink(top.resolve("last"), Files.write(top.resolve("1"), new byte[CHECKPOINT]));
    try (CheckpointRoom room = new CheckpointRoom(top, warnings::add)) {
      room.onSpace(100 * CHECKPOINT, CHECKPOINT * 3 / 2);
      assertThat(warnings).isEmpty();
      room.onSpace(100 * CHECKPOINT, CHECKPOINT / 2);
    }
    assertThat(warnings)
        .singleElement()
        .asString()
        .contains("64.0 KiB", "32.0 KiB", "remove old ones");
  }
}
