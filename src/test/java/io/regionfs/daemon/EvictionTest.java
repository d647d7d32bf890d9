package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.fs.FileSystem;
import io.regionfs.memory.Region;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.proto.EvictingDirectory;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Directories that evict, with real nodes. {@code EvictCommandTest} has the rules. */
@SuppressWarnings("MustBeClosedChecker") // some files stay open until their node ends
class EvictionTest {
  private static final int MEMORY_BYTES = 4 << 20;
  private static final int FILE_BYTES = 128 << 10;
  private static final int FILES_PER_HOST = MEMORY_BYTES / FILE_BYTES;

  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private NodeHost alpha;
  private NodeHost beta;
  private InodeId cache;
  private int names;

  EvictionTest() throws IOException {}

  @BeforeEach
  void makeCache() {
    alpha = cluster.add(MEMORY_BYTES);
    beta = cluster.add(MEMORY_BYTES);
    cache = directory(InodeId.ROOT, "cache");
    set(cache, "evict", "LRU\n");
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private InodeId directory(InodeId parent, String name) {
    return alpha.files().makeDirectory(parent, Name.of(name), 0777, CALLER).inode();
  }

  private void set(InodeId inode, String name, String value) {
    alpha
        .files()
        .setXattr(
            inode, ("user.regionfs." + name).getBytes(UTF_8), value.getBytes(UTF_8), 0, CALLER);
  }

  private void limit(long files, long bytes) {
    assertThat(
            operator
                .quotas()
                .set(new QuotaMessages.SetLimits(files, bytes, null, cache.value()))
                .unaware())
        .isEmpty();
  }

  private ModelFile write(NodeHost host, InodeId directory) {
    return write(host, directory, FILE_BYTES);
  }

  private ModelFile write(NodeHost host, InodeId directory, int size) {
    ModelFile.Place place = new ModelFile.Place(directory, Name.of("f" + names++));
    FileSystem.Created created = host.files().create(directory, place.name(), 0666, O_RDWR, CALLER);
    ModelFile file = new ModelFile(created.attributes().inode(), place);
    file.descriptors.put(host, created.file());
    try {
      for (int at = 0; at < size; at += FILE_BYTES) {
        byte[] bytes = new byte[FILE_BYTES];
        Arrays.fill(bytes, (byte) (file.inode.value() + at / FILE_BYTES));
        file.write(host, at, bytes, false);
        file.image = file.image.write(at, bytes);
      }
    } finally {
      file.close(host);
    }
    return file;
  }

  private List<ModelFile> writeMany(NodeHost host, InodeId directory, int count) {
    return IntStream.range(0, count).mapToObj(i -> write(host, directory)).toList();
  }

  /** Opens nothing, and leaves no lease. */
  private boolean exists(ModelFile file) {
    try {
      return operator.metadata().attributes(file.inode).links() > 0;
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.ENOENT);
      return false;
    }
  }

  private EvictingDirectory counts() {
    return operator.metadata().evictingDirectories().get(0);
  }

  @Test
  void aWriterUnderAFullQuotaNeedsFewerCommandsThanFiles() {
    NodeHost writer = cluster.add(16 * MEMORY_BYTES);
    cluster.addAll(1, 16 * MEMORY_BYTES); // with room for a backup of the journal
    limit(0, 256L * FILE_BYTES);
    var _ = writeMany(writer, cache, 320);
    var commands = cluster.network.record(call -> call.request().hasOperation());
    var drops = cluster.network.record(call -> call.request().getHome().hasDrop());

    List<ModelFile> files = writeMany(writer, cache, 128);

    assertThat(drops.size()).isBetween(1, files.size() / 8);

    assertThat(commands.size()).isLessThan(files.size());
    assertThat(files).allMatch(this::exists);
    cluster.eventually(() -> assertThat(operator.checkQuotas().right()).isTrue());
  }

  @Test
  void theOldestFilesOfAllHostsMakeRoom() {
    ModelFile outside = write(alpha, InodeId.ROOT);
    ModelFile pinned = write(alpha, cache);
    set(pinned.inode, "pinned", "");
    ModelFile open = write(alpha, cache);
    List<ModelFile> old = writeMany(beta, cache, FILES_PER_HOST / 2);
    open.check(beta);
    open.descriptors.put(beta, beta.files().open(open.inode, O_RDONLY, CALLER));

    List<ModelFile> young = writeMany(alpha, directory(cache, "below"), 5 * FILES_PER_HOST);

    assertThat(old).noneMatch(this::exists);
    List.of(outside, pinned, open).forEach(file -> file.check(beta));
    young
        .subList(young.size() - FILES_PER_HOST / 4, young.size())
        .forEach(file -> file.check(beta));
    assertThat(young.stream().filter(this::exists).count()).isGreaterThan(FILES_PER_HOST);
    assertThat(counts().getPath().toStringUtf8()).isEqualTo("/cache");
    assertThat(counts().getMisses()).isEqualTo(2 + old.size() + young.size());
    assertThat(counts().getFiles() + counts().getEvicted()).isEqualTo(counts().getMisses());
  }

  @Test
  void anOpenUnderALeaseCountsAtOnce() {
    limit(4, 0);
    List<ModelFile> files = writeMany(alpha, cache, 4);
    files.get(0).check(beta);

    write(alpha, cache);

    assertThat(files.stream().map(this::exists)).containsExactly(true, false, true, true);
    cluster.eventually(() -> assertThat(counts().getHits()).isGreaterThanOrEqualTo(1));
  }

  /** A new leader must assume that a silent host has each file open. */
  @ParameterizedTest
  @CsvSource({"4, 0, true", "0, 4, true", "0, 4, false", "0, 0, false"})
  @Tag("slow")
  void writersWaitForASilentHostThatMayUseAllFiles(
      int fileLimit, long sizeInFiles, boolean returns) {
    limit(fileLimit, sizeInFiles * FILE_BYTES);
    var _ = writeMany(alpha, cache, 3 * FILES_PER_HOST);
    NodeHost reader = cluster.add(MEMORY_BYTES, "read_only_host");
    cluster.awaitRenewals();
    Runnable reconnect = cluster.network.isolate(reader.name);
    cluster.consensus.elect();

    var written = cluster.inBackground(() -> writeMany(alpha, cache, 3 * FILES_PER_HOST));
    cluster.pass(Duration.ofSeconds(8));
    if (returns) {
      Runnable deliver =
          cluster.network.holdReplies(
              call -> call.from().equals(reader.name) && call.request().getMembership().hasRenew());
      reconnect.run();
      cluster.pass(Duration.ofMillis(1400)); // the reply that first names the opens comes too late
      deliver.run();
    }

    cluster.join(written).get(3 * FILES_PER_HOST - 1).check(beta);
  }

  @Test
  void aWriteCountsAsAUse() {
    limit(3, 0);
    ModelFile slow = write(alpha, cache);
    slow.descriptors.put(alpha, alpha.files().open(slow.inode, O_RDWR, CALLER));
    List<ModelFile> quick = writeMany(alpha, cache, 2);
    slow.write(alpha, 0, new byte[1], false);
    slow.close(alpha);
    cluster.eventually(
        () -> assertThat(operator.metadata().attributes(slow.inode).atHome()).isFalse());

    write(alpha, cache);

    assertThat(exists(slow)).isTrue();
    assertThat(quick.stream().map(this::exists)).containsExactly(false, true);
  }

  @Test
  void directoriesAndLinksOfEvictedEntriesDoNotFillAQuota() {
    limit(30, 0);
    InodeId unused = directory(cache, "unused");
    ModelFile previous = write(alpha, cache, 0);
    for (int i = 0; i < 40; i++) {
      ModelFile entry =
          write(i % 2 == 0 ? alpha : beta, directory(directory(cache, "key" + i), "sub"), 0);
      byte[] target = ("key" + i + "/sub/f" + (i + 1)).getBytes(UTF_8);
      var link = alpha.files().makeSymlink(cache, Name.of("link" + i), target, CALLER);
      assertThat(exists(previous)).as("the entry before %s", link).isTrue();
      previous = entry;
    }
    assertThat(beta.files().lookup(cache, Name.of("unused")).inode()).isEqualTo(unused);
  }

  /** No single round of eviction frees enough, because a directory must be empty first. */
  @Test
  void nestedDirectoriesAreEvictedUnderAQuotaThatIsSetLater() {
    for (int i = 0; i < 12; i++) {
      write(alpha, directory(directory(cache, "key" + i), "sub"), 0);
    }
    limit(5, 0);

    assertThat(exists(write(beta, cache, 0))).isTrue();
  }

  @Test
  void nothingIsEvictedIfDirectoriesThatMustStayExceedTheQuota() {
    ModelFile entry = write(alpha, directory(cache, "key"), 0);
    for (int i = 0; i < 4; i++) {
      set(write(alpha, directory(cache, "kept" + i), 0).inode, "pinned", "1");
    }
    limit(5, 0);

    assertFails(Errno.EDQUOT, () -> write(beta, cache, 0));
    assertThat(exists(entry)).isTrue();
  }

  @Test
  void writersOfSeveralHostsShareAQuota() {
    limit(0, 8 * FILE_BYTES);
    InodeId other = directory(cache, "other");
    var second = cluster.inBackground(() -> writeMany(beta, other, 30));
    var _ = writeMany(alpha, cache, 30);
    assertThat(cluster.join(second)).hasSize(30);

    ModelFile moved = write(alpha, InodeId.ROOT, 4 * FILE_BYTES);
    alpha
        .files()
        .rename(
            InodeId.ROOT, Objects.requireNonNull(moved.place).name(), cache, Name.of("moved"), 0);

    assertThat(exists(moved)).isTrue();
    assertThat(operator.checkQuotas().right()).isTrue();
  }

  @Test
  void whatCanNeverFitEvictsNothing() {
    List<ModelFile> files = writeMany(alpha, cache, 4);
    ModelFile large = write(alpha, cache);
    Runnable allocate =
        () ->
            large.use(
                alpha,
                O_RDWR,
                open -> open.allocate(FallocateMode.ALLOCATE, 0, 100L * MEMORY_BYTES));

    assertFails(Errno.ENOSPC, allocate);
    limit(0, 8 * FILE_BYTES);
    assertFails(Errno.EDQUOT, allocate);
    assertThat(files).allMatch(this::exists);
  }

  @Test
  void takingTheReserveEvictsFilesBeforeAWriterHasToWait() {
    var _ = writeMany(beta, InodeId.ROOT, FILES_PER_HOST * 29 / 32);
    List<ModelFile> old = writeMany(alpha, cache, FILES_PER_HOST / 4);
    assertThat(old).allMatch(this::exists);

    InodeId inode = new InodeId(Long.MAX_VALUE); // no file, so only the reserve can ask for room
    try (Region region = alpha.lent().open(inode, alpha.id(), true)) {
      region.allocate(FallocateMode.ALLOCATE, 0, alpha.lent().freeBytes() - 4096);

      cluster.eventually(() -> assertThat(exists(old.get(0))).isFalse());
    }
  }

  @Test
  void otherFilesDisplaceTheCacheAndAreNeverEvicted() {
    var _ = writeMany(alpha, cache, 2 * FILES_PER_HOST);
    ModelFile large = write(alpha, InodeId.ROOT, MEMORY_BYTES * 5 / 4);
    List<ModelFile> small = new ArrayList<>();

    assertFails(
        Errno.ENOSPC,
        () -> {
          for (int i = 0; i < FILES_PER_HOST; i++) {
            small.add(write(beta, InodeId.ROOT));
          }
        });

    assertThat(small.size()).isGreaterThan(FILES_PER_HOST / 2);
    large.check(beta);
    small.forEach(file -> file.check(alpha));
  }

  @ParameterizedTest
  @ValueSource(ints = {MEMORY_BYTES / 2, MEMORY_BYTES - FILE_BYTES})
  void theCacheGivesWayToABackup(int bytes) {
    ModelFile large = write(alpha, InodeId.ROOT, bytes);
    var _ = writeMany(beta, cache, 2 * FILES_PER_HOST);

    set(large.inode, "replicas", "2");

    cluster.eventually(() ->
        assertThat(operator.metadata().attributes(large.inode).layout().part(0).inSync())
            .containsExactly(beta.id()));
  }

  @Test
  void directoriesThatWereDelegatedAreRecalled() {
    InodeId later = directory(InodeId.ROOT, "later");
    InodeId below = directory(later, "below");
    List<ModelFile> old = writeMany(alpha, below, FILES_PER_HOST / 2);
    set(later, "evict", "lru");
    cluster.eventually(() ->
        assertThat(operator.metadata().evictingDirectories())
            .anyMatch(counts -> counts.getFiles() == old.size()));

    // New files spill over to the other host until a renewal has said where the oldest are.
    cluster.awaitRenewals();
    var _ = writeMany(alpha, below, 4 * FILES_PER_HOST);

    assertThat(old).noneMatch(this::exists);
  }

  @Test
  void filesExpireUnlessOpenOrPinned() {
    ModelFile pinned = write(alpha, cache);
    set(pinned.inode, "pinned", "yes");
    ModelFile open = write(alpha, cache);
    open.check(beta);
    open.descriptors.put(beta, beta.files().open(open.inode, O_RDONLY, CALLER));
    ModelFile plain = write(alpha, cache);

    set(cache, "ttl", "1");

    cluster.eventually(() -> assertThat(exists(plain)).isFalse());
    List.of(pinned, open).forEach(file -> file.check(beta));
    open.close(beta);
    set(pinned.inode, "pinned", "0");
    cluster.eventually(() -> assertThat(counts().getExpired()).isEqualTo(3));
    cluster.eventually(() -> assertThat(alpha.lent().status().allocatedBytes()).isZero());
  }

  @Test
  void filesOfALostHostVanishUnlessTheyHaveCopies() {
    ModelFile outside = write(beta, InodeId.ROOT);
    ModelFile lost = write(beta, cache);
    ModelFile open = write(beta, cache);
    open.descriptors.put(alpha, alpha.files().open(open.inode, O_RDONLY, CALLER));
    ModelFile linked = write(beta, cache);
    var _ = alpha.files().link(linked.inode, InodeId.ROOT, Name.of("link"));
    set(cache, "replicas", "2");
    ModelFile copied = write(beta, cache);
    cluster.eventually(() ->
        assertThat(operator.metadata().attributes(copied.inode).layout().part(0).inSync())
            .isNotEmpty());

    beta.kill();
    cluster.awaitLeaseEnd(beta);

    cluster.eventually(() -> assertThat(counts().getLost()).isEqualTo(2));
    cluster.pass(MetadataOptions.DEFAULT_LEASE);
    assertThat(exists(lost)).isFalse();
    assertFails(Errno.ENOENT, () -> open.read(alpha, 0, 1));
    assertFails(Errno.EIO, () -> outside.read(alpha, 0, 1));
    assertFails(Errno.EIO, () -> linked.read(alpha, 0, 1));
    copied.check(alpha);
  }

  @Test
  void filesVanishWhenTheirHostReturnsWithoutThem() {
    ModelFile kept = write(alpha, cache);
    ModelFile lost = write(beta, cache);
    beta.files().sync();

    beta.kill();
    beta.loseMemory();
    cluster.startAgain(beta);

    assertThat(exists(lost)).isFalse();
    kept.check(beta);
  }

  @Test
  void wrongValuesAndOtherUsersAreRefused() {
    assertFails(Errno.EINVAL, () -> set(cache, "evict", "fifo"));
    assertFails(Errno.EINVAL, () -> set(cache, "ttl", "-2h"));
    assertFails(Errno.EINVAL, () -> set(cache, "ttl", "0.1s"));
    assertFails(Errno.EINVAL, () -> set(cache, "ttl", "1M"));
    assertFails(Errno.EINVAL, () -> set(cache, "pinned", "perhaps"));
    assertFails(Errno.EPERM, () -> set(write(alpha, cache).inode, "ttl", "2h"));
    InodeId shared = directory(InodeId.ROOT, "shared");
    assertFails(
        Errno.EPERM,
        () ->
            alpha
                .files()
                .setXattr(
                    shared,
                    "user.regionfs.evict".getBytes(UTF_8),
                    "lru".getBytes(UTF_8),
                    0,
                    new Caller(1001, 100, 43)));

    set(cache, "ttl", " 1.5H");
    assertThat(alpha.files().xattr(cache, "user.regionfs.ttl".getBytes(UTF_8)))
        .asString(UTF_8)
        .isEqualTo("90m");
    assertThat(alpha.files().xattrNames(cache)).isEmpty();
  }
}
