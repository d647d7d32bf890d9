package io.regionfs.simulation;

import static io.regionfs.simulation.MappedPages.PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.KeptPages;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * After a lock or a refresh, a mapping equals an array that got the same changes. It has fetched
 * only the pages that were changed, and has compared no others while the home's log was complete.
 */
@SuppressWarnings("NullAway.Init") // set by each test
class PageUpdateModelTest extends WorstMoments {
  private static final int PAGES = 96;
  private static final int WORDS = PAGE / Long.BYTES;

  private final long[] model = new long[PAGES * WORDS];
  private final BitSet changed = new BitSet();
  private NodeHost home;
  private NodeHost writer;
  private NodeHost mapper;
  private InodeId file;
  private OpenFile mapped;
  private MappedPages mapping;
  private List<Network.Call> digests;
  private long lastValue;

  /** Without a poller, only locks and refreshes find changes. */
  private void start(String attribute, String value, String coherence, int flags) {
    home = cluster.add(AMPLE_BYTES, "rw");
    var _ = cluster.add(AMPLE_BYTES, "rw");
    cluster.awaitRenewals();
    file = makeFile(home.node(), directory(home.node(), attribute, value));
    try (OpenFile first = open(home.node(), file)) {
      for (int page = 0; page < PAGES; page += 8) {
        new Program(home.node()).write(first, (long) page * PAGE, 8 * PAGE, 0, false);
      }
    }
    cluster.pass(Duration.ofMillis(500));
    writer = cluster.add(AMPLE_BYTES, "rw");
    mapper = cluster.add(AMPLE_BYTES, "coherent=" + coherence);
    cluster.awaitRenewals();
    mapped = mapper.files().open(file, flags, Program.CALLER);
    mapping = new MappedPages(cluster, mapper.node(), mapped);
    digests = cluster.network.record(call -> call.request().getHome().hasDigests());
    scan();
  }

  private void settle() {
    cluster.pass(Duration.ofMillis(500));
    mapper.files().refresh(file);
    scan();
    forgetCosts();
  }

  private void forgetCosts() {
    mapping.faults = 0;
    digests.clear();
    changed.clear();
  }

  private void scan() {
    for (int word = 0; word < model.length; word += WORDS / 4) {
      assertThat(mapping.load((long) word * Long.BYTES)).as("word %d", word).isEqualTo(model[word]);
    }
  }

  private int comparedPages() {
    return digests.stream()
        .filter(call -> call.from().equals(mapper.name))
        .map(call -> call.request().getHome().getDigests().getPages().toByteArray())
        .mapToInt(bits -> BitSet.valueOf(bits).cardinality())
        .sum();
  }

  private void expect(int word, int words, long value) {
    Arrays.fill(model, word, word + words, value);
    changed.set(word / WORDS, (word + words - 1) / WORDS + 1);
  }

  private void write(Program program, OpenFile through, int word, int words) {
    program.write(through, (long) word * Long.BYTES, words * Long.BYTES, ++lastValue, false);
    expect(word, words, lastValue);
  }

  private void lockAndUnlock() {
    for (LockRequest.Kind kind : List.of(LockRequest.Kind.SHARED, LockRequest.Kind.UNLOCK)) {
      mapped.lock(new LockRequest(1, false, kind, 0, 7, 42), true);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "replicas,1,open,0",
    "replicas,1,none,2",
    "replicas,2,open,2",
    "replicas,2,none,0",
    "stripe,2x64K,open,2",
    "stripe,2x64K,none,0"
  })
  void anUpdateCostsWhatHasChangedWhoeverWrote(
      String attribute, String value, String coherence, int flags) {
    Random random = new Random(Seeds.choose());
    start(attribute, value, coherence, flags);
    List<Program> programs = List.of(new Program(home.node()), new Program(writer.node()));
    List<OpenFile> files = programs.stream().map(one -> open(one.node, file)).toList();
    MappedPages others = new MappedPages(cluster, writer.node(), files.get(1));
    settle();

    int rounds = Rounds.of(60, 1000);
    for (int round = 0; round < rounds; round++) {
      // A hole revokes keys. The connections that use them end, as after a writer's death.
      boolean holes = round >= rounds / 2;
      // In bursts, as only the first write of a millisecond sets the times.
      int who = random.nextInt(programs.size());
      for (int step = random.nextInt(8); step > 0; step--) {
        int word = random.nextInt(4 * (PAGES - 3)) * (WORDS / 4);
        switch (random.nextInt(holes ? 0 : 1, 8)) {
          case 0 -> {
            files.get(who).allocate(FallocateMode.PUNCH_HOLE, (long) word * Long.BYTES, PAGE);
            expect(word, WORDS, 0);
          }
          case 1 -> {
            writer.files().refresh(file);
            others.store((long) word * Long.BYTES, ++lastValue);
            assertThat(others.tryWriteBack(file)).isTrue();
            expect(word, 1, lastValue);
          }
          case 2 -> write(programs.get(who), files.get(who), word, 2 * WORDS);
          default -> write(programs.get(who), files.get(who), word, 1);
        }
      }
      if (coherence.equals("open") && random.nextBoolean()) {
        lockAndUnlock();
      } else {
        mapper.files().refresh(file);
      }
      scan();
      // A poll also drops the page that is being read.
      boolean polls = coherence.equals("open");
      assertThat(mapping.faults).isLessThanOrEqualTo(changed.cardinality() + (polls ? 1 : 0));
      if (!polls && !holes) {
        assertThat(comparedPages()).isLessThanOrEqualTo(changed.cardinality());
      }
      BitSet droppedBehindTheScan = mapping.absentOf(PAGES);
      assertThat(droppedBehindTheScan.stream()).allMatch(page -> polls && changed.get(page));
      forgetCosts();
      changed.or(droppedBehindTheScan); // the next round fetches them
    }
  }

  @Test
  void aWriterAsksForItsCardsOnceAndOnlyIfAHostFollows() {
    start("replicas", "1", "none", Program.O_RDONLY);
    Program program = new Program(writer.node());
    OpenFile far = open(writer.node(), file);
    List<Network.Call> asked = cluster.network.record(call -> call.request().getHome().hasCards());
    write(program, far, 0, 1);
    assertThat(asked).isEmpty();
    settle();

    for (int page = 1; page <= 3; page++) {
      write(program, far, page * WORDS, 1);
    }
    mapper.files().refresh(file);

    scan();
    assertThat(asked).hasSize(1);
    assertThat(comparedPages()).isEqualTo(3);
  }

  /** A mark that overtook its data would be taken and cleared, and the old pages would stay. */
  @Test
  void anUpdateAmidAWriteOfACardMissesNothing() {
    cluster.useCards();
    start("replicas", "1", "none", Program.O_RDONLY);
    Program program = new Program(writer.node());
    OpenFile far = open(writer.node(), file);
    write(program, far, 0, 8 * WORDS);
    settle();
    cluster.network.nanosPerByte = 1000;

    for (int round = 0; round < 20; round++) {
      var writing = cluster.runInBackground(() -> write(program, far, 0, 8 * WORDS));
      while (!writing.isDone()) {
        mapper.files().refresh(file);
        cluster.pass(Duration.ofMillis(1));
      }
      cluster.join(writing);
      mapper.files().refresh(file);
      scan();
    }
  }

  @Test
  void aWriteWhoseHostDiesBeforeItIsLoggedIsFound() {
    start("replicas", "1", "none", Program.O_RDONLY);
    Program program = new Program(writer.node());
    OpenFile far = open(writer.node(), file);
    write(program, far, 0, 1);
    settle();

    var _ = cluster.network.drop(call -> call.request().getHome().hasCards());
    var neverReturns = cluster.runInBackground(() -> program.write(far, PAGE, PAGE, 7, false));
    cluster.pass(Duration.ofMillis(100));
    assertThat(neverReturns).isNotDone();
    writer.kill();
    cluster.awaitLeaseEnd(writer);
    expect(WORDS, WORDS, 7);
    mapper.files().refresh(file);

    scan();
    assertThat(mapping.faults).isEqualTo(1);
  }

  @Test
  void aFileThatWasCutAndHasGrownAgainShowsZeros() {
    start("replicas", "1", "none", Program.O_RDONLY);
    Program program = new Program(home.node());
    OpenFile near = open(home.node(), file);
    write(program, near, (PAGES - 2) * WORDS, WORDS);
    settle();

    truncate(home.node(), file, (PAGES - 3L) * PAGE);
    truncate(home.node(), file, (long) PAGES * PAGE);
    expect((PAGES - 2) * WORDS, WORDS, 0);
    mapper.files().refresh(file);

    scan();
    assertThat(mapping.faults).isEqualTo(1);
  }

  @Test
  void aComparisonAmidAnOpenToStoreLeavesNoPageWithoutATwin() {
    start("replicas", "1", "none", Program.O_RDONLY);
    OpenFile storing = open(mapper.node(), file);
    mapping.use(storing);
    KeptPages kept = mapper.files().keptPages();
    assertThat(kept.tryUpdate(file)).isTrue(); // the first compares all
    assertThat(kept.tryUpdateToStore(file, kept.cached(file))).isTrue();
    scan();

    write(new Program(home.node()), open(home.node(), file), 0, 1);
    mapping.store((long) WORDS / 4 * Long.BYTES, -1);
    expect(WORDS / 4, 1, -1);
    mapper.files().refresh(file);

    scan();
  }

  @Test
  void pagesGetTwinsFromTheKernelWhenTheFileIsOpenedToStore() {
    start("replicas", "1", "none", Program.O_RDONLY);
    Program program = new Program(home.node());
    OpenFile near = open(home.node(), file);
    settle();
    KeptPages kept = mapper.files().keptPages();
    ExtentSet cached = kept.cached(file);
    mapping.dropPages(file, 5L * PAGE, PAGE); // as if reclaimed
    write(program, near, 0, 1);

    OpenFile storing = open(mapper.node(), file);
    assertThat(kept.tryUpdateToStore(file, cached)).isTrue();
    mapping.use(storing);
    scan();
    assertThat(mapping.faults).isEqualTo(2);

    int shared = 9 * WORDS;
    write(program, near, shared, 1);
    mapping.store((shared + WORDS / 4L) * Long.BYTES, -1);
    expect(shared + WORDS / 4, 1, -1);
    mapper.files().refresh(file);
    scan();

    mapping.use(mapped);
    storing.close();
    forgetCosts();
    assertThat(kept.cached(file).bytes()).as("digests").isEqualTo((long) PAGES * PAGE);
  }
}
