package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.SealedCluster.MIB;
import static io.regionfs.daemon.SealedCluster.assertFails;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.QuotaMessages;
import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.AttributeChange.Kill;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Files that come under a quota while only their home knows their size. They all stay open. */
@Timeout(120)
class QuotaEntryTest {
  private static final int EXCHANGE = 2;
  private static final int USER = 1234;
  private static final Name ENTRY = Name.of("entry");

  private final SealedCluster hosts = new SealedCluster();
  private Host writer;
  private Host other;
  private InodeId limited;

  QuotaEntryTest() throws IOException {}

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    hosts.addHosts(directory, 2, 32 * MIB);
    writer = hosts.host(0);
    other = hosts.host(1);
    limited = hosts.directory(writer, InodeId.ROOT);
    limit(new QuotaMessages.SetLimits(null, 2L * MIB, null, limited.value()));
  }

  @AfterEach
  void stop() {
    hosts.close();
  }

  private void limit(QuotaMessages.SetLimits limits) {
    assertThat(hosts.cluster.quotas().set(limits).unaware()).isEmpty();
  }

  private static ModelFile.Place placeOf(ModelFile file) {
    return Objects.requireNonNull(file.place);
  }

  private void publish(Host host, ModelFile file) {
    ModelFile.Place from = placeOf(file);
    host.files().rename(from.directory(), from.name(), limited, from.name(), 0);
  }

  @Test
  void everyWayIntoAQuotaCountsWhatWasWritten() throws InterruptedException {
    InodeId top = writer.files().makeDirectory(InodeId.ROOT, ENTRY, 0777, CALLER).inode();
    InodeId striped = hosts.directory(writer, top);
    SealedCluster.set(writer, striped, "stripe", "2x64K");
    hosts.create(writer, striped, 3 * MIB);
    for (Host host : List.of(other, writer)) {
      assertFails(Errno.EDQUOT, () -> host.files().rename(InodeId.ROOT, ENTRY, limited, ENTRY, 0));
      ModelFile file = hosts.create(writer, InodeId.ROOT, 3 * MIB);
      assertFails(Errno.EDQUOT, () -> publish(host, file));
    }

    Name small = placeOf(hosts.create(writer, limited, 1)).name();
    Name large = placeOf(hosts.create(writer, InodeId.ROOT, 3 * MIB)).name();
    assertFails(
        Errno.EDQUOT, () -> writer.files().rename(limited, small, InodeId.ROOT, large, EXCHANGE));

    limit(new QuotaMessages.SetLimits(null, 2L * MIB, (long) USER, null));
    InodeId given = hosts.create(writer, InodeId.ROOT, 3 * MIB).inode;
    AttributeChange chown = new AttributeChange(null, USER, null, null, null, null, Kill.NOTHING);
    assertFails(Errno.EDQUOT, () -> writer.files().setAttributes(given, chown));
    hosts.cluster.eventually(
        () ->
            assertThat(hosts.cluster.quotas().check(new QuotaMessages.Check(false)).right())
                .isTrue());
  }

  @Test
  void filesThatFitCountAtOnce() {
    List<ModelFile> files =
        List.of(
            hosts.create(writer, InodeId.ROOT, MIB),
            hosts.create(writer, InodeId.ROOT, MIB),
            hosts.create(writer, InodeId.ROOT, 1));
    publish(writer, files.get(0));
    publish(writer, files.get(1));
    assertFails(Errno.EDQUOT, () -> publish(writer, files.get(2)));
  }

  @Test
  void aDirectoryThatEvictsMakesRoomForAllOfTheFile() {
    SealedCluster.set(writer, limited, "evict", "lru");
    ModelFile old = hosts.create(writer, limited, MIB);
    old.close(writer);
    ModelFile file = hosts.create(writer, InodeId.ROOT, 2 * MIB);
    publish(writer, file);
    assertFails(Errno.ENOENT, () -> writer.files().lookup(limited, placeOf(old).name()));
  }
}
