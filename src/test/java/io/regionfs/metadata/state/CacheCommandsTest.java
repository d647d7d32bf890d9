package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.QuotaCheck;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheList;
import io.regionfs.proto.CacheOptions;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.FileType;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CacheCommandsTest {
  private static final CacheRecord RECORD = CacheRecord.newBuilder().setOrigin("/nfs").build();

  private final Tree tree = new Tree();
  private final long top = inode(tree.directory(ROOT, "cache"));

  private Reply change(ChangeCache.Builder change) {
    return tree.run(Operation.newBuilder().setChangeCache(change.setDirectory(top)));
  }

  private Reply begin() {
    return change(ChangeCache.newBuilder().setBegin(true).setRecord(RECORD));
  }

  private Reply put(String name, long replaces) {
    CacheEntry.Builder file =
        CacheEntry.newBuilder()
            .setName(Tree.bytes(name))
            .setReplaces(replaces)
            .setType(FileType.FILE_TYPE_FILE)
            .setMode(06755)
            .setSize(1 << 30);
    return change(ChangeCache.newBuilder().addEntries(file));
  }

  private io.regionfs.proto.Attributes find(Namespace names, String name) {
    LookupQuery.Builder lookup = LookupQuery.newBuilder().setParent(top).setName(Tree.bytes(name));
    return names.query(Query.newBuilder().setLookup(lookup).build()).getAttributes();
  }

  private Reply join(String name, boolean knowsCaches) {
    AddNode.Builder node =
        AddNode.newBuilder()
            .setName(name)
            .setKey(name.hashCode())
            .setRpcAddress("127.0.0.1:1")
            .setDataAddress("127.0.0.1:2")
            .setKnowsCaches(knowsCaches);
    return tree.run(Operation.newBuilder().setAddNode(node));
  }

  @Test
  void noCacheExistsBesideAnOldHost() {
    int old = join("old", false).getJoined().getNode();
    assertThat(begin().getDetail()).contains("host old");

    tree.run(Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(old)));
    assertThat(begin().getErrno()).isZero();
    assertThat(errno(join("old", false))).isEqualTo(Errno.EOPNOTSUPP);
    assertThat(join("old", true).getErrno()).isZero();
  }

  private Reply makeWritable() {
    return change(ChangeCache.newBuilder().setOptions(CacheOptions.newBuilder().setWritable(true)));
  }

  @Test
  void noCacheHasOptionsBesideAHostThatWouldIgnoreThem() {
    int old = join("old", true).getJoined().getNode();
    begin();
    assertThat(makeWritable().getDetail()).contains("host old", "upgrade");
    assertThat(errno(tree.directory(top, "new"))).isEqualTo(Errno.EROFS);

    tree.run(Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(old)));
    assertThat(makeWritable().getErrno()).isZero();
    assertThat(errno(join("old", true))).isEqualTo(Errno.EOPNOTSUPP);
  }

  @Test
  void aLateImportChangesNeitherOptionsNorWhatAProgramHasMade() {
    begin();
    makeWritable();
    change(ChangeCache.newBuilder().setRecord(RECORD.toBuilder().setFiles(1)));
    long made = inode(tree.directory(top, "a"));

    assertThat(put("a", 0).getPage().getEntriesList()).isEmpty();
    put("a", made);

    assertThat(find(tree.namespace, "a").getInode()).isEqualTo(made);
  }

  /** At the origin it was modified at second 10, and changed at second 20. */
  private void putDated(String name, FileType type, long identity, long replaces) {
    putDated(name, type, identity, replaces, Instant.ofEpochSecond(10), 20);
  }

  private void putDated(
      String name,
      FileType type,
      long identity,
      long replaces,
      Instant modified,
      long changedSecond) {
    CacheEntry.Builder entry =
        CacheEntry.newBuilder()
            .setName(Tree.bytes(name))
            .setType(type)
            .setMode(0755)
            .setIdentity(identity)
            .setReplaces(replaces)
            .setMtime(ProtoConversions.time(modified))
            .setCtime(ProtoConversions.time(Instant.ofEpochSecond(changedSecond)));
    change(ChangeCache.newBuilder().addEntries(entry));
  }

  private Instant shownCtime(String name) {
    return ProtoConversions.attributes(find(tree.namespace, name)).shownCtime();
  }

  @Test
  void rewrittenFilesAndThoseFromTheFutureKeepTheOriginsOrder() {
    tree.revision = CommandRevision.LATEST;
    tree.later(Duration.ofMinutes(1));
    begin();
    Instant future = Instant.ofEpochSecond(0, tree.now()).plus(Duration.ofDays(1));
    putDated("file", FileType.FILE_TYPE_FILE, 1, 0);
    putDated("object", FileType.FILE_TYPE_FILE, 0, 0);
    putDated("early", FileType.FILE_TYPE_DIRECTORY, 0, 0, future, 20);
    for (String name : List.of("file", "object")) {
      long inode = find(tree.namespace, name).getInode();
      putDated(
          name,
          FileType.FILE_TYPE_FILE,
          name.equals("file") ? 1 : 0,
          inode,
          Instant.ofEpochSecond(25),
          30);
    }

    assertThat(Stream.of("file", "object", "early").map(this::shownCtime))
        .extracting(Instant::getEpochSecond)
        .containsExactly(30L, 25L, 20L);
  }

  @Test
  void changeTimesAreThoseOfTheOriginUntilSomethingChangesInTheCache() {
    tree.revision = CommandRevision.LATEST;
    tree.later(Duration.ofMinutes(1));
    begin();
    makeWritable();
    putDated("file", FileType.FILE_TYPE_FILE, 1, 0);
    putDated("object", FileType.FILE_TYPE_FILE, 0, 0);
    putDated("filled", FileType.FILE_TYPE_DIRECTORY, 0, 0);
    putDated("closed", FileType.FILE_TYPE_DIRECTORY, 0, 0);
    assertThat(Stream.of("file", "object", "filled", "closed").map(this::shownCtime))
        .extracting(Instant::getEpochSecond)
        .containsExactly(20L, 10L, 20L, 20L);
    Instant imported = Instant.ofEpochSecond(0, tree.now());
    tree.later(Duration.ofMinutes(1));

    putDated("file", FileType.FILE_TYPE_FILE, 2, find(tree.namespace, "file").getInode());
    tree.file(find(tree.namespace, "filled").getInode(), "new");
    long closed = find(tree.namespace, "closed").getInode();
    tree.set(SetAttributes.newBuilder().setInode(closed).setMode(0700));

    assertThat(Stream.of("file", "filled", "closed").map(this::shownCtime))
        .allMatch(imported::isBefore);
  }

  @Test
  void aSnapshotKeepsWhichNamesAreNew() throws Exception {
    begin();
    makeWritable();
    put("old", 0);
    CacheEntry.Builder directory =
        CacheEntry.newBuilder().setType(FileType.FILE_TYPE_DIRECTORY).setMode(0755);
    for (String name : List.of("used", "unused")) {
      change(ChangeCache.newBuilder().addEntries(directory.setName(Tree.bytes(name))));
    }
    long used = find(tree.namespace, "used").getInode();
    tree.file(used, "deep");
    tree.file(top, "new");

    for (Namespace names : List.of(tree.namespace, restored())) {
      assertThat(newNames(names, top)).containsExactly("used", "new");
      assertThat(newNames(names, used)).containsExactly("deep");
    }
  }

  @Test
  void aRemovedNameStaysHiddenFromALateImportAndInASnapshot() throws Exception {
    tree.revision = CommandRevision.CHANGES_CACHES;
    begin();
    makeWritable();
    CacheEntry.Builder directory =
        CacheEntry.newBuilder().setType(FileType.FILE_TYPE_DIRECTORY).setMode(0755);
    change(ChangeCache.newBuilder().addEntries(directory.setName(Tree.bytes("d"))));
    tree.set(SetAttributes.newBuilder().setInode(find(tree.namespace, "d").getInode()).setMode(0));
    List<ByteString> names = IntStream.range(0, 1500).mapToObj(i -> Tree.bytes("f" + i)).toList();
    for (ByteString name : names) {
      put(name.toStringUtf8(), 0);
      assertThat(tree.unlink(top, name.toStringUtf8()).getErrno()).isZero();
    }

    put("f0", 0);

    assertThat(errno(tree.lookup(top, "f0"))).isEqualTo(Errno.ENOENT);
    Namespace restored = restored();
    assertThat(restored.inodes().hiddenNames().of(top)).isEqualTo(names);
    assertThat(newNames(restored, top)).containsExactly("d");
  }

  @Test
  void theCommandsOfOlderLogsChangeNothingOfTheOrigin() {
    tree.revision = CommandRevision.VERSIONS_DATA;
    begin();
    makeWritable();
    put("a", 0);
    tree.file(top, "new");

    assertThat(
            List.of(
                tree.unlink(top, "a"),
                tree.rename(top, "new", top, "a"),
                tree.rename(top, "a", top, "b"),
                tree.link(find(tree.namespace, "new").getInode(), top, "a"),
                tree.set(SetAttributes.newBuilder().setInode(top).setMode(0700))))
        .extracting(Tree::errno)
        .containsOnly(Errno.EROFS);
  }

  private Namespace restored() throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (SnapshotWriter run =
        new SnapshotWriter(new ReentrantReadWriteLock(), tree.namespace, 100)) {
      run.writeTo(out);
    }
    return SnapshotReader.read(new ByteArrayInputStream(out.toByteArray()));
  }

  private static List<String> newNames(Namespace names, long directory) {
    ListQuery.Builder list =
        ListQuery.newBuilder().setDirectory(directory).setMaxBytes(4096).setOnlyNew(true);
    return names.query(Query.newBuilder().setList(list).build()).getPage().getEntriesList().stream()
        .map(entry -> entry.getName().toStringUtf8())
        .toList();
  }

  @Test
  void aDirectoryWithFilesBecomesNoCache() {
    tree.file(top, "mine");
    assertThat(errno(begin())).isEqualTo(Errno.ENOTEMPTY);
    assertThat(errno(put("a", 0))).isEqualTo(Errno.ENODATA);
  }

  @Test
  void aLateImportUndoesNothing() {
    begin();
    put("a", 0);
    long first = find(tree.namespace, "a").getInode();
    put("a", first);
    long second = find(tree.namespace, "a").getInode();
    put("a", first);
    assertThat(find(tree.namespace, "a").getInode()).isEqualTo(second).isNotEqualTo(first);

    change(ChangeCache.newBuilder().setRecord(RECORD.toBuilder().setRemoving(true)));
    assertThat(errno(put("b", 0))).isEqualTo(Errno.EBUSY);
  }

  @Test
  void quotasCountNamesButNoBytes() {
    tree.quota(top, 1);
    tree.bytesQuota(top, 4096);
    begin();
    assertThat(put("a", 0).getErrno()).isZero();
    assertThat(put("a", find(tree.namespace, "a").getInode()).getErrno()).isZero();
    assertThat(errno(put("b", 0))).isEqualTo(Errno.EDQUOT);
    assertThat(
            QuotaCheck.run(tree.namespace.inodes(), false).getQuotasChecked().getDifferencesList())
        .isEmpty();
  }

  @Test
  void aSnapshotKeepsACacheThatWasRenamed() throws Exception {
    begin();
    put("a", 0);
    tree.rename(ROOT, "cache", ROOT, "data");
    Namespace restored = restored();

    assertThat(restored.fingerprint()).isEqualTo(tree.namespace.fingerprint());
    CacheList caches = restored.query(Query.newBuilder().setCachesAfter(0).build()).getCaches();
    assertThat(caches.getCaches(0).getPath().toStringUtf8()).isEqualTo("/data");
    assertThat(find(restored, "a").getSealed()).isTrue();
    assertThat(find(restored, "a").getMode()).isEqualTo(0555);
  }
}
