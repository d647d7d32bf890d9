package io.regionfs.fs.fuse.races;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.FakeChannel;
import io.regionfs.fs.fuse.LeasedHost;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.TestCaches;
import io.regionfs.fs.fuse.races.RenameRaces.Verdict;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Lookups from outside the node's PID namespace, where all threads have the number 0. */
class RenameRacesTest {
  private static final InodeId ROOT = InodeId.ROOT;

  private final FakeChannel channel = new FakeChannel();
  private final LeasedHost.Shared shared = new LeasedHost.Shared();
  private final FileSystem here = shared.newHost().fileSystem();
  private final FileSystem other = shared.newHost().fileSystem();
  private long now;
  private final KernelCaches caches = TestCaches.of(here, channel, () -> now);
  private final CompletableFuture<Boolean> unlocked = new CompletableFuture<>();
  private final RenameRaces races =
      new RenameRaces(
          here,
          caches,
          new EstaleRetries(here, new RepeatedCalls(thread -> SystemCall.HIDDEN)),
          new KernelDirectories(MountRecords.inMemory(SystemEnvironment.ofProcess()).dentries()));
  private final InodeId task = create("todo");

  RenameRacesTest() {
    caches.begin();
    channel.duringNotice = unlocked::join;
  }

  @AfterEach
  void close() {
    unlocked.complete(true);
    caches.close();
  }

  private InodeId create(String name) {
    return other.makeFile(ROOT, Name.of(name), 0644, new Caller(0, 0, 0)).inode();
  }

  private Verdict lookUp(String text) {
    Name name = Name.of(text);
    var answer =
        new Lookups.Answer(
            new KernelDirectories.Place(ROOT, name),
            caches.mark(ROOT),
            ++now,
            here.lookup(ROOT, name));
    Verdict verdict = races.judge(0, answer, null, false);
    now++;
    return verdict;
  }

  private void loseTheSource() {
    assertThat(lookUp("todo")).isEqualTo(Verdict.AS_FOUND);
    other.rename(ROOT, Name.of("todo"), ROOT, Name.of("mine"), 0);
  }

  @Test
  void theTargetDiffersFromTheSourceWhateverOtherThreadsAskInBetween() {
    create("beside");
    loseTheSource();

    assertThat(lookUp("beside")).isEqualTo(Verdict.AS_FOUND);
    assertThat(lookUp("mine")).isEqualTo(Verdict.SUBSTITUTE);
    assertThat(lookUp("mine")).isEqualTo(Verdict.SUBSTITUTE);
  }

  @Test
  void aLaterHolderOfTheLockShowsThatTheRenameHasEnded() {
    loseTheSource();
    races.onLocked(ROOT);

    assertThat(lookUp("mine")).isEqualTo(Verdict.AS_FOUND);
  }

  @Test
  void aRepeatedOpenGetsTheFileItself() {
    loseTheSource();
    unlocked.complete(true);
    races.beforeReopen(task);

    assertThat(lookUp("mine")).isEqualTo(Verdict.AS_FOUND);
  }

  @Test
  void aHardLinkIsNoLostName() {
    lookUp("todo");
    other.link(task, ROOT, Name.of("link"));

    assertThat(lookUp("link")).isEqualTo(Verdict.AS_FOUND);
  }
}
