package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * One story for each rule. Its words are NAME for a large file, NAME. for a small one, NAME+ for
 * one that stays open, NAME< for one that is shorter than before, NAME: for one of 100 KiB, NAME=
 * for a close, -NAME for a removal, !NAME for a loss, ?NAME for a directory that answers EIO, a
 * number for so many seconds, "look" for half a second, and ~NUMBER for seconds without a look.
 */
class SaveRulesTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # Rule 1
          ''| 1/a 9 pass 2/a+ FAILED                              | 1/a 2/a
          ''| 1/a 9 pass 2/a WARNED                               | 1/a 2/a
          m | a m. pass x. a< SUCCEEDED                           | a m x
          m | 1/a 1/m. 6 1/ema 9 pass 2/a 2/m. 6 2/ema SUCCEEDED  | 1/a 1/ema 1/m 2/a 2/ema 2/m
          m | pass 1/a SUCCEEDED                                  | 1/a
          # Rule 2
          ''| 1/a 9 pass 2/a KILLED                               | 1/a
          ''| 1/a 9 pass 2/a 9 KILLED                             | 1/a 2/a
          ''| 1/a 9 pass 2/a 2/b+ 20 pass 20 pass 20 KILLED       | 1/a
          ''| a 9 pass b+ 20 pass 20 pass 20 KILLED               | a
          ''| a 9 pass b-0 b-1+ 20 pass 20 pass 20 KILLED         | a
          ''| pass 1/a+ pass                                      | ''
          ''| a 9 pass x. a. KILLED                               | a
          ''| a. 9 pass b. KILLED                                 | a
          ''| pass a: 1 pass x. -x a. KILLED                      | a
          ''| a 9 pass x. KILLED                                  | a x
          ''| a 9 pass b+ 1000 KILLED                             | a b
          m | a m. pass x. a m. KILLED                            | a m x
          m | a m. pass 9 x. a m. b KILLED                        | a m
          m | a m. pass 9 x. a m. b 9 KILLED                      | a b m x
          m | 1/a m. pass 2/a 2/b+ m. 9 pass 9 KILLED             | 1/a m
          # Logs and databases
          ''| pass db+ a 9 pass 9 KILLED                          | a db
          ''| pass new/db+ 9 pass a 9 KILLED                      | a new/db
          ''| db+ 9 pass 9 a 9 pass restart db+ 9 x. KILLED       | a db x
          # A buffer that is mapped just before the first save
          m | pass buf+ 1 1/a 1/m. 1 2/a 2/m. 9 KILLED            | 1/a 1/m 2/a 2/m buf
          m | pass buf+ 1 1/a. 1/m. 9 KILLED                      | 1/a 1/m buf
          m | pass buf+ 1 a m. 9 buf KILLED                       | a buf m
          m | pass b0+ b1+ 1 1/a 1/m. 9 KILLED                    | 1/a 1/m b0 b1
          ''| pass buf+ 1 1/a 9 KILLED                            | 1/a buf
          ''| pass buf+ 9 a 9 KILLED                              | a buf
          m | pass buf+ 1 1/a 1/m. 9 2/a+ 9 KILLED                | 1/a 1/m buf
          m | pass buf+ 1 1/a 1/m. 9 ~9 buf KILLED                | 1/a 1/m buf
          # A log or buffer beside a marked checkpoint, in a job's first seconds
          m | pass buf+ 1 1/a 1/m. 1 KILLED                       | 1/a 1/m buf
          m | pass log+ 1 1/a 1/m. 1 log+ 1 KILLED                | 1/a 1/m log
          m | pass log+ 1 1/a 1/m. 1 2/a+ 1 KILLED                | 1/a 1/m log
          m | 1/a 1/m. WARNED restart log+ 1 2/a 2/m. 1 KILLED    | 1/a 1/m 2/a 2/m log
          m | pass 1/a 1/m. buf KILLED                            | 1/a 1/m buf
          m | pass 1/a 1/m. 1/ema KILLED                          | ''
          m | a m. pass b+ 1 c m. 1 KILLED                        | a m
          # A shard that hangs is no buffer
          m | a m. pass b+ c 9 KILLED                             | a m
          m | a m. pass 9 b-1+ b-0 m. 9 KILLED                    | a m
          m | a m. pass 2/b+ 2/c/a m. 9 KILLED                    | a m
          m | pass 1/a 1/m. pass 1 b+ 9 KILLED                    | 1/a 1/m
          # Before any save, a buffer looks the same as a first checkpoint that hangs
          ''| pass x. a+ 7 KILLED                                 | ''
          # The directory of a whole run has a number too
          ''| pass r7/buf+ 9 r7/a 9 KILLED                        | r7/a r7/buf
          ''| pass r7/buf+ 9 r7/c1 9 r7/c2 -r7/c1 9 KILLED        | r7/buf r7/c2
          ''| pass r7/b0+ r7/b1+ 9 r7/a 9 KILLED                  | r7/a r7/b0 r7/b1
          ''| pass r7/db+ 9 pass r7/db+ r7/a 1 r7/db+ 9 r7/db+ KILLED | r7/a r7/db
          ''| pass r7/buf+ 1 r7/1/a 9 KILLED                      | r7/1/a r7/buf
          m | pass r7/log+ 1 r7/1/a r7/1/m. 1 KILLED              | r7/1/a r7/1/m r7/log
          ''| r7/b+ 9 r7/a 9 WARNED restart r8/b+ 9 r8/a 9 KILLED | r7/a r7/b r8/a r8/b
          # There, a file is a shard if it follows another step, rank or shard
          ''| 1/a 9 pass 2/b+ 9 pass 2/c 9 KILLED                 | 1/a
          ''| 1/a 1/b 9 pass 2/b+ 9 2/a 9 KILLED                  | 1/a 1/b
          ''| 1/a 1/b 9 pass -1 2/b+ 9 2/a 9 KILLED               | 1/a 1/b
          ''| 1/a 1/b WARNED restart 2/b+ 9 pass 2/a 9 KILLED     | 1/a 1/b
          ''| pass 1/b1+ 1/b0 9 pass 1/a 9 KILLED                 | ''
          ''| 1/b+ 9 1/a 9 1/b= 9 pass 2/b+ 9 2/a 9 KILLED        | 1/a 1/b
          m | 1/b 1/r0/m. pass 2/b+ 2/r0/m. 9 KILLED              | 1/b 1/r0/m
          m | pass 1/r1/b+ 1/r0/m. 9 KILLED                       | ''
          # A slower rank after the marker, and a close that is reported late
          m | 1/a m. pass 2/a 2/b+ m. look KILLED                 | 1/a m
          m | a m. pass c b+ m. look KILLED                       | a m
          m | 1/a m. pass 2/a 2/b+ m. look 2/b= look KILLED       | 1/a 2/a 2/b m
          m | 1/a m. pass 2/a+ look 2/a m. KILLED                 | 1/a 2/a m
          m | 1/a m. pass 2/a 2/b+ m. look WARNED                 | 1/a 2/a 2/b m
          # Rule 3
          m | 9/a 9/m. pass 10/a 2000 SUCCEEDED                   | 9/a 9/m
          m | 1/a 1/m. pass 2/a 2/m. 3/a+ KILLED                  | 1/a 1/m 2/a 2/m
          m | 1/a 1/m. 2/config. WARNED                           | 1/a 1/m
          m | 1/a 1/m. 2/a 3/a FAILED                             | 1/a 1/m 2/a
          m | 1/a 1/m. final/a FAILED                             | 1/a 1/m final/a
          m | s/r0/a s/r1/a s/r0/m. FAILED                        | s/r0/a s/r0/m s/r1/a
          m | 1/a 1/m. pass 2/a b pass FAILED                     | 1/a 1/m b
          m | 1/a 1/m. pass b+ 800 2/a 200 KILLED                 | 1/a 1/m b
          m | 1/a 1/m. 2/a+ b+ KILLED                             | 1/a 1/m b
          # Not at two starts in a row, unless a marker shows progress
          ''| 1/a 9 pass 2/a KILLED restart 9 pass 3/a KILLED     | 1/a 3/a
          ''| pass a KILLED restart b 9 pass c KILLED restart d KILLED | b c d
          ''| pass a KILLED restart b 9 KILLED restart c KILLED   | b
          m | 1/a 1/m. 2/a WARNED restart 2/a WARNED restart 3/a WARNED | 1/a 1/m 2/a 3/a
          m | 1/a 1/m. 2/a KILLED restart 2/a 2/m. 3/a KILLED     | 1/a 1/m 2/a 2/m
          m | 1/a 1/m. 2/a+ KILLED restart 3/a 3/m. 4/a+ b+ KILLED | 1/a 1/m 3/a 3/m b
          # Directories of a dead host
          ''| 1/a logs/r1/x. 9 pass 2/a ?logs/r1 9 pass           | 1/a 2/a logs/r1/x
          ''| pass run7/logs/db+ 9 run7/a 9 ?run7/logs pass       | run7/a
          ''| pass 1/loader/x. 1/a ?1/loader 9 pass               | ''
          ''| 1/a 9 pass 2/a ?1 9 pass                            | 1/a 2/a
          ''| 1/a 9 pass 2/a 2/loader/x. ?2/loader 9 pass         | 1/a
          m | 1/a m. pass x. 2/a m. ?2 pass                       | 1/a m
          m | 1/a m. pass 2/a m. -1 ?2 pass                       | 1/a m
          ''| r0/a r1/a 9 pass r0/b r1/b ?r0 9 pass               | r0/a r1/a
          ''| a opt/a 9 pass x. a opt/a ?opt 9 pass               | a opt/a
          # Until it has been written for the quiet time, a log looks the same as a save's index
          ''| a 9 pass b+ x. 2 b+ x. 2 b+ x. !x FAILED            | a
          ''| a 9 pass b+ x. 3 b+ x. 3 b+ x. !x FAILED            | a b
          # Lost files
          m | 1/a m. pass 2/x/rng. 60 2/y/a m. !2/x/rng pass      | 1/a m
          m | 1/a m. pass 2/rng. !2/rng 9 2/a m. pass             | 1/a m
          m | 1/a m. pass 2/a 2/b m. 9 3/a !2/b 9 FAILED          | 1/a m
          m | 1/a m. pass 2/rng. 2/a m. !2/rng pass 3/a m. -2 pass | 1/a 3/a m
          m | 1/a m. pass pid. 9 2/a m. !pid pass                 | 1/a 2/a m
          m | c/rng. c/a m. pass c/rng. 60 c/a m. x. !c/rng pass  | c/a c/rng m
          m | a m. pass b. c m. !b pass                           | a m
          ''| c1 9 pass c2 -c1 9 ema !c2 9 pass                   | c1
          ''| c1 9 pass c2 -c1 9 !c2 c3 9 ema 9 pass              | c3 ema
          ''| c1 ema 9 pass x. c2 9 ema 1 !c2 SUCCEEDED           | c1 ema
          ''| c1 ema 9 pass x. c2 9 ema 1 !c2 9 pass              | c1 ema
          ''| 1/a ema 9 pass x. 2/a 9 ema 1 !2/a 9 pass           | 1/a ema
          ''| c1 ema 9 pass c2 9 ema 1 !c2 9 c3 9 ema 9 pass      | c1 c3 ema
          ''| c1 ema 9 pass x. c2 1000 ema 1 !c2 9 pass           | c1 ema x
          ''| d0 a 9 pass x. d1 9 a 1 !d1 9 pass 9 a 9 pass       | a d0 x
          ''| 1/a 9 pass 2/a 2/b 9 eval !2/b 9 SUCCEEDED          | 1/a eval
          ''| pass 1/a 2/rng. 2/a 9 eval !2/rng 9 pass            | 1/a eval
          ''| 1/a 9 pass 2/a 2/b 9 eval !2/b 9 pass 3/a 9 pass    | 1/a 2/a 3/a eval
          ''| pass r0/a r1/a r1/x. 9 r1/b r0/b 9 c !r1/x 9 pass   | c r0/a r0/b r1/a r1/b
          ''| d0 9 pass d0 d1 9 !d1 a 9 pass                      | a d0
          m | e1 a m. pass e2 -e1 9 !e2 a m. pass                 | a m
          ''| a 9 pass b+ c !b 9 pass                             | a
          ''| a 9 pass b+ c !b 1000 pass                          | a
          ''| a 9 pass b+ !b 9 c 9 pass                           | a c
          ''| a 9 pass b c !b 9 pass                              | a
          ''| a 9 pass b c !b 9 pass d 9 pass x. 9 pass           | a c d x
          ''| 1/a 9 pass 2/a 2/b 9 3/a !2/b FAILED                | 1/a
          """)
  void aRestartFindsTheseFiles(String marker, String story, String found) throws IOException {
    try (Workers workers = new Workers()) {
      ModelRuns runs = new ModelRuns(marker, workers);
      for (String word : story.split(" ", -1)) {
        tell(word, runs);
      }
      Manifest loaded = runs.restart().manifest();
      assertThat(
              loaded.files().stream()
                  .map(entry -> entry.file().name())
                  .collect(Collectors.joining(" ")))
          .as(story)
          .isEqualTo(found);
      assertThat(runs.directory.nodes.keySet()).as("no empty directory").allMatch(found::contains);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a<", "a.", "-a b."})
  void failedRestartsDoNotPruneTheLastWholeCheckpoint(String damage) throws IOException {
    try (Workers workers = new Workers()) {
      ModelRuns runs = new ModelRuns("", workers);
      String restarts = " FAILED restart x. y. FAILED".repeat(5);
      for (String word : ("a 9 pass " + damage + restarts).split(" ", -1)) {
        tell(word, runs);
      }
      assertThat(runs.generations()).anyMatch(one -> one.bytes() == 8 << 20);
    }
  }

  private static void tell(String word, ModelRuns runs) throws IOException {
    String name = word.replaceAll("^[-!?]|[.+<:=]$", "");
    if (word.equals("pass")) {
      runs.pass();
    } else if (word.equals("look")) {
      runs.look();
    } else if (word.endsWith("=")) {
      runs.directory.get(name).isOpen = false;
    } else if (word.equals("restart")) {
      runs.restart();
    } else if (word.matches("[A-Z]+")) {
      runs.end(JobState.valueOf(word));
      runs.pass();
    } else if (word.matches("\\d+")) {
      IntStream.range(0, 2 * Integer.parseInt(word)).forEach(any -> runs.look());
    } else if (word.startsWith("~")) {
      runs.directory.pass(1000 * Long.parseLong(word.substring(1)));
    } else if (word.startsWith("-")) {
      runs.directory.remove(name);
    } else if (word.startsWith("?")) {
      runs.block(name);
    } else if (word.startsWith("!")) {
      runs.lose(name);
    } else if (word.endsWith("<")) {
      runs.directory.write(name, runs.directory.get(name).size - 1000, false);
    } else if (word.endsWith(":")) {
      runs.directory.write(name, 100 << 10, false);
    } else {
      runs.directory.write(name, word.endsWith(".") ? 10 : 8 << 20, word.endsWith("+"));
    }
  }
}
