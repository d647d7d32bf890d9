package io.regionfs.daemon.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.proto.FileType;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class UnreadableFilesTest {
  private static final long WELL = 1;
  private static final long EMPTIED = 2;
  private static final long DOWN = 3;

  private final List<String> found = new ArrayList<>();
  private final UnreadableFiles files =
      new UnreadableFiles(
          UnreadableFilesTest::missing,
          one ->
              found.add(
                  (one.file().path()
                          + (one.whole() ? ": whole, " : ": ")
                          + one.health()
                          + " "
                          + one.host())
                      .strip()));
  private long inode;

  private static FileMessages.Missing missing(FileMessages.FindMissing asked) {
    return new FileMessages.Missing(
        asked.home() == EMPTIED ? asked.inodes() : List.of(), asked.home() == DOWN ? "c" : null);
  }

  private void file(String path, long size, boolean unsettled, long home, Long... copies) {
    int type = FileType.FILE_TYPE_FILE_VALUE;
    files.consider(
        new TreeWalk.Found(
            path,
            new FileMessages.Entry(
                0,
                path,
                ++inode,
                type,
                0,
                home,
                size,
                0,
                1,
                copies.length + 1,
                List.of(),
                List.of(copies),
                unsettled,
                List.of(),
                List.of())));
  }

  /** A file with several parts. Each is given as its primary and its backups. */
  private void parts(String path, List<List<Long>> parts, Integer... empty) {
    List<Long> primaries = parts.stream().map(part -> part.get(0)).toList();
    List<Long> backups = parts.stream().flatMap(part -> part.stream().skip(1)).toList();
    int type = FileType.FILE_TYPE_FILE_VALUE;
    files.consider(
        new TreeWalk.Found(
            path,
            new FileMessages.Entry(
                0,
                path,
                ++inode,
                type,
                0,
                primaries.get(0),
                1,
                0,
                1,
                parts.get(0).size(),
                primaries,
                backups,
                false,
                backups.isEmpty() ? List.of() : parts,
                List.of(empty))));
  }

  @Test
  void aPartWithoutBytesLosesNoFile() {
    parts("small", List.of(List.of(WELL), List.of(EMPTIED)), 1);
    parts("waits", List.of(List.of(WELL), List.of(DOWN)), 1);
    parts("comes back", List.of(List.of(WELL), List.of(DOWN), List.of(EMPTIED)), 2);
    files.finish();
    assertThat(found)
        .containsExactly("small: whole, LOST", "waits: whole, AWAY c", "comes back: AWAY c");
  }

  @Test
  void aFileIsAsHurtAsItsWorstPart() {
    long other = 4;
    parts("lost stripe", List.of(List.of(WELL), List.of(DOWN), List.of(EMPTIED)));
    parts("stripe is away", List.of(List.of(WELL), List.of(DOWN)));
    parts("each has a copy", List.of(List.of(DOWN, WELL), List.of(EMPTIED, other)));
    parts("copies of another part", List.of(List.of(WELL, other), List.of(EMPTIED, DOWN)));
    files.finish();
    assertThat(found)
        .containsExactly(
            "lost stripe: LOST", "stripe is away: AWAY c", "copies of another part: AWAY c");
  }

  @Test
  void aFileWithACopyThatCanBeReadIsNotListed() {
    file("well", 1, false, WELL, DOWN);
    file("lost", 1, false, EMPTIED);
    file("away", 1, false, DOWN);
    file("copy of lost", 1, false, EMPTIED, WELL);
    file("copy of away", 1, false, DOWN, WELL);
    file("copy is away", 1, false, EMPTIED, DOWN);
    files.finish();
    assertThat(found).containsExactly("lost: LOST", "away: AWAY c", "copy is away: AWAY c");
  }

  @Test
  void anEmptyFileOfAHostThatIsAwayIsWholeButCannotGrow() {
    file("empty", 0, false, DOWN);
    files.finish();
    assertThat(found).containsExactly("empty: whole, AWAY c");
  }

  @Test
  void aFileThatWasOpenForWritingIsListedWhateverItsSize() {
    file("empty", 0, false, EMPTIED);
    file("being written", 0, true, EMPTIED);
    files.finish();
    assertThat(found).containsExactly("being written: LOST");
  }
}
