package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Programs at a file's home open, map, close, store, fork and end at random, while their node is
 * killed and mounted anew; after each step both hosts must read what a model says.
 *
 * <p>-Dregionfs.life.steps=N how many, -Dregionfs.seed=N which.
 */
@Tag("full")
class OpenFilesLifeIT {
  private static final int PAGE = 4096;
  private static final int MAPPED_BYTES = 8 * PAGE;
  private static final int STEPS = Integer.getInteger("regionfs.life.steps", Rounds.of(120, 960));
  private static final int STEPS_PER_KILL = Rounds.of(50, 80);
  private static final int MOST_OPEN = 4;

  /** What the file has to hold. */
  private byte[] model = new byte[MAPPED_BYTES];

  @Test
  @SuppressWarnings("try") // an interrupt while the cluster goes down ends the test
  void whatIsStoredIsNeverLost() throws Exception {
    long seed = Seeds.choose();
    System.out.println("OpenFilesLifeIT: seed " + seed + ", " + STEPS + " steps");
    Random random = new Random(seed);
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      // Else what a program has open dies with its node.
      boolean mayKill =
          String.valueOf(JsonFields.map(cluster.status(1), "node").get("filesAtHome"))
              .contains("passthrough");
      Path home = cluster.mnt(1).resolve("file");
      Files.write(home, model);
      ProgramFiles program = new ProgramFiles(home, MAPPED_BYTES);
      try {
        for (int step = 0; step < STEPS; step++) {
          if (random.nextInt(60) == 0) {
            program.close();
            program = new ProgramFiles(home, MAPPED_BYTES);
          }
          change(program, random);
          use(program, random);
          if (mayKill && step % STEPS_PER_KILL == STEPS_PER_KILL - 1) {
            cluster.cluster("kill", 1).succeeded();
            for (int i = 0; i < 5; i++) {
              use(program, random);
            }
            cluster.cluster("start", 1).succeeded();
          }
          compare(cluster, step);
        }
      } finally {
        program.close();
      }
    }
  }

  /** Something about what is open and mapped. */
  private static void change(ProgramFiles program, Random random) throws IOException {
    switch (random.nextInt(8)) {
      case 0, 1 -> {
        if (program.writers.size() < MOST_OPEN) {
          program.open();
        }
      }
      case 2 -> {
        if (program.appenders.size() < MOST_OPEN) {
          program.openToAppend();
        }
      }
      case 3 -> {
        if (!program.writers.isEmpty() && program.mappings.size() < MOST_OPEN) {
          program.map(random.nextInt(program.writers.size()));
        }
      }
      case 4, 5 -> {
        if (!program.writers.isEmpty()) {
          program.close(program.writers, random.nextInt(program.writers.size()));
        }
      }
      case 6 -> {
        if (!program.appenders.isEmpty() && random.nextBoolean()) {
          program.close(program.appenders, random.nextInt(program.appenders.size()));
        } else if (!program.mappings.isEmpty()) {
          program.unmap(random.nextInt(program.mappings.size()));
        }
      }
      default -> program.fork();
    }
  }

  /** Bytes are stored in every way that there is now. */
  private void use(ProgramFiles program, Random random) throws IOException {
    if (!program.mappings.isEmpty()) {
      int at = random.nextInt(MAPPED_BYTES);
      program.store(random.nextInt(program.mappings.size()), at, next(at, random));
    }
    if (!program.writers.isEmpty()) {
      int at = random.nextInt(MAPPED_BYTES);
      program.write(random.nextInt(program.writers.size()), at, next(at, random));
    }
    if (!program.appenders.isEmpty()) {
      int end = model.length;
      int count = 1 + random.nextInt(2 * PAGE);
      byte value = (byte) random.nextInt();
      program.append(random.nextInt(program.appenders.size()), value, count);
      model = Arrays.copyOf(model, end + count);
      Arrays.fill(model, end, model.length, value);
    }
  }

  private byte next(int at, Random random) {
    model[at] = (byte) random.nextInt();
    return model[at];
  }

  private void compare(ClusterFixture cluster, int step) throws IOException {
    for (int host = 2; host >= 1; host--) {
      Path file = cluster.mnt(host).resolve("file");
      assertThat(Files.size(file))
          .as("size on host %d, step %d", host, step)
          .isEqualTo(model.length);
      int wrong = Arrays.mismatch(Files.readAllBytes(file), model);
      assertThat(wrong).as("first wrong byte on host %d, step %d", host, step).isEqualTo(-1);
    }
    if (model.length > 20 * PAGE) {
      int size = MAPPED_BYTES + step;
      try (FileChannel file =
          FileChannel.open(cluster.mnt(2).resolve("file"), StandardOpenOption.WRITE)) {
        file.truncate(size);
      }
      model = Arrays.copyOf(model, size);
    }
  }
}
