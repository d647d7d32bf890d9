package io.regionfs.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.archive.Workers;
import java.io.IOException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * One story for each rule. Its words are NAME for a large file, NAME. for a small one, NAME+ for
 * one that stays open, NAME/ for a directory, >NAME for a large file that is renamed into place,
 * NAME< for one that is shorter than before, NAME: for one of 100 KiB, -NAME for a removal, !NAME
 * for a loss, and a number for so many seconds, which pass without a look if a tilde precedes it.
 */
class SaveRulesTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # Without a marker
          ''| 1/a 9 pass 2/a FAILED                               | 1/a
          ''| 1/a 9 pass 2/a WARNED                               | 1/a 2/a
          ''| 1/a 9 pass 2/a 2/state. FAILED                      | 1/a 2/a 2/state
          ''| 1/a 9 pass 2/a 9 FAILED                             | 1/a 2/a
          ''| 1/a 9 pass 2/a+ 100 FAILED                          | 1/a
          ''| 1/a 9 pass 2/a 2/b+ 100 pass                        | 1/a
          ''| 1/a 9 pass 2/ FAILED                                | 1/a
          ''| 1/a 9 pass 2/a FAILED restart 3/a FAILED            | 1/a 3/a
          ''| pass 1/a FAILED                                     | 1/a
          ''| pass 1/a+ pass                                      | ''
          ''| pass 1/a 1 2/a+ pass                                | 1/a
          ''| a 9 pass b 1 c 1 d FAILED                           | a b c d
          ''| 1/a 9 pass 2/a -1 1 3/a -2 FAILED                   | 3/a
          ''| a last 9 pass b last+ pass                          | a last
          ''| 1/a 1/b 9 pass -1/b 9 pass                          | 1/a 1/b
          ''| pass a pass x. a. FAILED                            | a
          # With a marker
          m | 1/a 1/m. pass 2/a 2000 SUCCEEDED                    | 1/a 1/m
          m | 1/a 1/m. pass 2/a 2/m. 3/a FAILED                   | 1/a 1/m 2/a 2/m
          m | pass 1/a 1/m. 1/b 9 1/step. eval/x. best FAILED     | 1/a 1/b 1/m 1/step best eval/x
          m | 1/config. 1/a 1/m. 2/config. WARNED                 | 1/a 1/config 1/m
          m | 1/a 1/m. pass -1 2/a SUCCEEDED                      | 1/a 1/m
          m | 1/a 1/b 1/m. pass -1/b pass pass                    | 1/a 1/b 1/m
          m | a m. pass x. a. SUCCEEDED                           | a m
          m | pass 1/a SUCCEEDED                                  | ''
          # With a large file that changes only after the marker
          m | db 1/a m. x. db SUCCEEDED                           | 1/a db m x
          m | db 1 a m. x. db SUCCEEDED                           | a db m x
          m | db >a m. pass x. >a m. db SUCCEEDED                 | a db m x
          m | >a >b m. pass x. >a >b m. >a SUCCEEDED              | a b m
          m | b a m. pass a m. b WARNED restart x. a m. b WARNED  | a b m x
          m | a m. best 9 pass 9 x. a m. best< FAILED             | a best m x
          m | a m. best WARNED restart 2 x. a m. best< WARNED     | a best m x
          m | best 9 a m. pass restart 2 x. a m. best< WARNED     | a best m x
          m | a m. 1 best 9 pass a m. 9 pass a m. 9 x. a m. 1 best< FAILED | a best m x
          m | log a m. log WARNED restart log 2 x. a m. log WARNED | a log m x
          m | db a m. pass db 2 pass x. a m. db FAILED            | a db m x
          m | db 1 a m. db 9 pass restart 2 x. db WARNED            | a db m x
          m | b a m. pass 1 b< 200 x. a m. b< FAILED              | a b m x
          m | b a m. pass restart x. a m. b< WARNED restart y. a m. b< WARNED | a b m y
          m | A/a A/m. 9 B/a B/m. pass 9 A/a< A/m. 9 x. B/a< B/m. 9 A/a< FAILED | A/a A/m B/a B/m x
          m | pass ~9 a m. best WARNED restart ~9 x. a m. best< WARNED | a best m x
          m | best 9 a m. pass ~99 x. a m. best< FAILED           | a best m x
          # With half a save in place, whose marker no pass has stored
          m | a b m. pass x. a b m. a< SUCCEEDED                  | a b m
          m | a b m. pass 9 x. a b m. 9 a SUCCEEDED               | a b m
          m | a b m. pass 9 x. a 6 b m. 9 a SUCCEEDED             | a b m
          m | a b m. pass 1 x. a 6 b m. 1 a< SUCCEEDED            | a b m
          m | a b m. pass 1 a 2 b m. pass x. a SUCCEEDED          | a b m
          m | a m. pass restart 9 m. 9 x. a< SUCCEEDED            | a m
          m | a m. pass 9 a< WARNED restart 9 x. a m. 9 a< WARNED | a m
          m | a b m. pass a< WARNED restart x. a b m. 9 a< WARNED | a b m
          m | pass c/a c/b m. pass 9 -c 1 x. c/a c/b SUCCEEDED    | c/a c/b m
          m | a b m. pass ~9 x. a ~9 b m. ~99 a< SUCCEEDED        | a b m
          # With a new large file after the marker
          m | pass a m. db WARNED                                 | a db m
          m | pass a m. b FAILED                                  | a m
          m | pass 1/a m. pass 9 db 9 FAILED                      | 1/a db m
          m | pass a m. 2 db WARNED restart a m. pass 2 db WARNED | a db m
          m | pass 1/a 1/m. e/db 9 FAILED restart 2/a 2/m. 1 e/db 9 FAILED | 1/a 1/m 2/a 2/m e/db
          m | pass a m. 2 db WARNED restart ~9 a m. ~2 db WARNED  | a db m
          m | pass a m. 2 b WARNED restart 2 b WARNED             | a m
          # With a small checkpoint beside a large file
          m | big a: b: m. pass x. a: SUCCEEDED                   | a b big m
          m | big a: m. pass restart 9 x. a: FAILED               | a big m
          m | big a: b: m. pass 9 x. a: b: m. 9 a: FAILED         | a b big m
          m | big a: b: m. pass 9 x. a: b: m. FAILED              | a b big m x
          m | a s: m. pass 9 x. a s: m. s: SUCCEEDED              | a m s x
          m | big 1/a: m. pass 9 2/a: FAILED                      | 1/a big m
          # With fewer ranks, rotation and copies
          ''| c/a c/b 9 pass restart c/a< -c/b WARNED             | c/a
          ''| e1 last 9 pass e2 last< -e1 WARNED                  | e2 last
          m | c/a c/b m. pass restart -c/b c/a< m. FAILED         | c/a m
          m | 1/a m. pass -1 2/a m. FAILED                        | 2/a m
          m | 1/a 1/m. b/m. b/a pass 9 2/a 2/m. b/m. b/a< FAILED  | 1/a 1/m 2/a 2/m b/a b/m
          m | 1/a 1/m. 9 2/a 2/m. pass -2 9 WARNED                | 1/a 1/m
          m | a m. pass 9 -m x. a< SUCCEEDED                      | a m
          m | a m. best 9 pass 9 -m x. a m. best< WARNED          | a best m x
          m | 1/a m. pass 9 2/ 9 SUCCEEDED                        | 1/a m
          # With a marker that the job never writes
          m | pass 1/a WARNED restart 2/a WARNED restart 3/a WARNED | 2/a 3/a
          m | pass 1/a 1000 2/a WARNED                            | 1/a 2/a
          m | pass a 1000 a 9 FAILED                              | a
          m | pass a 99 FAILED restart b 99 FAILED                | b
          # With the journal of a database after the marker
          m | db 1 pass a m. 2 db-journal FAILED                  | a db db-journal m
          # Lost files
          m | 1/a m. pass 2/x/rng. 60 2/y/a m. !2/x/rng pass      | 1/a m
          m | 1/a m. pass 2/rng. 2/a m. !2/rng pass 3/a m. -2 pass | 1/a 3/a m
          m | 1/a m. pass pid. 9 2/a m. !pid pass                 | 1/a 2/a m
          m | c/rng. c/a m. pass c/rng. 60 c/a m. x. !c/rng pass  | c/a c/rng m
          m | a m. pass b. c m. !b pass                           | a m
          m | a m. best 9 pass 9 x. a m. best 9 !best pass        | a best m x
          m | A/a m. 9 B/a B/b m. 9 A/a m. pass 9 x. B/a 9 B/b m. !B/a pass | A/a B/a B/b m
          ''| a 9 pass b+ c !b 9 pass                             | a
          ''| a 9 pass b c !b 9 pass                              | a
          ''| a 9 pass b c !b 9 pass d 9 pass x. 9 pass           | a c d x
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
  @CsvSource({
    "m,2/a,2",
    "m,db-journal. 2/a,2",
    "m,w. 2/a,2",
    "m,2/rng. 2/a+,2",
    "m,rng. 2/a,1",
    "m,-rng 2/a,1"
  })
  void aFallbackKeepsTheNewestLogsIfNothingElseHasChanged(String marker, String story, long loaded)
      throws IOException {
    try (Workers workers = new Workers()) {
      ModelRuns runs = new ModelRuns(marker, workers);
      runs.directory.write("db", 100, true);
      runs.directory.write("w-wal", 100, true);
      for (String word : ("rng. 1/a 1/m. 9 pass " + story + " 9").split(" ", -1)) {
        tell(word, runs);
      }
      runs.directory.append("db", 100, true);
      tell("FAILED", runs);
      Manifest found = runs.restart().manifest();
      assertThat(found.generation()).isEqualTo(loaded);
      assertThat(found.entries()).map(Manifest.Entry::name).contains("1/a").doesNotContain("2");
    }
  }

  private static void tell(String word, ModelRuns runs) throws IOException {
    String name = word.replaceAll("^[-!>]|[.+/<:]$", "");
    if (word.equals("pass")) {
      runs.pass();
    } else if (word.equals("restart")) {
      runs.restart();
    } else if (word.matches("[A-Z]+")) {
      runs.end(JobState.valueOf(word));
      runs.pass();
    } else if (word.matches("\\d+")) {
      IntStream.range(0, 2 * Integer.parseInt(word)).forEach(any -> runs.look());
    } else if (word.startsWith("~")) {
      runs.directory.pass(1000L * Integer.parseInt(word.substring(1)));
    } else if (word.startsWith("-")) {
      runs.directory.remove(name);
    } else if (word.startsWith("!")) {
      runs.lose(name);
    } else if (word.startsWith(">")) {
      runs.directory.write("tmp", 8 << 20, false);
      runs.directory.rename("tmp", name);
    } else if (word.endsWith("/")) {
      runs.directory.mkdir(name);
    } else if (word.endsWith("<")) {
      runs.directory.write(name, runs.directory.get(name).size - 1000, false);
    } else if (word.endsWith(":")) {
      runs.directory.write(name, 100 << 10, false);
    } else {
      runs.directory.write(name, word.endsWith(".") ? 10 : 8 << 20, word.endsWith("+"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "100,100,10,true",
    "100,100,3,false",
    "100,0,100,true",
    "50000000,100,10,true",
    "50000000,0,100,false",
    "0,50000000,100,false"
  })
  void anOpenFileIsALogIfItIsSmallOrKeepsChangingSlowly(
      long size, long growth, int seconds, boolean isLog) {
    Activity activity = new Activity(QuietRule.DEFAULT);
    ModelDirectory directory = new ModelDirectory();
    directory.write("open", size, true);
    for (int second = 1; second <= seconds; second++) {
      directory.pass(1000);
      if (growth > 0) {
        directory.append("open", growth, true);
      }
      activity.look(directory.statuses(), directory.now);
    }
    assertThat(activity.logs().contains("open")).isEqualTo(isLog);
  }
}
