package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.simulation.NodeHost;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A lost host keeps only the trees of its own files that it was changing, and loses nothing else.
 */
class ReservedTreesTest extends DelegationScript {
  private final NodeHost lost = add();
  private final NodeHost other = add(ALWAYS_ASKS);
  private final InodeId shared = mkdir(other, InodeId.ROOT, "shared");
  private final InodeId theirs = new Files(other.files()).make(shared, "theirs", "text");
  private final InodeId own;

  ReservedTreesTest() {
    cluster.awaitRenewals();
    own = mkdir(lost, InodeId.ROOT, "own");
    cluster.pass(Duration.ofSeconds(3));
    acquire(lost, shared);
    for (int i = 0; i < 3; i++) {
      lost.metadata().lookup(shared, Name.of("theirs"));
      chmod(lost, theirs, 0644);
    }
    assertThat(holderOf(theirs)).isEqualTo(lost.id());
    awaitIdle(lost);
  }

  private static void chmod(NodeHost node, InodeId file, int mode) {
    var _ =
        node.files().setAttributes(file, new AttributeChange(mode, null, null, null, null, null));
  }

  private int modeOf(InodeId file) {
    return other.metadata().attributes(file).mode() & 07777;
  }

  private void rename(InodeId from, String name, InodeId to, String newName) {
    lost.files().rename(from, Name.of(name), to, Name.of(newName), 0);
  }

  /** After a few changes the journal has a backup. Before, each change waits for its commit. */
  private void beginWork(boolean withBackup) {
    if (withBackup) {
      acquire(lost, shared);
    }
    file(lost, own, "first");
    lost.metadata().sync();
  }

  private void loseAtWork() {
    file(lost, own, "last");
    lost.kill();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void whatOthersStoreIsFreeWithTheLeaseAndHasAllChanges(boolean withBackup) {
    beginWork(withBackup);
    chmod(lost, theirs, 0600);
    rename(shared, "theirs", shared, "renamed");
    loseAtWork();
    long start = cluster.environment().nanos();

    assertThat(names(other, shared)).containsExactly("renamed");

    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofSeconds(13));
    assertThat(modeOf(theirs)).isEqualTo(0600);
    other.metadata().open(theirs, false);
    other.metadata().lock(theirs, new Lock(1, true, true, 0, 9, 1), false, place -> {});
    assertThatThrownBy(() -> names(other, own)).hasMessageContaining("EIO");
    cluster.startAgain(lost);
    assertThat(names(other, own)).containsExactly("first", "last");
    assertThat(names(other, InodeId.ROOT)).containsExactly("shared", "own");
  }

  @Test
  void aTreeAtRestIsFreeAlthoughItsHostWasBusyElsewhere() {
    InodeId earlier = mkdir(lost, InodeId.ROOT, "earlier");
    file(lost, earlier, "file");
    for (int i = 0; i < 8; i++) {
      cluster.pass(Duration.ofMillis(200));
      file(lost, own, "f" + i);
    }
    loseAtWork();

    assertThat(names(other, earlier)).containsExactly("file");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"made by the other", "made for the other", "renamed", "linked", "forwarded"})
  void aTreeStopsWaitingWhenItLeadsToAnotherHostsFile(String how) {
    InodeId middle = mkdir(lost, own, "middle");
    InodeId deep = mkdir(lost, middle, "deep");
    file(other, InodeId.ROOT, "outside");
    beginWork(true);
    switch (how) {
      case "made by the other" -> file(other, deep, "file");
      case "made for the other" -> openFile(lost, deep, "file", other.id());
      case "renamed" -> rename(shared, "theirs", deep, "file");
      case "linked" -> lost.metadata().link(theirs, deep, Name.of("file"));
      default -> rename(InodeId.ROOT, "outside", deep, "file");
    }
    loseAtWork();

    assertThat(names(other, own)).containsExactly("middle", "first", "last");
    assertThat(names(other, middle)).containsExactly("deep");
    assertThat(names(other, deep)).containsExactly("file");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aChangeDuringACutTakesEffectAfterwards(boolean withBackup) {
    beginWork(withBackup);
    Runnable reconnect = cluster.network.isolate(lost.name);
    file(lost, own, "before");
    var create =
        cluster.runInBackground(() -> new Files(lost.files()).make(shared, "mine", "late"));
    cluster.pass(Duration.ofMillis(10));
    var behind = cluster.runInBackground(() -> file(lost, own, "behind"));
    chmod(other, theirs, 0640);
    reconnect.run();

    cluster.join(create);
    cluster.join(behind);

    assertThat(lost.metadata().attributes(theirs).mode() & 0777).isEqualTo(0640);
    InodeId mine = other.metadata().lookup(shared, Name.of("mine")).inode();
    assertThat(new Files(other.files()).content(mine)).isEqualTo("late");
    assertThat(names(other, own)).containsExactly("first", "before", "behind");
    assertThat(names(other, InodeId.ROOT)).containsExactly("shared", "own");
  }

  @Test
  void aHostThatWasCutOffShowsNothingOfWhatWasFreed() {
    beginWork(false);
    Runnable reconnect = cluster.network.isolate(lost.name);
    file(lost, own, "last");
    file(other, shared, "new");

    var listing = cluster.runInBackground(() -> assertThat(names(lost, shared)).contains("new"));
    cluster.pass(Duration.ofSeconds(1));
    reconnect.run();

    cluster.join(listing);
    assertThat(names(other, own)).containsExactly("first", "last");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLinkFailsIfItsFileHasGoneDuringACut(boolean unnamed) {
    InodeId source =
        unnamed
            ? lost.metadata()
                .create(
                    new NewInode(
                            own,
                            null,
                            FileType.FILE,
                            0644,
                            new io.regionfs.base.model.Caller(7, 8, 0))
                        .home(lost.id())
                        .linkable(true)
                        .opened(true))
                .inode()
            : file(lost, shared, "source");
    beginWork(false);
    Runnable reconnect = cluster.network.isolate(lost.name);
    var link =
        cluster.runInBackground(() ->
            assertThatThrownBy(() -> lost.metadata().link(source, own, Name.of("kept")))
                .hasMessageContaining("ENOENT"));
    cluster.pass(Duration.ofMillis(10));
    var behind = cluster.runInBackground(() -> file(lost, own, "behind"));
    cluster.awaitLeaseEnd(lost);
    if (!unnamed) {
      other.metadata().unlink(shared, Name.of("source"));
    }
    reconnect.run();

    cluster.join(link);
    cluster.join(behind);

    assertThat(names(other, own)).containsExactly("first", "behind");
  }

  @Test
  void anotherHostsSymbolicLinkDoesNotWait() {
    InodeId links = mkdir(other, InodeId.ROOT, "links");
    other
        .metadata()
        .create(
            new NewInode(
                    links,
                    Name.of("current"),
                    FileType.SYMLINK,
                    0777,
                    new io.regionfs.base.model.Caller(7, 8, 0))
                .target(ByteString.copyFromUtf8("../shared")));
    cluster.pass(Duration.ofSeconds(3));
    acquire(lost, links);
    lost.kill();

    assertThat(names(other, links)).containsExactly("current");
  }

  @Test
  void aReleasedHostJoinsOnlyAfterItsLastModesAreApplied() {
    InodeId secret = new Files(lost.files()).make(own, "secret", "old");
    lost.files().sync();
    Runnable reconnect = cluster.network.isolate(lost.name);
    chmod(lost, secret, 0600);
    lost.metadata().open(secret, true);
    awaitRelease(own);
    var sent =
        cluster.network.record(call ->
            call.request().getOperation().hasSalvage() || call.request().getMembership().hasJoin());
    reconnect.run();

    cluster.eventually(() -> assertThat(sent).anyMatch(call -> call.request().hasMembership()));

    assertThat(sent.get(0).request().getOperation().getSalvage().getChangesCount()).isOne();
    assertThat(modeOf(secret)).isEqualTo(0600);
  }

  private void awaitRelease(InodeId inode) {
    cluster.allowErrors("directories were released", "The files that these changes made");
    cluster.pass(MetadataOptions.DEFAULT_RELEASE_AFTER);
    cluster.eventually(() -> assertThat(holderOf(inode)).isEqualTo(NodeId.NONE));
  }

  @Test
  void bytesAtAThirdHostDoNotOutliveAModeThatIsLostWithTheBackup() {
    NodeHost backup = add();
    cluster.awaitRenewals();
    beginWork(true);
    chmod(lost, theirs, 0600);
    lost.metadata().open(theirs, true);
    lost.kill();
    backup.kill();

    awaitRelease(theirs);

    assertThat(modeOf(theirs)).isEqualTo(0600);
  }

  @Test
  void bytesThatReturnLateBringTheirModeAndName() {
    Files files = new Files(lost.files());
    InodeId secret = files.make(own, "secret", "old");
    InodeId hidden = files.make(own, "hidden", "old");
    InodeId contested = files.make(own, "contested", "old");
    lost.files().sync();
    Runnable reconnect = cluster.network.isolate(lost.name);
    chmod(lost, secret, 0600);
    chmod(lost, contested, 0666);
    rename(own, "secret", own, "renamed");
    rename(own, "hidden", mkdir(lost, own, "never reported"), "hidden");
    for (InodeId file : new InodeId[] {secret, hidden, contested}) {
      lost.metadata().open(file, true);
      resize(lost, file, 1);
    }
    lost.kill();
    awaitRelease(own);
    other.metadata().link(secret, shared, Name.of("link"));
    other
        .metadata()
        .setAttributes(contested, new AttributeChange(0400, null, null, null, null, null));
    reconnect.run();

    cluster.startAgain(lost);

    assertThat(new Files(other.files()).content(secret)).isEqualTo("o");
    assertThat(modeOf(secret)).isEqualTo(0600);
    assertThat(modeOf(contested)).isEqualTo(0400);
    assertThat(names(other, own)).containsExactly("contested", "renamed");
    Name found = Name.of(names(other, InodeId.ROOT).get(2));
    assertThat(names(other, other.metadata().lookup(InodeId.ROOT, found).inode()))
        .containsExactly(hidden.value() + "-hidden");
  }
}
