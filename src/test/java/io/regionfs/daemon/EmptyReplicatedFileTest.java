package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Replicated files that nobody has opened for writing. */
class EmptyReplicatedFileTest {
  private static final int O_RDONLY = 0;

  private static void replicate(FileSystem files, InodeId inode) {
    files.setXattr(inode, "user.regionfs.replicas".getBytes(UTF_8), new byte[] {'2'}, 0, CALLER);
  }

  @Test
  void theyCanBeWrittenAfterTheLossOfTheirHome() throws Exception {
    try (SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO)) {
      NodeHost home = cluster.add(16 << 20);
      NodeHost other = cluster.add(16 << 20);
      FileSystem files = home.files();
      InodeId directory = files.makeDirectory(InodeId.ROOT, Name.of("d"), 0777, CALLER).inode();
      InodeId later = files.makeFile(directory, Name.of("later"), 0666, CALLER).inode();
      replicate(files, later);
      replicate(files, directory);
      InodeId made = files.makeFile(directory, Name.of("made"), 0666, CALLER).inode();
      FileSystem.Created read = files.create(directory, Name.of("read"), 0666, O_RDONLY, CALLER);
      read.file().close();
      List<InodeId> all = List.of(later, made, read.attributes().inode());
      for (InodeId inode : all) {
        cluster.eventually(() ->
            assertThat(cluster.operator().metadata().attributes(inode).layout().part(0).inSync())
                .containsExactly(other.id()));
      }

      home.kill();
      home.loseMemory();
      cluster.awaitLeaseEnd(home);

      for (InodeId inode : all) {
        ModelFile file = new ModelFile(inode, new ModelFile.Place(directory, Name.of("unused")));
        file.write(other, 0, new byte[] {1}, false);
        assertThat(file.read(other, 0, 9)).containsExactly(1);
      }
    }
  }
}
