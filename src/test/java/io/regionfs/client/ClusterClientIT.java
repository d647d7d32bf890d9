package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A program that joins a cluster without a mount, beside a host that has one. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class ClusterClientIT {
  private static final Caller ROOT = new Caller(0, 0, 0);

  @Test
  void itSeesWhatTheHostDoesAndTheHostSeesWhatItDoes() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mnt = mounts.newMountPoint("host");
      mounts.mount(mnt).succeeded();
      Files.writeString(mnt.resolve("file"), "one");
      Object service = JsonFields.map(mounts.status(mnt), "node").get("rpcAddress");
      List<InetSocketAddress> replicas = List.of(Addresses.service("" + service));
      try (ClusterClient client =
          ClusterClient.join(
              new ClientOptions(
                  replicas, null, mounts.secret(), FabricRequest.auto(), false, null))) {
        FileSystem files = client.files();
        assertThat(text(files, "file")).isEqualTo("one");
        Files.writeString(mnt.resolve("file"), "three");
        assertThat(text(files, "file")).isEqualTo("three");

        files.makeDirectory(InodeId.ROOT, name("made"), 0755, ROOT);
        assertThat(mnt.resolve("made")).isDirectory();
        files.rename(InodeId.ROOT, name("file"), InodeId.ROOT, name("renamed"), 0);
        assertThat(mnt.resolve("file")).doesNotExist();
        assertThat(mnt.resolve("renamed")).hasContent("three");
        assertThat(programs(mounts, mnt)).hasSize(1);
      }
      assertThat(programs(mounts, mnt)).as("after it has ended").isEmpty();
      mounts.end(mnt);
    }
  }

  private static List<?> programs(ClusterFixture mounts, Path mnt) {
    List<?> nodes = (List<?>) Objects.requireNonNull(mounts.status(mnt).get("nodes"));
    return nodes.stream()
        .filter(node -> Boolean.TRUE.equals(((Map<?, ?>) node).get("program")))
        .toList();
  }

  private static Name name(String text) {
    return Name.of(text.getBytes(StandardCharsets.UTF_8));
  }

  private static String text(FileSystem files, String name) {
    InodeId inode = files.lookup(InodeId.ROOT, name(name)).inode();
    StringBuilder text = new StringBuilder();
    try (OpenFile file = files.open(inode, 0, ROOT);
        TransferBuffer buffer = files.newBuffer(4096)) {
      file.read(
          0,
          4096,
          buffer,
          (address, count) -> {
            byte[] bytes = new byte[count];
            RawMemory.get(address, bytes, 0, count);
            text.append(new String(bytes, StandardCharsets.UTF_8));
          });
    }
    return text.toString();
  }

  @Test
  void itSaysThatNoServiceAnswers() {
    ClientOptions nowhere =
        ClientOptions.of(List.of(new InetSocketAddress(InetAddress.getLoopbackAddress(), 9)));
    assertThatThrownBy(() -> ClusterClient.join(nowhere).close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("no metadata service answers at 127.0.0.1:9");
  }
}
