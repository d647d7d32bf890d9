package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.fs.FileSystem;
import io.regionfs.proto.ChangeCache;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which names a cache has: exclusions, links, and the files of programs. Without mounts. */
@SuppressWarnings("NullAway.Init") // set before each test
class CacheNamesTest {
  private static final Name INDEX = Name.of("index");

  @TempDir private Path here;
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private Path origin;
  private NodeHost first;
  private NodeHost second;

  CacheNamesTest() throws IOException {
    cluster.checkInvariants();
  }

  @BeforeEach
  void start() throws Exception {
    origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    cluster.addAll(2, 8 * MIB);
    first = cluster.nodes.get(0);
    second = cluster.nodes.get(1);
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private void write(String... paths) {
    List.of(paths).forEach(path -> TestCache.write(origin.resolve(path), 10, 1));
  }

  private void addOptions(TestCache cache, boolean writable, String... excluded) {
    var options = new CacheMessages.Options(cache.top.value(), List.of(excluded), writable, null);
    var _ = first.caches().addOptions(options);
  }

  private TestCache writable() {
    TestCache cache = new TestCache(cluster, first, origin);
    addOptions(cache, true);
    assertThat(cache.refresh(first).failed()).isZero();
    return cache;
  }

  private InodeId makeIndex(InodeId directory) {
    return second.files().makeFile(directory, INDEX, 0644, CALLER).inode();
  }

  @Test
  void exclusionsAddUpAndHoldForEachRefresh() {
    write("a", "a.tmp", "d/b", "d/b.tmp", ".snapshot/daily/a", "d/logs/1", "logs/1");
    TestCache cache = new TestCache(cluster, first, origin);
    addOptions(cache, false, ".snapshot", "/logs");
    assertThat(cache.refresh(first).files()).isEqualTo(5);
    assertThat(cache.refresh(second).added()).isZero();

    addOptions(cache, false, "*.tmp");

    assertThat(cache.refresh(second).removed()).isEqualTo(2);
    assertThat(cache.listed(first).excluded()).containsExactly(".snapshot", "/logs", "*.tmp");
    assertThat(cache.read(first, "d/logs/1")).hasSize(10);
    assertFails(Errno.ENOENT, () -> cache.inode(first, "d/b.tmp"));
    assertThatThrownBy(() -> addOptions(cache, false, "[")).hasMessageContaining("not a glob");
    assertThatThrownBy(() -> addOptions(cache, false, "x".repeat(3000)))
        .hasMessageContaining("use wildcards");
  }

  @Test
  void aRefreshWithNewExclusionsDoesNotJoinARunningImport() {
    write("a", "d/b.tmp");
    TestCache cache = new TestCache(cluster, first, origin);
    var running = first.caches().refresh(new CacheMessages.Refresh(cache.top.value(), 0));
    assertThat(running.finished()).isFalse();

    addOptions(cache, false, "*.tmp");

    assertThat(cache.refresh(first).files()).isOne();
    assertFails(Errno.ENOENT, () -> cache.inode(second, "d/b.tmp"));
  }

  @Test
  void idleThreadsHelpWithADirectoryThatTakesLong() {
    IntStream.range(0, 400).forEach(i -> write("f" + i));
    TestCache cache = new TestCache(cluster, first, origin);
    Set<ChangeCache> sent = new HashSet<>();
    Predicate<ChangeCache> note = batch -> batch.getEntriesCount() == 100 && sent.add(batch);
    Runnable release = holdChanges(note);
    var importing = cluster.inBackground(() -> cache.refresh(first));
    cluster.pass(Duration.ofMillis(700));
    assertThat(sent).hasSize(1);

    release.run();
    release = holdChanges(note);
    cluster.pass(Duration.ofMillis(700));

    assertThat(sent).hasSize(4);
    release.run();
    assertThat(cluster.join(importing).files()).isEqualTo(400);
  }

  private Runnable holdChanges(Predicate<ChangeCache> held) {
    return cluster.network.hold(call -> held.test(call.request().getOperation().getChangeCache()));
  }

  @Test
  void aColleaguesFilesHaveTheReadersRightsAndAClosedDirectoryRefusesEverybody() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to read as another user").isZero();
    write("open", "private", "closed/data");
    Map.of("..", 0755, ".", 0755, "open", 0644, "private", 0600, "closed", 0711)
        .forEach(this::chmod);
    TestCache cache = new TestCache(cluster, first, origin, 0755, false, 65_534L);
    assertThat(cache.refresh(first).remarks()).singleElement().asString().contains("closed");
    assertThat(Stream.of("", "open", "private", "closed").map(path -> cache.mode(second, path)))
        .containsExactly("555", "444", "0", "0");
    InodeId closed = cache.inode(second, "closed");
    assertFails(Errno.EACCES, () -> second.files().openDirectory(closed).close());
    assertFails(Errno.EACCES, () -> cache.inode(second, "closed/data"));

    chmod("closed", 0755);
    cache.refresh(first);
    assertThat(cache.mode(second, "closed")).isEqualTo("555");
    assertThat(cache.inode(second, "closed/data")).isNotNull();

    chmod("closed", 0700);
    assertThat(cache.refresh(first).removed()).isOne();
    assertFails(Errno.EACCES, () -> cache.inode(second, "closed/data"));
  }

  private void chmod(String path, int mode) {
    try {
      Files.setAttribute(origin.resolve(path), "unix:mode", mode);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aBucketHasExclusionsAndNewFilesToo() {
    List.of("a", "old/b", "d/old/c").forEach(key -> cluster.bucket.sizes.put(key, 10L));
    TestCache cache = new TestCache(cluster, first);
    addOptions(cache, true, "old");
    assertThat(cache.refresh(first).listed()).isOne();
    InodeId index = makeIndex(cache.top);
    assertThat(cache.refresh(first).removed()).isZero();
    assertThat(cache.inode(first, "index")).isEqualTo(index);
  }

  @Test
  void aRefreshFollowsALinkWhoseWayHasChanged() throws IOException {
    write("a/data", "b/data");
    Path alias = Files.createSymbolicLink(here.resolve("alias"), origin.resolve("a"));
    Files.createSymbolicLink(origin.resolve("link"), alias.resolve("data"));
    TestCache cache = new TestCache(cluster, first, origin);
    assertThat(cache.refresh(first).linksOut()).isNull();
    Files.delete(alias);
    Files.createSymbolicLink(alias, origin.resolve("b"));

    assertThat(cache.refresh(second).replaced()).isOne();

    assertThat(first.files().readLink(cache.inode(first, "link")))
        .asString(UTF_8)
        .isEqualTo("b/data");
  }

  @Test
  void programsMakeFilesBesideThoseOfTheOriginButNeitherMoveNorSealItsDirectories() {
    write("data", "d/data");
    TestCache cache = writable();
    FileSystem files = second.files();
    InodeId directory = cache.inode(second, "d");
    InodeId index = makeIndex(cache.top);
    Name other = Name.of("other");

    assertFails(Errno.EXDEV, () -> files.rename(cache.top, Name.of("d"), InodeId.ROOT, other, 0));
    assertFails(Errno.EROFS, () -> ModelFiles.seal(second, directory));

    files.open(index, O_RDWR, CALLER).close();
    files.rename(cache.top, INDEX, directory, other, 0);
    assertThat(cache.inode(first, "d/other")).isEqualTo(index);
    first.files().unlink(directory, other);
    assertThat(origin.toFile().list()).containsExactlyInAnyOrder("data", "d");
  }

  @Test
  void aRefreshKeepsNewFilesWithTheirDirectoriesAndNamesCollisions() throws IOException {
    write("data", "gone/deep/data", "replaced/data");
    TestCache cache = writable();
    InodeId made = second.files().makeDirectory(cache.top, Name.of("made"), 0755, CALLER).inode();
    List<String> paths = List.of("index", "gone/deep/index", "replaced/index", "made/index");
    List<InodeId> indexes =
        List.of(
            makeIndex(cache.top),
            makeIndex(cache.inode(second, "gone/deep")),
            makeIndex(cache.inode(second, "replaced")),
            makeIndex(made));
    Files.move(origin.resolve("gone"), here.resolve("gone"));
    Files.move(origin.resolve("replaced"), here.resolve("replaced"));
    write("index", "replaced", "made/data");

    CacheMessages.Import done = cache.refresh(first);

    assertThat(done.failed()).isZero();
    assertThat(done.removed()).isEqualTo(2);
    assertThat(done.remarks().stream().map(remark -> remark.split(" is left out: ", -1)[0]))
        .containsExactlyInAnyOrder(origin + "/index", origin + "/replaced", origin + "/made");
    assertThat(paths.stream().map(path -> cache.inode(first, path))).isEqualTo(indexes);
    assertFails(Errno.ENOENT, () -> cache.inode(first, "gone/deep/data"));

    Files.move(here.resolve("gone"), origin.resolve("gone"));
    second.files().unlink(cache.top, INDEX);
    second.files().unlink(cache.inode(second, "replaced"), INDEX);
    assertThat(cache.refresh(first).leftOut()).isOne();
    for (String path : List.of("gone/deep/data", "index", "replaced")) {
      assertThat(cache.read(second, path)).hasSize(10);
    }
  }

  private List<String> newNames(InodeId directory) {
    return names(directory, NewNamesPage.ATTRIBUTE);
  }

  private List<String> names(InodeId directory, String prefix) {
    List<String> names = new ArrayList<>();
    long next = 0;
    do {
      byte[] attribute = (prefix + next).getBytes(StandardCharsets.UTF_8);
      NewNamesPage page = NewNamesPage.of(first.files().xattr(directory, attribute));
      page.entries().forEach(entry -> names.add(entry.name()));
      next = page.next();
    } while (next != 0);
    return names;
  }

  @Test
  void theNewNamesOfADirectoryComeInPagesWithoutThoseOfTheOrigin() {
    write("data", "d/deep/data", "other/data");
    TestCache cache = writable();
    InodeId deep = cache.inode(second, "d/deep");
    List<String> names = IntStream.range(0, 300).mapToObj(i -> "n".repeat(250) + i).toList();
    names.forEach(name -> second.files().makeFile(deep, Name.of(name), 0644, CALLER));

    assertThat(newNames(cache.top)).containsExactly("d");
    assertThat(newNames(deep)).isEqualTo(names);

    names.forEach(name -> second.files().unlink(deep, Name.of(name)));
    assertThat(newNames(cache.top)).isEmpty();
  }

  @Test
  void manyRemovedNamesStayHiddenAndComeInPages() {
    List<String> names = IntStream.range(0, 300).mapToObj(i -> "n".repeat(250) + i).toList();
    names.forEach(name -> write("d/" + name));
    TestCache cache = writable();
    InodeId directory = cache.inode(second, "d");

    names.forEach(name -> second.files().unlink(directory, Name.of(name)));

    assertThat(cache.refresh(first).added()).isZero();
    assertThat(newNames(cache.top)).containsExactly("d");
    assertThat(names(directory, NewNamesPage.HIDDEN_ATTRIBUTE)).isEqualTo(names);
  }

  @Test
  void theRemovalOfACacheLeavesNewFilesInOrdinaryDirectories() {
    write("data", "d/deep/data", "other/data");
    TestCache cache = writable();
    InodeId deep = cache.inode(second, "d/deep");
    InodeId index = makeIndex(deep);
    second.files().unlink(deep, Name.of("data"));

    assertThat(first.caches().remove(new CacheMessages.Remove(cache.top.value())).finished())
        .isTrue();

    assertThat(first.caches().list().caches()).isEmpty();
    assertThat(cache.inode(first, "d/deep/index")).isEqualTo(index);
    second.files().unlink(deep, INDEX);
    second.files().rmdir(cache.inode(second, "d"), Name.of("deep"));
    second.files().rmdir(cache.top, Name.of("d"));
    second.files().rmdir(InodeId.ROOT, Name.of("cache"));
  }
}
