package io.regionfs.memory.replication;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A drained host has nothing left, and copies go where there is room. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DrainIT extends SharedCluster {
  /** Uses a database, a mapping and a removed file in a directory until it is told to stop. */
  private static final String PROGRAM =
      """
      import mmap, os, sqlite3, struct, sys
      os.chdir(sys.argv[1])
      removed = open("removed", "w+b", 0)
      os.unlink("removed")
      mapped = open("mapped", "w+b", 0)
      mapped.truncate(1 << 20)
      memory = mmap.mmap(mapped.fileno(), 0)
      base = sqlite3.connect("base")
      base.execute("create table turns (n)")
      written = b""
      while not os.path.exists("stop"):
          turn = len(written) // 8
          word = struct.pack("q", turn)
          with base:
              base.execute("insert into turns values (?)", (turn,))
          memory.write(word)
          memory.flush()
          removed.write(word)
          written += word
          if turn == 3:
              os.mkdir("started")
      assert base.execute("pragma integrity_check").fetchall() == [("ok",)]
      assert base.execute("select n from turns").fetchall() == [(n,) for n in range(turn + 1)]
      for file in mapped, removed:
          assert os.pread(file.fileno(), len(written), 0) == written, file.name
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(3, "64M");
  }

  @AfterEach
  void removeAll() throws Exception {
    cluster.regionfs("drain", "--undo", "host-1", cluster.mnt(3)).succeeded();
    cluster.exec(3, "find", cluster.mnt(3), "-mindepth", "1", "-delete").succeeded();
    await(
        "all know that the memory is free", () -> isEmptyFor(1) && isEmptyFor(2) && isEmptyFor(3));
  }

  private boolean isEmptyFor(int host) {
    return cluster.counter(host, "capacity", "clusterBytes")
            - cluster.counter(host, "capacity", "clusterUsedBytes")
        == 3 * (64 << 20);
  }

  private Path directory(String name, int home, int replicas) throws Exception {
    Path made = Files.createDirectory(cluster.mnt(3).resolve(name));
    cluster.exec(3, "setfattr", "-n", "user.regionfs.home", "-v", "host-" + home, made).succeeded();
    cluster.exec(3, "setfattr", "-n", "user.regionfs.replicas", "-v", replicas, made).succeeded();
    return made;
  }

  private Shell.Result drain() throws Exception {
    return cluster.regionfs("drain", "host-1", cluster.mnt(3)).succeeded();
  }

  private long held(int host) {
    return cluster.counter(host, "copies", "held");
  }

  @Test
  void programsGoOnAndNothingIsLeft() throws Exception {
    Path plain = directory("plain", 1, 1);
    Path copied = directory("copied", 1, 2);
    Process[] programs = {
      cluster.start(3, "python3", "-c", PROGRAM, plain),
      cluster.start(3, "python3", "-c", PROGRAM, copied)
    };
    try {
      await(
          "they work",
          () -> Files.exists(plain.resolve("started")) && Files.exists(copied.resolve("started")));

      assertThat(drain().err()).isEmpty();

      await("nothing is left", () -> cluster.counter(1, "regions", "own") + held(1) == 0);
      cluster.regionfs("check", copied.resolve("base"), copied.resolve("mapped")).succeeded();
    } finally {
      Files.createDirectory(plain.resolve("stop"));
      Files.createDirectory(copied.resolve("stop"));
    }
    Shell.awaitSuccess(List.of(programs));
  }

  @Test
  void copiesLeaveUnlessAllOtherHostsHaveOne() throws Exception {
    Path two = Files.writeString(directory("two", 2, 3).resolve("file"), "two");
    Path three = Files.writeString(directory("three", 1, 3).resolve("file"), "three");
    await("all have copies", () -> held(1) + held(2) + held(3) == 4);
    for (String host : new String[] {"host-3", "host-2"}) { // the last home's copy ends first
      cluster.regionfs("move", "--to", host, two).succeeded();
    }
    cluster.exec(3, "setfattr", "-n", "user.regionfs.replicas", "-v", 2, two).succeeded();
    assertThat(cluster.regionfs("region", two).out()).contains("host-1; 2 requested");

    assertThat(drain().err()).contains("1 replica stays");

    assertThat(cluster.regionfs("region", two).out()).contains("host-3; 2 requested");
    assertThat(cluster.counter(1, "regions", "own")).isZero();
    cluster.regionfs("check", cluster.mnt(3)).succeeded();
    assertThat(two).hasContent("two");
    assertThat(three).hasContent("three");
  }

  @Test
  void aCopyThatStaysOnADrainedHostIsNotMadeThePrimary() throws Exception {
    Files.writeString(directory("three", 3, 3).resolve("file"), "three");
    await("all have copies", () -> held(1) + held(2) == 2);
    try {
      drain();
      cluster.regionfs("drain", "host-2", cluster.mnt(3)).succeeded();
      assertThat(
              cluster
                  .regionfs("move", "--to", "host-1", cluster.mnt(3).resolve("three/file"))
                  .err())
          .contains("is being drained");
    } finally {
      cluster.regionfs("drain", "--undo", "host-2", cluster.mnt(3)).succeeded();
    }
  }

  @Test
  void aCopyThatIsBeingMadeLeavesToo() throws Exception {
    Files.write(cluster.mnt(3).resolve("ballast"), new byte[8 << 20]);
    Path file = Files.write(cluster.mnt(2).resolve("file"), new byte[16 << 20]);
    awaitUsed(2, 24);
    cluster.cluster("slow", 1, 30).succeeded();
    try {
      cluster.exec(2, "setfattr", "-n", "user.regionfs.replicas", "-v", 2, file).succeeded();
      await("it has begun", () -> held(1) == 1);

      assertThat(drain().out()).startsWith("1 file with");
    } finally {
      cluster.cluster("heal", 1).succeeded();
    }

    assertThat(cluster.regionfs("region", file).out()).contains("host-3; 2 requested");
    await("nothing is left", () -> held(1) == 0);
    cluster.regionfs("check", file).succeeded();
  }

  @Test
  void balanceMovesCopiesToo() throws Exception {
    Path ballast = Files.write(cluster.mnt(3).resolve("ballast"), new byte[32 << 20]);
    awaitUsed(1, 32);
    Path copied = directory("copied", 1, 2);
    for (int i = 0; i < 6; i++) {
      Files.write(copied.resolve("file" + i), new byte[4 << 20]);
    }
    Files.delete(ballast);
    awaitUsed(3, 48);
    assertThat(held(2)).isEqualTo(6);

    cluster.regionfs("balance", cluster.mnt(3)).succeeded();

    for (int host = 1; host <= 3; host++) {
      int one = host;
      await("it has a third", () -> cluster.counter(one, "regions", "own") + held(one) == 4);
    }
    cluster.regionfs("check", copied).succeeded();
  }

  /** Waits until a host knows that the cluster uses so much memory. */
  private void awaitUsed(int host, long mebibytes) throws Exception {
    await(
        "it knows how full all are",
        () -> cluster.counter(host, "capacity", "clusterUsedBytes") == mebibytes << 20);
    // Status asks the service. Copies are placed by a list of hosts that is cached for a second.
    Thread.sleep(1_100);
  }

  @Test
  void aCopyWaitsUntilAHostHasRoomForIt() throws Exception {
    for (int host = 1; host <= 3; host++) {
      Files.write(cluster.mnt(host).resolve("file" + host), new byte[40 << 20]);
    }
    Path file = cluster.mnt(1).resolve("file1");
    cluster.exec(1, "setfattr", "-n", "user.regionfs.replicas", "-v", 2, file).succeeded();

    await(
        "all know how full they are",
        () ->
            cluster.counter(1, "capacity", "clusterUsedBytes") == 120 << 20
                && held(2) + held(3) == 0);
    assertThat(cluster.regionfs("status", cluster.mnt(1)).out())
        .contains("MiB for 1 file of this host");

    Files.delete(cluster.mnt(2).resolve("file2"));
    await("the copy is made", () -> cluster.counter(1, "copies", "incompleteFiles") == 0);
    cluster.regionfs("check", file).succeeded();
  }

  /** The path of a new file whose first stripe is at host 1. */
  private Path stripedOver(int hosts) throws Exception {
    Path striped = Files.createDirectory(cluster.mnt(1).resolve("striped"));
    cluster.exec(1, "setfattr", "-n", "user.regionfs.stripe", "-v", hosts, striped).succeeded();
    return striped.resolve("file");
  }

  @Test
  void stripesOfAFileThatIsLargerThanAnyHostLeave() throws Exception {
    byte[] bytes = new byte[80 << 20];
    new Random(1).nextBytes(bytes);
    Path file = Files.write(stripedOver(2), bytes);
    assertThat(drain().out()).contains("has left host-1");
    assertThat(cluster.regionfs("host", "list", cluster.mnt(3)).succeeded().out())
        .containsPattern("host-1 +up +drained");
    await("nothing is left", () -> cluster.counter(1, "regions", "own") == 0);
    assertThat(Arrays.mismatch(Files.readAllBytes(file), bytes)).isEqualTo(-1);
  }

  @Test
  void stripesStayIfAllHostsHaveSome() throws Exception {
    Path file = Files.writeString(stripedOver(3), "text");
    Shell.Result result = cluster.regionfs("drain", "host-1", cluster.mnt(3));
    assertThat(result.exit()).isEqualTo(1);
    assertThat(result.err()).contains("all other hosts have stripes of it already");
    assertThat(file).hasContent("text");
  }

  @Test
  void aStripedFileGetsNoCopies() throws Exception {
    Path file = Files.writeString(stripedOver(2), "text");
    assertThat(cluster.exec(1, "setfattr", "-n", "user.regionfs.replicas", "-v", 2, file).err())
        .contains("Invalid argument");
  }
}
