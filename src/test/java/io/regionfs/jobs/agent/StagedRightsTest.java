package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A stage-out opens nothing: neither its copies, nor what the target had before. */
class StagedRightsTest {
  private static final int ROUNDS = Integer.getInteger("regionfs.rounds", 25);
  private static final List<String> DIRECTORIES = List.of(".", "a", "a/b", "a/b/c", "d");

  /** Each user besides the owner, as the groups that the user is in. */
  private static final Set<Set<Integer>> USERS =
      Set.of(Set.of(), Set.of(2001), Set.of(2002), Set.of(2001, 2002));

  private Path top = Path.of("");
  private Path mount = Path.of("");
  private Path target = Path.of("");

  @BeforeEach
  void makeTrees(@TempDir Path directory) throws IOException {
    top = directory;
    mount = directory(top.resolve("mount"), 0755);
    target = directory(top.resolve("target"), 0755);
  }

  private static Path directory(Path path, int mode) throws IOException {
    return Files.setAttribute(Files.createDirectories(path), "unix:mode", mode);
  }

  private static Path file(Path path, int mode) throws IOException {
    return Files.setAttribute(Files.writeString(path, "bytes"), "unix:mode", mode);
  }

  private static int mode(Path path) throws IOException {
    return (int) Files.getAttribute(path, "unix:mode") & 07777;
  }

  private static Set<Set<Integer>> permitted(Path path, int permission) throws IOException {
    int group = (int) Files.getAttribute(path, "unix:gid");
    int mode = mode(path);
    Set<Set<Integer>> users = new HashSet<>(USERS);
    users.removeIf(user -> ((user.contains(group) ? mode >> 3 : mode) & permission) == 0);
    return users;
  }

  private static Set<Set<Integer>> readers(Path tree, Path name) throws IOException {
    Path file = tree.resolve(name).normalize();
    Set<Set<Integer>> users = permitted(file, 4);
    for (Path at = file.getParent(); at != null && at.startsWith(tree); at = at.getParent()) {
      users.retainAll(permitted(at, 1));
    }
    return users;
  }

  /** Returns the readers of each file. */
  private static Map<Path, Set<Set<Integer>>> fill(
      Path tree, List<String> directories, String fileName, Random random) throws IOException {
    Map<Path, Set<Set<Integer>>> readers = new HashMap<>();
    for (String name : directories) {
      int directoryMode = List.of(0700, 0750, 0705, 0711, 0755, 0755).get(random.nextInt(6));
      int fileMode = List.of(0600, 0640, 0604, 0644).get(random.nextInt(4));
      Path directory = directory(tree.resolve(name).normalize(), directoryMode);
      for (Path path : List.of(directory, file(directory.resolve(fileName), fileMode))) {
        Files.setAttribute(path, "unix:gid", 2001 + random.nextInt(2));
      }
      readers.put(Path.of(name, fileName), readers(tree, Path.of(name, fileName)));
    }
    return readers;
  }

  @Test
  void nobodyCanReadMoreAfterAStageOut() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to give files to other groups").isZero();
    Random random = new Random(Seeds.choose());
    for (int round = 0; round < ROUNDS; round++) {
      Path from = top.resolve("from" + round);
      Path to = top.resolve("to" + round);
      var before = fill(from, DIRECTORIES, "result", random);
      before.putAll(fill(to, DIRECTORIES.subList(0, 1 + random.nextInt(5)), "earlier", random));

      new LocalStaging(from).out(from, to);

      for (var file : before.entrySet()) {
        assertThat(readers(to, file.getKey()))
            .as("%s in round %d", file.getKey(), round)
            .isSubsetOf(file.getValue());
      }
    }
  }

  @Test
  void anExistingDirectoryKeepsItsModeWhateverTheUmaskOfTheJob() throws Exception {
    directory(target.resolve("private"), 0700);
    directory(target.resolve("shared"), 02775);
    file(directory(mount.resolve("private"), 0755).resolve("f"), 0644);
    file(directory(mount.resolve("shared"), 0700).resolve("f"), 0600);
    file(directory(mount.resolve("new"), 0755).resolve("f"), 0644);

    new LocalStaging(mount).out(mount, target);

    assertThat(mode(target.resolve("private"))).isEqualTo(0700);
    assertThat(mode(target.resolve("shared"))).isEqualTo(02775);
    assertThat(mode(target.resolve("new"))).isEqualTo(0755);
    assertThat(mode(target.resolve("new/f"))).isEqualTo(0644);
  }

  @Test
  void aStagedInDirectoryGetsOnlyTheModeThatTheJobHasChanged() throws Exception {
    directory(target.resolve("opened"), 0700);
    directory(target.resolve("closed-meanwhile"), 0755);
    LocalStaging staging = new LocalStaging(mount);
    staging.in(target, staging.list(target));
    directory(mount.resolve("opened"), 0750);
    file(mount.resolve("closed-meanwhile/f"), 0644);
    directory(target.resolve("closed-meanwhile"), 0700);

    staging.out(mount, target);

    assertThat(mode(target.resolve("opened"))).isEqualTo(0750);
    assertThat(mode(target.resolve("closed-meanwhile"))).isEqualTo(0700);
  }
}
