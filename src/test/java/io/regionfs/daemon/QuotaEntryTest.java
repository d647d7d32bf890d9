package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Files that come under a quota while only their home knows their size. They all stay open. */
class QuotaEntryTest {
  private static final int EXCHANGE = 2;
  private static final int USER = 1234;
  private static final Name ENTRY = Name.of("entry");

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private final ModelFiles made = new ModelFiles();
  private NodeHost writer;
  private NodeHost other;
  private InodeId limited;

  QuotaEntryTest() throws IOException {}

  @BeforeEach
  void start() {
    cluster.addAll(2, 32 * MIB);
    writer = cluster.nodes.get(0);
    other = cluster.nodes.get(1);
    limited = made.directory(writer, InodeId.ROOT);
    limit(new QuotaMessages.SetLimits(null, 2L * MIB, null, limited.value()));
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private void limit(QuotaMessages.SetLimits limits) {
    assertThat(operator.quotas().set(limits).unaware()).isEmpty();
  }

  private static ModelFile.Place placeOf(ModelFile file) {
    return Objects.requireNonNull(file.place);
  }

  private void publish(NodeHost host, ModelFile file) {
    ModelFile.Place from = placeOf(file);
    host.files().rename(from.directory(), from.name(), limited, from.name(), 0);
  }

  @Test
  void everyWayIntoAQuotaCountsWhatWasWritten() {
    InodeId top = writer.files().makeDirectory(InodeId.ROOT, ENTRY, 0777, CALLER).inode();
    InodeId striped = made.directory(writer, top);
    ModelFiles.set(writer, striped, "stripe", "2x64K");
    made.create(writer, striped, 3 * MIB);
    for (NodeHost host : List.of(other, writer)) {
      assertFails(Errno.EDQUOT, () -> host.files().rename(InodeId.ROOT, ENTRY, limited, ENTRY, 0));
      ModelFile file = made.create(writer, InodeId.ROOT, 3 * MIB);
      assertFails(Errno.EDQUOT, () -> publish(host, file));
    }

    Name small = placeOf(made.create(writer, limited, 1)).name();
    Name large = placeOf(made.create(writer, InodeId.ROOT, 3 * MIB)).name();
    assertFails(
        Errno.EDQUOT, () -> writer.files().rename(limited, small, InodeId.ROOT, large, EXCHANGE));

    limit(new QuotaMessages.SetLimits(null, 2L * MIB, (long) USER, null));
    InodeId given = made.create(writer, InodeId.ROOT, 3 * MIB).inode;
    AttributeChange chown = new AttributeChange(null, USER, null, null, null, null, Kill.NOTHING);
    assertFails(Errno.EDQUOT, () -> writer.files().setAttributes(given, chown));
    cluster.eventually(() -> assertThat(operator.checkQuotas().right()).isTrue());
  }

  @Test
  void filesThatFitCountAtOnce() {
    List<ModelFile> files =
        List.of(
            made.create(writer, InodeId.ROOT, MIB),
            made.create(writer, InodeId.ROOT, MIB),
            made.create(writer, InodeId.ROOT, 1));
    publish(writer, files.get(0));
    publish(writer, files.get(1));
    assertFails(Errno.EDQUOT, () -> publish(writer, files.get(2)));
  }

  @Test
  void aDirectoryThatEvictsMakesRoomForAllOfTheFile() {
    ModelFiles.set(writer, limited, "evict", "lru");
    ModelFile old = made.create(writer, limited, MIB);
    old.close(writer);
    ModelFile file = made.create(writer, InodeId.ROOT, 2 * MIB);
    publish(writer, file);
    assertFails(Errno.ENOENT, () -> writer.files().lookup(limited, placeOf(old).name()));
  }
}
