package io.regionfs.memory.replication;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Files move between three hosts while these use them. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class MoveIT extends SharedCluster {
  /**
   * Writes and reads blocks at random places, and appends lines to a second file. Ends when a third
   * file exists, and checks all bytes.
   */
  private static final String PROGRAM =
      """
      import os, random, sys
      blocks, log, stop = sys.argv[1:]
      random.seed(19)
      expected = [0] * 2048
      file = os.open(blocks, os.O_RDWR | os.O_CREAT)
      lines = 0
      turns = 0
      while not os.path.exists(stop):
          turns += 1
          block = random.randrange(len(expected))
          value = random.randrange(1, 256)
          assert os.pwrite(file, bytes([value]) * 4096, block * 4096) == 4096
          expected[block] = value
          block = random.randrange(len(expected))
          read = os.pread(file, 4096, block * 4096)
          assert read == bytes([expected[block]]) * len(read), (turns, block, read[:1], expected[block])
          if turns % 8 == 0:
              with open(log, "a") as out:
                  out.write("line %d\\n" % lines)
              lines += 1
      for block, value in enumerate(expected):
          read = os.pread(file, 4096, block * 4096)
          assert read == bytes([value]) * len(read), ("at the end", block)
      assert open(log).read().split("\\n")[:-1] == ["line %d" % i for i in range(lines)]
      print(turns, "turns")
      """;

  MoveIT() {
    super(3, 1);
  }

  private Shell.Result move(Object... arguments) throws IOException, InterruptedException {
    return cluster.regionfs(Shell.words(arguments, "move"));
  }

  private String hostOf(Path file) throws IOException, InterruptedException {
    return cluster.exec(1, "getfattr", "--only-values", "-n", "user.regionfs.home", file).out();
  }

  private String name(int host) {
    return String.valueOf(JsonFields.map(cluster.status(host), "node").get("name"));
  }

  @Test
  void aFileKeepsItsBytesAndTimes() throws Exception {
    Path file = cluster.mnt(1).resolve("kept");
    cluster.exec(1, "sh", "-c", "seq 300000 > " + file + " && truncate -s 40M " + file).succeeded();
    Path elsewhere = cluster.mnt(3).resolve("kept");
    String sum = cluster.exec(3, "md5sum", elsewhere).succeeded().out();
    String times = cluster.exec(3, "stat", "-c", "%y %s %b", elsewhere).succeeded().out();
    String first = hostOf(file);
    assertThat(move("--to", name(2), file).succeeded().out()).startsWith("1 file with 40.0 MiB");
    assertThat(hostOf(file)).isNotEqualTo(first);
    assertThat(cluster.exec(3, "md5sum", elsewhere).succeeded().out()).isEqualTo(sum);
    assertThat(cluster.exec(3, "stat", "-c", "%y %s %b", elsewhere).succeeded().out())
        .isEqualTo(times);
    cluster.exec(1, "rm", file).succeeded();
  }

  @Test
  void programsOfOtherHostsNoticeNothing() throws Exception {
    Path blocks = cluster.mnt(1).resolve("blocks");
    Path log = cluster.mnt(1).resolve("log");
    cluster.exec(1, "sh", "-c", ": > " + blocks + "; : > " + log).succeeded();
    List<Process> programs = new ArrayList<>();
    Path stop = cluster.mnt(3).resolve("stop");
    programs.add(
        cluster.start(
            3,
            "python3",
            "-c",
            PROGRAM,
            cluster.mnt(3).resolve("blocks"),
            cluster.mnt(3).resolve("log"),
            stop));
    try {
      for (int turn = 0; turn < Rounds.of(4, 20); turn++) {
        move("--to", name(turn % 2 == 0 ? 2 : 1), blocks, log).succeeded();
      }
    } finally {
      Files.createFile(stop);
    }
    Shell.awaitSuccess(programs);
  }

  @Test
  void aFileThatItsHostUsesStays() throws Exception {
    Path file = cluster.mnt(1).resolve("used");
    Files.writeString(file, "text");
    try (var open = Files.newInputStream(file)) {
      assertThat(open.read()).isEqualTo('t');
      Shell.Result refused = move("--to", name(2), file);
      assertThat(refused.exit()).isEqualTo(1);
      assertThat(refused.err()).contains("programs of its host have the file open");
    }
    move("--to", name(2), file).succeeded();
    assertThat(file).hasContent("text");
  }

  @Test
  void aHostIsDrained() throws Exception {
    Path directory = Files.createDirectory(cluster.mnt(2).resolve("many"));
    for (int i = 0; i < 300; i++) {
      Files.writeString(directory.resolve("file" + i), "content " + i);
    }
    Shell.Result drained = cluster.regionfs("drain", name(2), cluster.mnt(1));
    assertThat(drained.succeeded().out()).contains("have left " + name(2));
    assertThat(JsonFields.map(cluster.status(2), "regions").get("own")).isEqualTo(0L);
    Files.writeString(directory.resolve("new"), "new");
    assertThat(JsonFields.map(cluster.status(2), "regions").get("own")).isEqualTo(0L);
    for (int i = 0; i < 300; i++) {
      assertThat(directory.resolve("file" + i)).hasContent("content " + i);
    }
    cluster.regionfs("drain", "--undo", name(2), cluster.mnt(1)).succeeded();
  }

  @Test
  void allHostsBecomeEquallyFull() throws Exception {
    Path directory = Files.createDirectory(cluster.mnt(1).resolve("heavy"));
    cluster
        .exec(
            1,
            "sh",
            "-c",
            "for i in $(seq 60); do head -c 1M /dev/zero > " + directory + "/$i; done")
        .succeeded();
    await("the service knows the load", () -> used(1) > 60 << 20);
    cluster.regionfs("balance", cluster.mnt(1)).succeeded();
    await("the load is spread", () -> used(1) < 40 << 20 && used(2) > 10 << 20);
    cluster.exec(1, "rm", "-r", directory).succeeded();
  }

  private long used(int host) {
    for (Object node : JsonFields.list(cluster.status(1), "nodes")) {
      if (node instanceof Map<?, ?> one && name(host).equals(one.get("name"))) {
        return one.get("usedBytes") instanceof Long bytes ? bytes : 0;
      }
    }
    return 0;
  }

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void anUnmountCanDrainFirst() throws Exception {
    try (ClusterFixture own = new ClusterFixture(2)) {
      Path file = own.mnt(1).resolve("file");
      Files.writeString(file, "stays");
      Shell.Result gone = own.exec(1, Shell.REGIONFS, "umount", "--drain", own.mnt(1)).succeeded();
      assertThat(gone.out()).contains("1 file with");
      assertThat(own.mnt(2).resolve("file")).hasContent("stays");
    }
  }
}
