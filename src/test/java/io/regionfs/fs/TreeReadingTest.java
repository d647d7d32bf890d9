package io.regionfs.fs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.data.TransferBuffer;
import io.regionfs.fs.LeasingNodes.Node;
import io.regionfs.meta.Metadata.Read;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.AttributeChange.TimeChange;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What it costs to list and read another node's directory. */
class TreeReadingTest {
  private static final byte[] COLOUR = "user.colour".getBytes(UTF_8);
  private static final Instant LONG_AGO = Instant.parse("2001-02-03T04:05:06Z");

  private final LeasingNodes nodes;
  private final Node home;
  private final Node reader;

  TreeReadingTest() throws IOException {
    nodes = new LeasingNodes();
    home = nodes.home;
    reader = nodes.reader;
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  private static void await(BooleanSupplier condition) {
    Polling.until("the condition", Duration.ofMinutes(1), Duration.ofMillis(1), condition);
  }

  private InodeId empty(String name) {
    return home.fs.makeFile(InodeId.ROOT, Name.of(name), 0644, Files.CALLER).inode();
  }

  private static String text(int number, int bytes) {
    return String.valueOf(number).repeat(bytes).substring(0, bytes);
  }

  private List<InodeId> filled(int count, int bytes) {
    List<InodeId> files =
        IntStream.range(0, count).mapToObj(i -> home.files.make("f" + i, text(i, bytes))).toList();
    home.fs.sync(); // no other node gets a lease before the closes are sent
    return files;
  }

  private static List<String> list(Node node) {
    try (OpenDirectory directory = node.fs.openDirectory(InodeId.ROOT)) {
      return Files.list(directory, 1000).stream().filter(name -> !name.startsWith(".")).toList();
    }
  }

  private static void setAccessTime(Node node, InodeId file, Instant time) {
    node.fs.setAttributes(
        file, new AttributeChange(null, null, null, null, new TimeChange(time), null));
  }

  @Test
  void thousandsOfEntriesComeInTwoCallsWithXattrsAndLinkTargets() {
    for (int i = 0; i < 1500; i++) {
      home.fs.setXattr(empty("f" + i), COLOUR, ("c" + i % 7).getBytes(UTF_8), 0, Files.CALLER);
      home.fs.makeSymlink(InodeId.ROOT, Name.of("l" + i), ("f" + i).getBytes(UTF_8), Files.CALLER);
    }
    var unused = reader.fs.attributes(InodeId.ROOT); // as the kernel does before it opens
    int before = nodes.queries.get();
    for (int round = 0; round < 2; round++) {
      assertThat(list(reader)).hasSize(3000);
      for (int i = 0; i < 1500; i++) {
        InodeId file = reader.files.lookup("f" + i).inode();
        assertThat(reader.fs.xattr(file, COLOUR)).asString(UTF_8).isEqualTo("c" + i % 7);
        assertThat(reader.fs.xattrNames(file)).containsExactly(COLOUR);
        assertThat(Files.refusal(() -> reader.fs.xattr(file, "user.other".getBytes(UTF_8))))
            .contains(Errno.ENODATA);
        assertThat(reader.fs.readLink(reader.files.lookup("l" + i).inode()))
            .asString(UTF_8)
            .isEqualTo("f" + i);
      }
      assertThat(nodes.queries.get() - before).isEqualTo(2);
    }
  }

  @Test
  void aLargeXattrIsFetchedWhenItIsWantedAndAChangedOneIsRecalled() {
    InodeId file = empty("f");
    byte[] large = "user.large".getBytes(UTF_8);
    home.fs.setXattr(file, large, new byte[10_000], 0, Files.CALLER);
    home.fs.setXattr(file, COLOUR, new byte[] {1}, 0, Files.CALLER);
    list(reader);
    int before = nodes.queries.get();
    assertThat(reader.fs.xattr(file, COLOUR)).containsExactly(1);
    assertThat(reader.fs.xattr(file, large)).hasSize(10_000);
    assertThat(nodes.queries.get() - before).isEqualTo(1);
    home.fs.setXattr(file, COLOUR, new byte[] {2}, 0, Files.CALLER);
    assertThat(reader.fs.xattr(file, COLOUR)).containsExactly(2);
  }

  @Test
  void manyLookupsWithoutAListingFetchOne() {
    IntStream.range(0, 100).forEach(i -> empty("f" + i));
    int before = nodes.queries.get();
    for (int i = 0; i < 100; i++) {
      String missing = "g" + i;
      assertThat(reader.files.lookup("f" + i).size()).isZero();
      assertThat(Files.refusal(() -> reader.files.lookup(missing))).contains(Errno.ENOENT);
    }
    assertThat(nodes.queries.get() - before).isEqualTo(5);
  }

  @Test
  void accessTimesCostNoLeaseAndReachTheOtherHolders() {
    List<InodeId> files = filled(50, 10);
    Instant made = home.fs.attributes(files.get(49)).atime();
    list(reader);
    list(nodes.third);
    List<InodeId> forgotten = new CopyOnWriteArrayList<>();
    List<InodeId> changed = new CopyOnWriteArrayList<>();
    nodes.third.fs.onForget(
        new FileSystem.ForgetListener() {
          @Override
          public void forget(InodeId inode) {
            forgotten.add(inode);
          }

          @Override
          public void changed(InodeId inode) {
            changed.add(inode);
          }

          @Override
          public void forgetAll() {
            forgotten.add(InodeId.ROOT);
          }
        });
    int before = nodes.queries.get();
    files.forEach(reader.files::content);
    await(() -> changed.containsAll(files));
    for (InodeId file : files) {
      Instant atime = reader.fs.attributes(file).atime();
      assertThat(atime).isAfter(made).isEqualTo(nodes.third.fs.attributes(file).atime());
    }
    assertThat(forgotten).isEmpty();
    assertThat(nodes.queries.get()).isEqualTo(before);
    home.fs.setAttributes(files.get(0), Files.mode(0600));
    assertThat(forgotten).as("the lease was still in force").containsExactly(files.get(0));
  }

  @Test
  void aReportIsOneCommitEndsNoOpenAndIsNotCommittedTwice() {
    List<InodeId> files = filled(20, 10);
    reader.metadata.open(files.get(0), false);
    home.files.unlink("f0");
    Instant now = Instant.now().plusSeconds(1);
    List<Read> reads = files.stream().map(file -> new Read(file, now, null)).toList();
    long before = nodes.commits();
    reader.metadata.reportReads(reads);
    reader.metadata.reportReads(reads);
    assertThat(nodes.commits() - before).isEqualTo(1);
    assertThat(files).allMatch(file -> reader.fs.attributes(file).atime().equals(now));
  }

  @Test
  void aReportWithoutALeaseDoesNotUndoAnAccessTimeThatWasSet() {
    InodeId file = filled(1, 10).get(0);
    list(reader);
    try (OpenFile open = reader.fs.open(file, 0, Files.CALLER)) {
      open.markRead();
      setAccessTime(home, file, LONG_AGO);
    }
    reader.fs.close(); // reports
    assertThat(home.fs.attributes(file).atime()).isEqualTo(LONG_AGO);
  }

  @Test
  void aLateReportDoesNotUndoAnAccessTimeThatWasSet() {
    List<InodeId> files = filled(2, 10);
    list(reader);
    files.forEach(reader.files::content);
    setAccessTime(reader, files.get(0), LONG_AGO);
    setAccessTime(home, files.get(1), LONG_AGO);
    assertThat(files).allMatch(file -> reader.fs.attributes(file).atime().equals(LONG_AGO));
    reader.fs.close(); // reports
    assertThat(files).allMatch(file -> home.fs.attributes(file).atime().equals(LONG_AGO));
  }

  @Test
  void smallFilesComeInBatchesAndEachOnce() {
    List<InodeId> files = filled(120, 40_000);
    list(reader);
    for (int i = 0; i < files.size(); i++) {
      assertThat(reader.files.content(files.get(i))).isEqualTo(text(i, 40_000));
    }
    assertThat(nodes.regions.together).hasSizeLessThanOrEqualTo(11);
    assertThat(nodes.regions.together.stream().flatMap(List::stream))
        .containsExactlyInAnyOrderElementsOf(files);
  }

  @Test
  void aFileThatWasFetchedAheadAndThenWrittenIsNotStale() {
    List<InodeId> files = filled(2, 4);
    list(reader);
    reader.files.content(files.get(0));
    assertThat(nodes.regions.together).containsExactly(files);
    try (OpenFile open = reader.files.open(files.get(1), Files.O_RDONLY)) {
      assertThat(reader.files.read(open, 0, 2)).isEqualTo("11");
      overwrite(files.get(1));
      assertThat(reader.files.read(open, 2, 2)).isEqualTo("xt");
    }
  }

  @Test
  void bytesThatAreRecalledOnTheirWayAreNotUsed() {
    List<InodeId> files = filled(2, 4);
    list(reader);
    nodes.regions.whileSent =
        () -> {
          nodes.regions.whileSent = () -> {};
          files.forEach(this::overwrite);
        };
    assertThat(files).allMatch(file -> reader.files.content(file).equals("next"));
  }

  @Test
  void aFileWithoutHolesNeedsNoHomeToSaySo() {
    InodeId file = filled(1, 5000).get(0);
    list(reader);
    try (OpenFile open = reader.files.open(file, Files.O_RDONLY)) {
      assertThat(open.seek(10, true)).isEqualTo(5000);
      assertThat(open.seek(10, false)).isEqualTo(10);
      assertThat(nodes.regions.handles).hasValue(0);
      assertThat(Files.refusal(() -> open.seek(5000, true))).contains(Errno.ENXIO);
    }
  }

  @Test
  void mappedPagesThatCameWithoutTheRegionFollowChanges() {
    InodeId file = filled(1, 4).get(0);
    Node mapper = nodes.third;
    list(mapper);
    List<InodeId> dropped = new CopyOnWriteArrayList<>();
    mapper.fs.onForget(
        new FileSystem.ForgetListener() {
          @Override
          public void forget(InodeId inode) {}

          @Override
          public void forgetAll() {}

          @Override
          public void dropPages(InodeId inode, long offset, long length) {
            dropped.add(inode);
          }
        });
    try (OpenFile open = mapper.files.open(file, Files.O_RDONLY);
        TransferBuffer page = mapper.fs.newBuffer(4096)) {
      open.readPages(0, 4096, page, (address, count) -> assertThat(count).isEqualTo(4));
      assertThat(nodes.regions.together).hasSize(1);
      overwrite(file);
      await(() -> dropped.contains(file));
    }
  }

  private void overwrite(InodeId file) {
    try (OpenFile open = home.files.open(file, Files.O_WRONLY)) {
      home.files.write(open, 0, "next");
    }
  }
}
