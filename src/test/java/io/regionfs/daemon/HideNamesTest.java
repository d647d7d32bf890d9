package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The removal of many of an origin's names in one command. Without mounts. */
@SuppressWarnings("NullAway.Init") // set before each test
class HideNamesTest {
  @TempDir private Path here;
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private NodeHost first;
  private NodeHost second;
  private TestCache cache;

  HideNamesTest() throws IOException {
    cluster.checkInvariants();
  }

  @BeforeEach
  void start() throws IOException {
    Path origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    for (String name : List.of("file", "changed", "kept")) {
      Files.writeString(origin.resolve(name), "abc");
    }
    Files.createDirectory(origin.resolve("directory"));
    Files.createSymbolicLink(origin.resolve("link"), Path.of("kept"));
    cluster.addAll(2, 16 * MIB);
    first = cluster.nodes.get(0);
    second = cluster.nodes.get(1);
    cache = new TestCache(cluster, first, origin);
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private void importOrigin(boolean writable) {
    var _ =
        first
            .caches()
            .addOptions(new CacheMessages.Options(cache.top.value(), List.of(), writable, null));
    assertThat(cache.refresh(first).failed()).isZero();
  }

  private void hide(String names) {
    hide(names, first.files().attributes(cache.top).uid());
  }

  private void hide(String names, int uid) {
    byte[] attribute = NewNamesPage.HIDE_ATTRIBUTE.getBytes(UTF_8);
    first.files().setXattr(cache.top, attribute, names.getBytes(UTF_8), 0, new Caller(uid, 0, 0));
  }

  private OpenFile openToWrite(String name) {
    return second.files().open(cache.inode(second, name), O_RDWR, CALLER);
  }

  @Test
  void onlyTheOriginsFilesAndLinksGoAndNoRefreshBringsThemBack() {
    importOrigin(true);
    try (OpenFile file = openToWrite("changed")) {
      TestCache.write(second, file, 0, (byte) 'x');
    }
    var _ = cache.inode(second, "link");

    hide("file/changed/directory/link/absent");
    assertThat(cache.refresh(first).failed()).isZero();

    for (NodeHost host : cluster.nodes) {
      for (String name : List.of("file", "link")) {
        assertFails(Errno.ENOENT, () -> host.files().lookup(cache.top, Name.of(name)));
      }
      assertThat(cache.read(host, "changed")).asString(UTF_8).isEqualTo("xbc");
      assertThat(cache.read(host, "kept")).asString(UTF_8).isEqualTo("abc");
      assertThat(cache.inode(host, "directory")).isNotEqualTo(cache.top);
    }
  }

  @Test
  void anOpenFileOutlivesItsName() {
    importOrigin(true);
    try (OpenFile file = openToWrite("file")) {
      hide("file");
      TestCache.write(second, file, 0, (byte) 'x');
      assertThat(TestCache.read(second, file)).asString(UTF_8).isEqualTo("xbc");
    }
  }

  @Test
  void aReadOnlyCacheBadNamesAndOtherUsersAreRefused() {
    importOrigin(false);
    assertFails(Errno.EROFS, () -> hide("file"));
    assertFails(Errno.EINVAL, () -> hide("file/.."));
    assertFails(Errno.EPERM, () -> hide("file", 54321));
    assertThat(cache.read(first, "file")).asString(UTF_8).isEqualTo("abc");
  }
}
