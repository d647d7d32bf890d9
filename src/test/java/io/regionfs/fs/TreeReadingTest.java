package io.regionfs.fs;

import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.metadata.Metadata.Read;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What it costs to list and read another node's directory. */
class TreeReadingTest {
  private static final byte[] COLOUR = "user.colour".getBytes(UTF_8);
  private static final Instant LONG_AGO = Instant.parse("2001-02-03T04:05:06Z");

  private final SimulatedCluster cluster = new SimulatedCluster(SEED);
  private final List<Network.Call> queries =
      cluster.network.record(
          call -> call.request().hasQuery() && !call.request().getQuery().hasNodes());
  private final List<Network.Call> batches =
      cluster.network.record(call -> call.request().getHome().hasReadFiles());
  private final NodeHost home = add("dirsync");
  private final NodeHost reader = add("dirsync");

  /** Polls the files of which its kernel has pages. */
  private final NodeHost third = add("dirsync", "coherent=notify");

  TreeReadingTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private NodeHost add(String... mountOptions) {
    cluster.addAll(1, 64 << 20, mountOptions);
    return cluster.nodes.getLast();
  }

  private static Files files(NodeHost node) {
    return new Files(node.files());
  }

  /** The files that were read together, one entry for each call. */
  private List<List<InodeId>> together() {
    return batches.stream()
        .map(call -> call.request().getHome().getReadFiles().getInodesList())
        .map(inodes -> inodes.stream().map(InodeId::new).toList())
        .toList();
  }

  private InodeId empty(String name) {
    return home.files().makeFile(InodeId.ROOT, Name.of(name), 0644, Files.CALLER).inode();
  }

  private static String text(int number, int bytes) {
    return String.valueOf(number).repeat(bytes).substring(0, bytes);
  }

  private List<InodeId> filled(int count, int bytes) {
    List<InodeId> files =
        IntStream.range(0, count).mapToObj(i -> files(home).make("f" + i, text(i, bytes))).toList();
    home.files().sync(); // no other node gets a lease before the closes are sent
    return files;
  }

  private static List<String> list(NodeHost node) {
    try (OpenDirectory directory = node.files().openDirectory(InodeId.ROOT)) {
      return Files.list(directory, 1000).stream().filter(name -> !name.startsWith(".")).toList();
    }
  }

  private static void setAccessTime(NodeHost node, InodeId file, Instant time) {
    node.files()
        .setAttributes(
            file, new AttributeChange(null, null, null, null, new TimeChange(time), null));
  }

  @Test
  void thousandsOfEntriesComeInTwoCallsWithXattrsAndLinkTargets() {
    for (int i = 0; i < 1500; i++) {
      home.files().setXattr(empty("f" + i), COLOUR, ("c" + i % 7).getBytes(UTF_8), 0, Files.CALLER);
      home.files()
          .makeSymlink(InodeId.ROOT, Name.of("l" + i), ("f" + i).getBytes(UTF_8), Files.CALLER);
    }
    var _ = reader.files().attributes(InodeId.ROOT); // as the kernel does before it opens
    int before = queries.size();
    for (int round = 0; round < 2; round++) {
      assertThat(list(reader)).hasSize(3000);
      for (int i = 0; i < 1500; i++) {
        InodeId file = files(reader).lookup("f" + i).inode();
        assertThat(reader.files().xattr(file, COLOUR)).asString(UTF_8).isEqualTo("c" + i % 7);
        assertThat(reader.files().xattrNames(file)).containsExactly(COLOUR);
        assertThat(Files.refusal(() -> reader.files().xattr(file, "user.other".getBytes(UTF_8))))
            .contains(Errno.ENODATA);
        assertThat(reader.files().readLink(files(reader).lookup("l" + i).inode()))
            .asString(UTF_8)
            .isEqualTo("f" + i);
      }
      assertThat(queries.size() - before).isEqualTo(2);
    }
  }

  @Test
  void aLargeXattrIsFetchedWhenItIsWantedAndAChangedOneIsRecalled() {
    InodeId file = empty("f");
    byte[] large = "user.large".getBytes(UTF_8);
    home.files().setXattr(file, large, new byte[10_000], 0, Files.CALLER);
    home.files().setXattr(file, COLOUR, new byte[] {1}, 0, Files.CALLER);
    list(reader);
    int before = queries.size();
    assertThat(reader.files().xattr(file, COLOUR)).containsExactly(1);
    assertThat(reader.files().xattr(file, large)).hasSize(10_000);
    assertThat(queries.size() - before).isEqualTo(1);
    home.files().setXattr(file, COLOUR, new byte[] {2}, 0, Files.CALLER);
    assertThat(reader.files().xattr(file, COLOUR)).containsExactly(2);
  }

  @Test
  void manyLookupsWithoutAListingFetchOne() {
    IntStream.range(0, 100).forEach(i -> empty("f" + i));
    int before = queries.size();
    for (int i = 0; i < 100; i++) {
      String missing = "g" + i;
      assertThat(files(reader).lookup("f" + i).size()).isZero();
      assertThat(Files.refusal(() -> files(reader).lookup(missing))).contains(Errno.ENOENT);
    }
    assertThat(queries.size() - before).isEqualTo(5);
  }

  @Test
  void accessTimesCostNoLeaseAndReachTheOtherHolders() {
    List<InodeId> files = filled(50, 10);
    Instant made = home.files().attributes(files.get(49)).atime();
    list(reader);
    list(third);
    List<InodeId> forgotten = new ArrayList<>();
    List<InodeId> changed = new ArrayList<>();
    third
        .files()
        .onForget(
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
    int before = queries.size();
    files.forEach(files(reader)::content);
    cluster.eventually(() -> assertThat(changed).containsAll(files));
    for (InodeId file : files) {
      Instant atime = reader.files().attributes(file).atime();
      assertThat(atime).isAfter(made).isEqualTo(third.files().attributes(file).atime());
    }
    assertThat(forgotten).isEmpty();
    assertThat(queries.size()).isEqualTo(before);
    home.files().setAttributes(files.get(0), Files.mode(0600));
    assertThat(forgotten).as("the lease was still in force").containsExactly(files.get(0));
  }

  @Test
  void aReportIsOneCommitEndsNoOpenAndIsNotCommittedTwice() {
    List<InodeId> files = filled(20, 10);
    reader.metadata().open(files.get(0), false);
    files(home).unlink("f0");
    Instant now = reader.process().timeOfDay().plusSeconds(1);
    List<Read> reads = files.stream().map(file -> new Read(file, now, null)).toList();
    long before = cluster.consensus.log().size();
    reader.metadata().reportReads(reads);
    reader.metadata().reportReads(reads);
    assertThat(cluster.consensus.log().size() - before).isEqualTo(1);
    assertThat(files).allMatch(file -> reader.files().attributes(file).atime().equals(now));
  }

  @Test
  void aReportWithoutALeaseDoesNotUndoAnAccessTimeThatWasSet() {
    InodeId file = filled(1, 10).get(0);
    list(reader);
    try (OpenFile open = reader.files().open(file, 0, Files.CALLER)) {
      open.markRead();
      setAccessTime(home, file, LONG_AGO);
    }
    reader.files().close(); // reports
    assertThat(home.files().attributes(file).atime()).isEqualTo(LONG_AGO);
  }

  @Test
  void aLateReportDoesNotUndoAnAccessTimeThatWasSet() {
    List<InodeId> files = filled(2, 10);
    list(reader);
    files.forEach(files(reader)::content);
    setAccessTime(reader, files.get(0), LONG_AGO);
    setAccessTime(home, files.get(1), LONG_AGO);
    assertThat(files).allMatch(file -> reader.files().attributes(file).atime().equals(LONG_AGO));
    reader.files().close(); // reports
    assertThat(files).allMatch(file -> home.files().attributes(file).atime().equals(LONG_AGO));
  }

  @Test
  void smallFilesComeInBatchesAndEachOnce() {
    List<InodeId> files = filled(120, 40_000);
    list(reader);
    for (int i = 0; i < files.size(); i++) {
      assertThat(files(reader).content(files.get(i))).isEqualTo(text(i, 40_000));
    }
    assertThat(together()).hasSizeLessThanOrEqualTo(11);
    assertThat(together().stream().flatMap(List::stream))
        .containsExactlyInAnyOrderElementsOf(files);
  }

  @Test
  void aFileThatWasFetchedAheadAndThenWrittenIsNotStale() {
    List<InodeId> files = filled(2, 4);
    list(reader);
    files(reader).content(files.get(0));
    assertThat(together()).containsExactly(files);
    try (OpenFile open = files(reader).open(files.get(1), Files.O_RDONLY)) {
      assertThat(files(reader).read(open, 0, 2)).isEqualTo("11");
      overwrite(files.get(1));
      assertThat(files(reader).read(open, 2, 2)).isEqualTo("xt");
    }
  }

  @Test
  void bytesThatAreRecalledOnTheirWayAreNotUsed() {
    List<InodeId> files = filled(2, 4);
    list(reader);
    AtomicBoolean first = new AtomicBoolean(true);
    var _ =
        cluster.network.intercept((call, responder, next) -> {
          if (!call.request().getHome().hasReadFiles() || !first.getAndSet(false)) {
            next.handle(call.request(), responder);
            return;
          }
          next.handle(
              call.request(),
              reply ->
                  home.process()
                      .execute(() -> {
                        files.forEach(this::overwrite);
                        responder.reply(reply);
                      }));
        });
    assertThat(files).allMatch(file -> files(reader).content(file).equals("next"));
  }

  @Test
  void aFileWithoutHolesNeedsNoHomeToSaySo() {
    InodeId file = filled(1, 5000).get(0);
    list(reader);
    List<Network.Call> atHome = cluster.network.record(call -> call.request().hasHome());
    try (OpenFile open = files(reader).open(file, Files.O_RDONLY)) {
      assertThat(open.seek(10, true)).isEqualTo(5000);
      assertThat(open.seek(10, false)).isEqualTo(10);
      assertThat(atHome).isEmpty();
      assertThat(Files.refusal(() -> open.seek(5000, true))).contains(Errno.ENXIO);
    }
  }

  @Test
  void mappedPagesThatCameWithoutTheRegionFollowChanges() {
    InodeId file = filled(1, 4).get(0);
    NodeHost mapper = third;
    list(mapper);
    List<InodeId> dropped = new ArrayList<>();
    mapper
        .files()
        .onForget(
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
    try (OpenFile open = files(mapper).open(file, Files.O_RDONLY);
        TransferBuffer page = mapper.files().newBuffer(4096)) {
      open.readPages(0, 4096, page, (address, count) -> assertThat(count).isEqualTo(4));
      assertThat(together()).hasSize(1);
      overwrite(file);
      cluster.eventually(() -> assertThat(dropped).contains(file));
    }
  }

  private void overwrite(InodeId file) {
    try (OpenFile open = files(home).open(file, Files.O_WRONLY)) {
      files(home).write(open, 0, "next");
    }
  }
}
