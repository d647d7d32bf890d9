package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.testing.Seeds;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Hosts store into the same elements of a file with {@code user.regionfs.word}. */
@SuppressWarnings("NullAway.Init") // set by each test
class WholeWordsTest extends WorstMoments {
  private static final byte[] WORD = "user.regionfs.word".getBytes(StandardCharsets.UTF_8);
  private static final int STRIPE = 64 << 10;

  /** The stores go to so many bytes around the border between two stripes. */
  private static final int RACED_BYTES = 32;

  private static final int RACED_FROM = STRIPE - RACED_BYTES / 2;

  private final List<OpenFile> opens = new ArrayList<>();
  private final List<MappedPages> mappings = new ArrayList<>();
  private List<NodeHost.Node> nodes;
  private InodeId top;
  private InodeId file;

  /** The file has holes, and its second stripe is empty. */
  private void makeFile(String... attributes) {
    nodes = Stream.generate(() -> cluster.add(AMPLE_BYTES, "rw").node()).limit(3).toList();
    cluster.awaitRenewals();
    top = directory(nodes.get(0), attributes);
    file = makeFile(nodes.get(0), top);
    try (OpenFile first = open(nodes.get(0), file)) {
      new Program(nodes.get(0)).write(first, 2 * STRIPE, Long.BYTES, 1, false);
    }
    cluster.pass(Duration.ofSeconds(1));
  }

  private void mapEverywhere() {
    for (NodeHost.Node node : nodes) {
      OpenFile opened = open(node, file);
      opens.add(opened);
      mappings.add(new MappedPages(cluster, node, opened));
    }
  }

  private long read(int host, long offset) {
    return new Program(nodes.get(host)).read(opens.get(host), offset, Long.BYTES)[0];
  }

  private static long element(long word, int offset, int bytes) {
    return (word >>> (Byte.SIZE * (offset % Long.BYTES)))
        & (-1L >>> (Long.SIZE - Byte.SIZE * bytes));
  }

  private static void store(MappedPages mapping, int offset, int bytes, long value) {
    long word = mapping.load(offset & -Long.BYTES);
    long flipped = (element(word, offset, bytes) ^ value) << (Byte.SIZE * (offset % Long.BYTES));
    mapping.store(offset & -Long.BYTES, word ^ flipped);
  }

  @ParameterizedTest
  @CsvSource({
    "2,replicas,1",
    "4,replicas,1",
    "8,replicas,1",
    "2,replicas,2",
    "8,replicas,3",
    "4,stripe,3x64K",
    "8,stripe,2x64K"
  })
  void theFileHasOnlyValuesThatSomebodyStored(int bytes, String attribute, String value) {
    makeFile("word", String.valueOf(bytes), attribute, value);
    mapEverywhere();
    Random random = new Random(Seeds.choose());
    List<Set<Long>> stored =
        Stream.<Set<Long>>generate(() -> new HashSet<>(Set.of(0L))).limit(RACED_BYTES).toList();
    for (int round = 0; round < 100; round++) {
      for (int stores = 0; stores < 8; stores++) {
        MappedPages mapping = mappings.get(random.nextInt(mappings.size()));
        int at = RACED_FROM + random.nextInt(RACED_BYTES / bytes) * bytes;
        long oneByte = random.nextLong(1, 256) << (Byte.SIZE * random.nextInt(bytes));
        long next = element(mapping.load(at & -Long.BYTES), at, bytes) ^ oneByte;
        stored.get(at - RACED_FROM).add(next);
        store(mapping, at, bytes, next);
      }
      cluster.pass(Duration.ofMillis(random.nextInt(60)));
      for (int at = RACED_FROM; at < RACED_FROM + RACED_BYTES; at += bytes) {
        long word = read(random.nextInt(nodes.size()), at & -Long.BYTES);
        assertThat(element(word, at, bytes)).isIn(stored.get(at - RACED_FROM));
      }
    }
    cluster.pass(Duration.ofSeconds(1));
    for (int at = RACED_FROM; at < RACED_FROM + RACED_BYTES; at += Long.BYTES) {
      for (MappedPages mapping : mappings) {
        assertThat(mapping.load(at)).isEqualTo(read(0, at)).isNotZero();
      }
    }
  }

  /** Two hosts change one byte each of the word at an offset. Returns what the file then has. */
  private long race(long offset, long first, long second) {
    assertThat(mappings.get(1).load(offset) | mappings.get(2).load(offset)).isZero();
    mappings.get(1).store(offset, first);
    mappings.get(2).store(offset, second);
    cluster.pass(Duration.ofSeconds(1));
    return read(0, offset);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 4})
  void neighboursBothSurvive(int bytes) {
    makeFile("word", String.valueOf(bytes));
    mapEverywhere();
    long neighbour = 1L << (Byte.SIZE * bytes);
    assertThat(race(0, 1, neighbour)).isEqualTo(1 | neighbour);
  }

  @Test
  void mappingsFollowAChangeOfTheAttribute() {
    makeFile();
    mapEverywhere();
    assertThat(race(0, 0x01, 0x0100)).isEqualTo(0x0101);

    Programs.setAttribute(nodes.get(0), file, "word", "8");
    cluster.pass(Duration.ofMillis(1500));
    for (long offset = 8; offset < 40; offset += 8) {
      assertThat(race(offset, 0x01, 0x0100)).isIn(0x01L, 0x0100L);
    }

    nodes.get(1).files().removeXattr(file, WORD);
    cluster.pass(Duration.ofMillis(1500));
    assertThat(race(40, 0x01, 0x0100)).isEqualTo(0x0101);
  }

  @Test
  void wordsTravelByCallsAlsoToABackup() {
    makeFile("word", "8", "replicas", "2");
    mapEverywhere();
    var stores = cluster.network.record(call -> call.request().getHome().hasStore());
    var reads = cluster.network.record(call -> call.request().getHome().hasReadWords());
    mappings.get(1).store(0, 1);
    cluster.pass(Duration.ofSeconds(1));
    assertThat(reads).isNotEmpty();
    assertThat(stores)
        .hasSize(2)
        .allMatch(call -> call.request().getHome().getStore().getWholeWords());
  }

  @Test
  void whatIsMadeInADirectoryInheritsIt() {
    makeFile("word", "4\n");
    var files = nodes.get(1).files();
    InodeId below = files.makeDirectory(top, Name.of("below"), 0777, Program.CALLER).inode();
    for (InodeId made : List.of(top, file, below, makeFile(nodes.get(1), below))) {
      assertThat(nodes.get(2).files().xattr(made, WORD)).containsExactly('4');
      assertThat(nodes.get(2).files().xattrNames(made)).isEmpty();
    }
  }

  @Test
  void otherValuesAreRefused() {
    makeFile();
    for (String wrong : List.of("", "0", "1", "3", "16", "44", "-4", "four")) {
      assertThatThrownBy(() -> Programs.setAttribute(nodes.get(0), file, "word", wrong))
          .isInstanceOfSatisfying(
              FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINVAL));
    }
  }
}
