package io.regionfs.memory.parts;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Files that grow beyond the memory of their host, or outnumber its descriptors. */
@Timeout(120)
class GrowthIT extends SharedCluster {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(2, "64M");
  }

  private void write(int host, String name, int mebibytes) throws Exception {
    Path file = cluster.mnt(host).resolve(name);
    String command = "head -c " + mebibytes + "M /dev/urandom | tee " + file + " | md5sum";
    String sum = cluster.exec(host, "sh", "-c", command).succeeded().out().substring(0, 32);
    assertThat(Files.size(file)).isEqualTo((long) mebibytes << 20);
    for (int other = 1; other <= 2; other++) {
      Path there = cluster.mnt(other).resolve(name);
      assertThat(cluster.exec(other, "md5sum", there).succeeded().out()).startsWith(sum);
    }
  }

  private String homeOf(String name) throws Exception {
    Path file = cluster.mnt(1).resolve(name);
    return cluster.exec(1, "getfattr", "--only-values", "-n", "user.regionfs.home", file).out();
  }

  @AfterEach
  void remove() throws Exception {
    cluster.exec(1, "sh", "-c", "rm -f " + cluster.mnt(1) + "/*").succeeded();
  }

  @Test
  void aFileGoesOnWhereThereIsRoom() throws Exception {
    write(1, "first", 50);
    write(1, "second", 40);
    assertThat(homeOf("second")).isNotEqualTo(homeOf("first"));
  }

  @Test
  void aFileAtHomeCanBeLargerThanEitherHost() throws Exception {
    write(1, "large", 75);
  }

  @Test
  void otherHostsCanLetAFileGrow() throws Exception {
    write(1, "first", 50);
    Path small = cluster.mnt(1).resolve("small");
    Files.writeString(small, "begun here");
    assertThat(homeOf("small")).isEqualTo(homeOf("first"));
    write(2, "small", 40);
    assertThat(homeOf("small")).isNotEqualTo(homeOf("first"));
  }

  /** The kernel refuses the first attempt, of which the program leaves nothing. */
  @Test
  void theAttemptAfterTheKernelHasFilledTheMemorySucceeds() throws Exception {
    write(2, "first", 40);
    String attempt =
        "exec 3<> \"$1\"; head -c 40M /dev/zero >&3 || { truncate -s 0 \"$1\"; exit 1; }";
    cluster.exec(2, "sh", "-c", attempt, "sh", cluster.mnt(2).resolve("refused"));
    Files.delete(cluster.mnt(2).resolve("refused"));
    write(2, "second", 40);
  }

  @Test
  void moreFilesCanBeOpenThanTheNodeHasDescriptors() throws Exception {
    long node = cluster.pid(1);
    String limit =
        cluster
            .shell
            .run("prlimit", "--pid", node, "-n", "--noheadings", "-o", "SOFT")
            .succeeded()
            .out()
            .strip();
    cluster.shell.run("prlimit", "--pid", node, "--nofile=400:").succeeded();
    List<FileChannel> open = new ArrayList<>();
    try {
      for (int i = 0; i < 400; i++) {
        open.add(FileChannel.open(Files.writeString(cluster.mnt(1).resolve("f" + i), "x")));
        assertThat(open.get(i).read(ByteBuffer.allocate(2))).isEqualTo(1);
      }
      assertThat(cluster.mnt(2).resolve("f399")).hasContent("x");
      assertThat(cluster.status(1)).as("the node still accepts connections").isNotEmpty();
    } finally {
      for (FileChannel file : open) {
        file.close();
      }
      cluster.shell.run("prlimit", "--pid", node, "--nofile=" + limit + ":").succeeded();
    }
  }

  @Test
  void aFullPoolSaysSo() throws Exception {
    write(1, "first", 50);
    write(2, "second", 50);
    Shell.Result refused =
        cluster.exec(1, "dd", "if=/dev/zero", "of=" + cluster.mnt(1).resolve("third"), "bs=1M");
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err()).contains("No space left on device");
  }
}
