package io.regionfs.memory.store.image;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.MemoryImageStore;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.testing.cluster.ClusterFixture;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A host is restarted: what was in its memory is there again. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class KeepOnDiskIT {
  private static final int SIGTERM = 15;

  private ClusterFixture fixture;
  private Path mnt = Path.of("");

  @BeforeEach
  void make() throws Exception {
    fixture = new ClusterFixture();
    mnt = fixture.newMountPoint("kept");
  }

  @AfterEach
  void close() throws IOException, InterruptedException {
    fixture.close();
  }

  private String listing() throws IOException, InterruptedException {
    String command = "cd " + mnt + " && find . -type f -exec md5sum {} + && find . -printf ";
    return fixture.shell.run("sh", "-c", command + "'%p %y %s %b %m %t\\n'").succeeded().out();
  }

  @Test
  void filesSurviveARestartOfTheHost() throws Exception {
    Path disk = fixture.directory.resolve("disk");
    fixture.mount(mnt, "--keep-on-disk", disk, "-o", "transport=threads").succeeded();
    RunningMounts.Entry node = fixture.node(mnt);
    fixture
        .shell
        .run(
            "sh",
            "-c",
            ("cd %s && mkdir -p a/b && for i in $(seq 50); do echo text $i >a/b/$i; done && ln a/b/1"
                    + " link && head -c 9000000 /dev/urandom >large && printf x | dd of=sparse bs=1"
                    + " seek=50M")
                .formatted(mnt))
        .succeeded();
    String before = listing();
    LibC.INSTANCE.kill(Math.toIntExact(node.pid()), SIGTERM);
    await("the node has ended", () -> !node.isRunning());
    assertThat(MemoryImageStore.text(node.stateDirectory())).contains("on disk in " + disk);

    LentDirectory.remove(node.memoryDirectory()); // unmounts the tmpfs, as a restart does
    assertThat(node.memoryDirectory()).doesNotExist();
    assertThat(fixture.mount(mnt, "-o", "transport=threads,keep-on-disk=" + disk).succeeded().err())
        .isEmpty();
    assertThat(listing()).isEqualTo(before);

    fixture.end(mnt);
    assertThat(disk).isEmptyDirectory();
  }
}
