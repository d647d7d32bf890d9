package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.testing.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StagedTimesTest {
  @Test
  void theChangeTimesHaveTheOrderOfTheModificationTimes(@TempDir Path top) throws Exception {
    Path source = top.resolve("source");
    Path mount = Files.createDirectory(top.resolve("mount"));
    List<String> oldestFirst = new ArrayList<>();
    for (int step = 0; step < 6; step++) {
      Files.writeString(Files.createDirectories(source.resolve("step-" + step)).resolve("f"), "x");
      oldestFirst.addAll(List.of("step-" + step, "step-" + step + "/f"));
    }
    Collections.shuffle(oldestFirst, new Random(Seeds.choose()));
    for (String name : oldestFirst) {
      Files.setLastModifiedTime(
          source.resolve(name), FileTime.fromMillis(1000L * oldestFirst.indexOf(name)));
    }

    Path samples = Files.createDirectory(source.resolve("samples"));
    for (int i = 0; i < 4200; i++) {
      Files.setLastModifiedTime(
          Files.createFile(samples.resolve("" + i)), FileTime.fromMillis(1_000_000 + i));
    }
    LocalStaging staging = new LocalStaging(mount);
    staging.in(source, staging.list(source));

    List<Instant> changed = new ArrayList<>();
    for (String name : oldestFirst) {
      changed.add(AtSyscalls.stat(mount.resolve(name).toString()).changed());
    }
    assertThat(changed).as("%s", oldestFirst).isSorted().doesNotHaveDuplicates();
  }
}
