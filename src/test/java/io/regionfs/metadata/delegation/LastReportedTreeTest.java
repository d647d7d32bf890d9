package io.regionfs.metadata.delegation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.simulation.NodeHost;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Programs find the reported names of a dead host's private tree, and can read no file there. */
class LastReportedTreeTest extends DelegationScript {
  private static final byte[] NOTE = "user.note".getBytes(UTF_8);
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final NodeHost lost = add();
  private final NodeHost other = add();
  private final RegionFileSystem reader = other.files();
  private final Files writer = new Files(lost.files());
  private final InodeId top;
  private final InodeId step;
  private final InodeId part;
  private final InodeId empty;

  LastReportedTreeTest() {
    cluster.awaitRenewals();
    top = mkdir(lost, InodeId.ROOT, "top");
    step = mkdir(lost, top, "step");
    part = writer.make(step, "part", "rows");
    empty = lost.files().makeFile(step, Name.of("empty"), 0644, Files.CALLER).inode();
    lost.files().makeSymlink(top, Name.of("latest"), "step".getBytes(UTF_8), Files.CALLER);
    lost.files().setXattr(part, NOTE, NOTE, 0, Files.CALLER);
    lost.files().sync();
  }

  /** The service does not hear of the last changes. Returns what reconnects the host. */
  private Runnable loseAtWork() {
    Runnable reconnect = cluster.network.isolate(lost.name);
    file(lost, step, "late");
    try (var file = writer.open(empty, Files.O_WRONLY)) {
      writer.write(file, 0, "written late");
    }
    lost.kill();
    return reconnect;
  }

  private Map<String, FileType> list(InodeId directory) {
    Map<String, FileType> names = new LinkedHashMap<>();
    try (OpenDirectory listing = reader.openDirectory(directory)) {
      listing.list(
          OpenDirectory.AFTER_DOTS,
          (name, _, type, _) -> names.put(new String(name, UTF_8), type) == null);
    }
    return names;
  }

  private Attributes find(InodeId directory, String name) {
    return reader.lookup(directory, Name.of(name));
  }

  private String content(InodeId file) {
    return new Files(reader).content(file);
  }

  private String xattr(InodeId inode, String name) {
    return new String(reader.xattr(inode, name.getBytes(UTF_8)), UTF_8);
  }

  @Test
  void aWalkThatBeginsBeforeTheLeaseHasEndedFindsAllReportedNames() {
    var _ = loseAtWork();

    assertThat(find(InodeId.ROOT, "top").inode()).isEqualTo(top);

    assertThat(holderOf(step)).isEqualTo(lost.id());
    assertThat(list(top)).isEqualTo(Map.of("step", FileType.DIRECTORY, "latest", FileType.SYMLINK));
    assertThat(list(step)).isEqualTo(Map.of("part", FileType.FILE, "empty", FileType.FILE));
    assertThat(reader.readLink(find(top, "latest").inode())).asString(UTF_8).isEqualTo("step");
    assertThat(find(step, "part").size()).isEqualTo(4);
    assertThat(reader.xattrNames(part)).containsExactly(NOTE);
    assertThat(Files.refusal(() -> xattr(step, "system.posix_acl_access"))).contains(Errno.ENODATA);
    assertThat(Files.refusal(() -> xattr(part, "security.selinux"))).contains(Errno.EOPNOTSUPP);
  }

  @Test
  void noFileCanBeReadAndNoneLooksEmpty() {
    var _ = loseAtWork();

    for (InodeId file : List.of(part, empty)) {
      assertThat(reader.attributes(file).size()).isPositive();
      assertThat(reader.attributes(file).allocatedBytes()).isPositive();
      assertThatThrownBy(() -> content(file)).hasMessageContainingAll("EIO", lost.name);
      assertThat(xattr(file, "regionfs.depends_on")).isEqualTo(lost.name + ", which is down");
    }
  }

  @Test
  void whatWasNotReportedIsNotDenied() {
    assertThat(Files.refusal(() -> find(step, "late"))).contains(Errno.ENOENT);
    var _ = reader.attributes(step);
    assertThat(reader.wasAbsent(step, Name.of("late"))).isTrue();
    acquire(lost, step);
    lost.files().sync();
    var _ = loseAtWork();

    var _ = reader.attributes(step); // as the kernel does before a lookup

    assertThat(reader.wasAbsent(step, Name.of("late"))).isFalse();
    assertThat(Files.refusal(() -> find(step, "late"))).contains(Errno.EIO);
    assertThat(Files.refusal(() -> xattr(part, "user.other"))).contains(Errno.EIO);
    assertThat(Files.refusal(() -> reader.unlink(step, Name.of("part")))).contains(Errno.EIO);
    assertThat(Files.refusal(() -> xattr(step, "regionfs.origin")))
        .as("copies ask for this before they trust a listing")
        .contains(Errno.EIO);
  }

  @Test
  void aListingOfSeveralPagesIsComplete() {
    for (int i = 0; i < 400; i++) {
      file(lost, top, "n".repeat(200) + i);
    }
    lost.files().sync();
    var _ = loseAtWork();

    assertThat(list(top)).hasSize(402);
  }

  @Test
  void nothingStaysCachedWhenTheHostReturns() {
    Runnable reconnect = loseAtWork();
    assertThat(list(step)).doesNotContainKey("late");
    assertThat(find(step, "empty").size()).isOne();
    assertThat(List.of(top, step, part, empty)).allMatch(inode -> reader.leasedNanos(inode) == 0);
    reconnect.run();

    cluster.startAgain(lost);

    assertThat(list(step)).containsKey("late");
    assertThat(find(step, "late").size()).isZero();
    assertThat(content(empty)).isEqualTo("written late");
    assertThat(Files.refusal(() -> find(step, "never"))).contains(Errno.ENOENT);
  }

  @Test
  void anEmptyFileIsEmptyAgainWhenItsHostReturnsWithItsMemory() {
    lost.kill();
    assertThat(find(step, "empty").size()).isOne();

    cluster.startAgain(lost);

    assertThat(find(step, "empty").size()).isZero();
    assertThat(content(empty)).isEmpty();
    cluster.eventually(() -> assertThat(other.metadata().attributes(empty).atHome()).isFalse());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFileThatWasReportedAsEmptyStaysUnreadableAfterTheReservation(boolean reboots) {
    Runnable reconnect = loseAtWork();
    lost.loseMemory();
    cluster.awaitLeaseEnd(lost);
    if (reboots) {
      reconnect.run();
      cluster.startAgain(lost);
    } else {
      cluster.pass(MetadataOptions.DEFAULT_RELEASE_AFTER);
    }
    cluster.eventually(() -> assertThat(holderOf(step)).isEqualTo(NodeId.NONE));

    assertThat(list(step)).containsOnlyKeys("part", "empty");
    for (InodeId file : List.of(part, empty)) {
      assertThat(reader.attributes(file).size()).isPositive();
      assertThatThrownBy(() -> content(file)).hasMessageContainingAll("EIO", lost.name);
      assertThat(xattr(file, "regionfs.depends_on"))
          .isEqualTo(lost.name + (reboots ? "" : ", which is down"));
    }
    reader.unlink(step, Name.of("empty"));
  }

  /** Makes up to 10,000 files a second, and notes when each call has returned. */
  private void makeFilesUntil(long end, List<Long> madeAt) {
    while (cluster.environment().nanos() < end) {
      file(lost, top, "n".repeat(200) + madeAt.size());
      madeAt.add(cluster.environment().nanos());
      if (madeAt.size() % 10 == 0) {
        cluster.pass(Duration.ofMillis(1));
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"100, 1900", "250, 2600"})
  void aBusyHostsListingLacksOnlyItsLastSecond(int commitMillis, int busyMillis) {
    Runnable fast =
        cluster.network.intercept((call, responder, next) -> {
          boolean isBatch = call.request().getOperation().hasDelegated();
          var _ =
              cluster
                  .environment()
                  .schedule(
                      Duration.ofMillis(isBatch ? commitMillis : 0),
                      () -> next.handle(call.request(), responder));
        });
    file(lost, top, "first");
    lost.files().sync();
    Duration busy = Duration.ofMillis(busyMillis);
    long failure = cluster.environment().nanos() + busy.toNanos();
    List<Long> madeAt = new ArrayList<>();
    var work = cluster.runInBackground(() -> makeFilesUntil(failure, madeAt));
    cluster.pass(busy);
    Runnable reconnect = cluster.network.isolate(lost.name);

    Map<String, FileType> listed = list(top);

    long older = madeAt.stream().filter(time -> failure - time > SECOND).count();
    assertThat(older).isPositive();
    assertThat(listed.size()).isLessThan(madeAt.size());
    for (int i = 0; i < older; i++) {
      assertThat(listed.containsKey("n".repeat(200) + i)).as("file %d of %d", i, older).isTrue();
    }
    fast.run();
    reconnect.run();
    cluster.join(work);
  }

  @Test
  void aHostThatIsCutOffStopsChangingItsTreeAfterASecond() {
    Runnable reconnect = cluster.network.isolate(lost.name);
    List<Long> madeAt = new ArrayList<>();
    var work =
        cluster.runInBackground(() -> {
          for (int i = 0; i < 20; i++) {
            file(lost, top, "f" + i);
            madeAt.add(cluster.environment().nanos());
            cluster.pass(Duration.ofMillis(100));
          }
        });

    assertThat(list(top)).containsOnlyKeys("step", "latest");

    assertThat(work).isNotDone();
    assertThat(madeAt.getLast() - madeAt.getFirst()).isBetween(SECOND / 2, SECOND);
    reconnect.run();
    cluster.join(work);
  }

  @Test
  void aHostIsMissedUntilItIsBackUnlessItHasLeft() {
    awaitIdle(lost);
    lost.kill();
    cluster.awaitLeaseEnd(lost);
    assertThat(other.metadata().fileCounts(List.of()).getSilentHostsList())
        .containsExactly(lost.id().value());

    cluster.startAgain(lost);
    assertThat(other.metadata().fileCounts(List.of()).getSilentHostsList()).isEmpty();

    lost.stop();
    cluster.awaitLeaseEnd(lost);
    assertThat(other.metadata().fileCounts(List.of()).getSilentHostsList()).isEmpty();
  }
}
