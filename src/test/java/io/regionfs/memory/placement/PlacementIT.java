package io.regionfs.memory.placement;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.testing.cluster.SharedCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Where new files have their home, on two hosts that lend 512 MiB each. */
@Tag("full")
class PlacementIT extends SharedCluster {
  private static final String HOME = "regionfs.home";
  private static final int MIB = 1 << 20;

  private static UserDefinedFileAttributeView attributes(Path file) {
    return Files.getFileAttributeView(file, UserDefinedFileAttributeView.class);
  }

  private static void set(Path file, String home) throws IOException {
    attributes(file).write(HOME, ByteBuffer.wrap(home.getBytes(StandardCharsets.UTF_8)));
  }

  private static String home(Path file) throws IOException {
    ByteBuffer value = ByteBuffer.allocate(100);
    attributes(file).read(HOME, value);
    return new String(value.array(), 0, value.position(), StandardCharsets.UTF_8);
  }

  private static Path write(Path file) throws IOException {
    return Files.write(file, new byte[MIB]);
  }

  @Test
  void aDirectoryChoosesTheHostForWhatIsMadeInIt() throws Exception {
    String other = home(write(cluster.mnt(2).resolve("other")));
    Path directory = Files.createDirectory(cluster.mnt(1).resolve("chosen"));
    Path early = write(directory.resolve("early"));
    set(directory, other);
    assertThat(home(directory)).isEqualTo(other);
    Path below = Files.createDirectories(directory.resolve("a/b"));
    for (int i = 0; i < 20; i++) {
      assertThat(home(write(below.resolve("x" + i)))).isEqualTo(other);
      assertThat(Files.readAllBytes(cluster.mnt(2).resolve("chosen/a/b/x" + i)))
          .isEqualTo(new byte[MIB]);
    }
    assertThat(home(early)).isNotEqualTo(other);
    attributes(directory).delete(HOME);
    assertThat(home(write(directory.resolve("late")))).isEqualTo(home(early));
    assertThatThrownBy(() -> set(directory, "nowhere")).hasMessageContaining("Invalid argument");
    String first = home(early);
    byte[] bytes = Files.readAllBytes(early);
    assertThatThrownBy(() -> set(early, other)).as("Java opens it").hasMessageContaining("busy");
    cluster.exec(1, "setfattr", "-n", "user.regionfs.home", "-v", other, early).succeeded();
    assertThat(home(early)).isEqualTo(other);
    set(early, "here");
    assertThat(home(early)).isEqualTo(first);
    assertThat(early).hasBinaryContent(bytes);
  }

  @Test
  void aFullHostMakesFilesWhereThereIsRoom() throws Exception {
    Path full = cluster.mnt(1).resolve("full");
    cluster.exec(1, "fallocate", "-l", "490M", full).succeeded();
    String other = home(write(cluster.mnt(2).resolve("there")));
    Path file = cluster.mnt(1).resolve("new");
    byte[] bytes = new byte[100 * MIB];
    bytes[bytes.length - 1] = 1;
    Files.write(file, bytes);
    assertThat(home(file)).isEqualTo(other).isNotEqualTo(home(full));
    assertThat(Files.readAllBytes(cluster.mnt(2).resolve("new"))).isEqualTo(bytes);
    Files.delete(full);
    await("the memory is free", () -> used(1) < 100L * MIB);
    assertThat(home(write(cluster.mnt(1).resolve("newer")))).isNotEqualTo(other);
    Files.delete(file);
  }

  private long used(int host) {
    return cluster.status(host).get("capacity") instanceof Map<?, ?> memory
            && memory.get("ownUsedBytes") instanceof Number used
        ? used.longValue()
        : Long.MAX_VALUE;
  }
}
