package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A host that joins under the name of a living one gets neither its place nor its files. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class ClaimedNameIT {
  @Test
  void theNameOfALivingHostIsTaken() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path host = mounts.newMountPoint("host");
      mounts.mount(host).succeeded();
      Files.writeString(host.resolve("file"), "text");
      Object service = JsonFields.map(mounts.status(host), "node").get("rpcAddress");
      Path other = mounts.newMountPoint("other");
      List<Object> command = new ArrayList<>(List.of("mount", other, "--name=host"));
      command.addAll(List.of("--state-dir", mounts.stateOf(other), "--memory=256M"));
      command.addAll(FabricUnderTest.mountOptions());
      command.add("--meta=" + service);
      Shell.Result refused = mounts.regionfs(command.toArray());
      assertThat(refused.exit()).isNotZero();
      assertThat(refused.err()).contains("a running host named host", "another --name");
      assertThat(Files.readString(host.resolve("file"))).isEqualTo("text");
      mounts.end(host);
    }
  }
}
