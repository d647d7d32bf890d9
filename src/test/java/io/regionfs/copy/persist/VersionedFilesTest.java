package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Versions, homes and copiers. The test sets the attributes that a mount would answer. */
class VersionedFilesTest extends PersistFixture {
  private static final int SHARD = 1 << 20;
  private static final String AFTER_SNAPSHOT = "before create plans.*";

  private void set(String name, String attribute, String value) throws IOException {
    Files.setAttribute(tree.resolve(name), "user:regionfs." + attribute, value.getBytes(UTF_8));
  }

  private void writeOn(String host, String name, int size) throws IOException {
    write(name, size);
    set(name, "version", TargetKeys.random());
    set(name, "home", host);
  }

  private long descriptorsOf(String prefix) throws IOException {
    String wanted = tree.toRealPath() + "/" + prefix;
    try (Stream<Path> all = Files.list(Path.of("/proc/self/fd"))) {
      return all.filter(descriptor -> pathOf(descriptor).startsWith(wanted)).count();
    }
  }

  private static String pathOf(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (IOException e) {
      return ""; // closed meanwhile
    }
  }

  @Test
  void aKnownVersionIsNotRead() throws IOException {
    writeOn("a", "shard", LARGE);
    persist();
    Map<String, Long> stored = contents(tree);
    FileTime time = Files.getLastModifiedTime(tree.resolve("shard"));
    write("shard", LARGE);
    Files.setLastModifiedTime(tree.resolve("shard"), time);
    write("log", 5);
    persist();
    assertThat(contents(load())).containsAllEntriesOf(stored);
    set("shard", "version", "next");
    persist();
    assertRestorable();
  }

  @Test
  void aFileThatGetsAnotherVersionWhileItIsSentIsSentAgain() throws IOException {
    writeOn("a", "shard", LARGE);
    persistWith("within write.*", any -> writeOn("a", "shard", 2 * LARGE));
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void aRemovedFileGivesWayWhenItsHostIsFull() throws IOException {
    set("", "hosts", "here 1000 a");
    writeOn("a", "step-1", LARGE);
    persistWith(
        AFTER_SNAPSHOT,
        stalled -> {
          assertThat(descriptorsOf("step-1")).isOne();
          writeOn("a", "step-2", LARGE);
          Files.delete(tree.resolve("step-1"));
          Polling.await("the memory is free", () -> descriptorsOf("step-1") == 0);
        });
    assertRestorable();
  }

  /** Persists a shard of each of two hosts. Returns the files that this host has sent. */
  private List<String> persistBeside(PersistTarget ofCopier) throws Exception {
    set("", "hosts", "here 999999999 a\nthere 999999999 b");
    writeOn("a", "shard-a", SHARD);
    writeOn("b", "shard-b", SHARD);
    List<String> own = new ArrayList<>();
    PersistTarget watched =
        new SteppedTarget(
            target,
            moment -> {
              if (moment.startsWith("after write")) {
                own.add(moment.replaceFirst(".*/", ""));
              }
            });
    try (Copier copier = new Copier(tree, ofCopier, "b")) {
      copier.poll();
      FutureTask<Persister.Outcome> pass =
          new FutureTask<>(() -> persist(tree, watched, keeping(1)));
      DaemonThreads.start(pass, "pass");
      Polling.await(
          "the pass has ended",
          () -> {
            copier.poll();
            return pass.isDone();
          });
      assertThat(pass.get().manifest().directory()).isPresent();
    }
    assertThat(sent.bytes()).isEqualTo(2 * SHARD);
    Copier.removeMailbox(tree, target);
    assertRestorable();
    assertNoGarbage();
    return own;
  }

  @Test
  void aCopierSendsTheFilesOfItsHost() throws Exception {
    assertThat(persistBeside(target)).containsExactly("shard-a");
    assertThat(sent.warnings()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"before write.*", "within write.*", "after write.*"})
  void theResultIsTheSameIfItFails(String moment) throws Exception {
    PersistTarget failing =
        SteppedTarget.once(
            target,
            moment,
            any -> {
              throw new IOException("no keys");
            });
    assertThat(persistBeside(failing)).containsExactly("shard-a", "shard-b");
    assertThat(sent.warnings()).singleElement().asString().contains("no keys");
  }

  /**
   * The pass fails on a full target and is pruned while its copier still works.
   *
   * @param arrival the moment of the pruning at which the copier's file arrives
   */
  @ParameterizedTest
  @ValueSource(strings = {"before delete plans.*", "before abort"})
  void aLateFileOfACopierDoesNotStayInAFullTarget(String arrival) throws Exception {
    set("", "hosts", "here 999999999 a\nthere 999999999 b");
    writeOn("a", "shard-a", SHARD);
    writeOn("b", "shard-b", SHARD);
    AtomicBoolean hasBegun = new AtomicBoolean();
    AtomicBoolean mayArrive = new AtomicBoolean();
    PersistTarget ofCopier =
        new SteppedTarget(
            target,
            moment -> {
              if (moment.startsWith("before create")) {
                throw new IOException("No space left on device");
              } else if (moment.startsWith("before write")) {
                hasBegun.set(true);
                Polling.await("the pass is being pruned", mayArrive::get);
              }
            });
    try (Copier copier = new Copier(tree, ofCopier, "b")) {
      copier.poll();
      Mailbox box = Mailbox.find(tree, target).orElseThrow();
      PersistTarget full =
          SteppedTarget.once(
              target,
              "before write.*",
              any -> {
                Polling.await("the copier has begun", hasBegun::get);
                throw new IOException("No space left on device");
              });
      PersistTarget pruned =
          SteppedTarget.once(
              full,
              arrival,
              any -> {
                mayArrive.set(true);
                Polling.await(
                    "the copier has answered",
                    () -> box.names().stream().anyMatch(name -> name.endsWith(Mailbox.ANSWER)));
              });
      FutureTask<Persister.Outcome> pass =
          new FutureTask<>(() -> persist(tree, pruned, keeping(1)));
      DaemonThreads.start(pass, "pass");
      Polling.await(
          "the copier has begun",
          () -> {
            copier.poll();
            return hasBegun.get();
          });
      assertThatThrownBy(pass::get).hasMessageContaining("No space left");
    }
    assertThat(target.list(TargetKeys.FILES)).isEmpty();
  }

  @Test
  void aDeadCopierGetsNoOrderAndLeavesNothing() throws IOException {
    set("", "hosts", "here 999999999 a\nthere 999999999 b");
    writeOn("b", "shard", SHARD);
    Mailbox box = Mailbox.make(tree, target);
    assertThat(box.claim(Mailbox.presenceOf("b"))).isTrue();
    box.put(Mailbox.word("b") + ".1" + Mailbox.BEAT, new Mailbox.Beat(1, 1));
    persistWith(AFTER_SNAPSHOT, any -> assertThat(box.path()).doesNotExist());
    assertThat(sent.warnings()).singleElement().asString().contains("file=b,", "does not answer");
    assertRestorable();
  }

  @Test
  void hostsAreMatchedInTheOrderOfTheirNumbers() {
    List<MountAttributes.Host> present =
        Stream.of("gpu10", "gpu9").map(name -> new MountAttributes.Host(name, 0, false)).toList();
    assertThat(HostOrder.successors(List.of("a", "b", "c"), present))
        .isEqualTo(Map.of("a", "gpu9", "b", "gpu10", "c", "gpu9"));
  }
}
