package io.regionfs.cli.up;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.persist.DirectoryTarget;
import io.regionfs.copy.persist.Restore;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** A user gives {@code run} the directory of earlier checkpoints, and follows the advice. */
class TargetImportTest {
  private final Shell shell = new Shell(Map.of());
  private final List<String> warnings = new ArrayList<>();
  private final Path top;
  private final Path saved;

  TargetImportTest(@TempDir Path top) throws IOException {
    this.top = top;
    saved = top.resolve("it's saved");
    Files.write(Files.createDirectories(saved.resolve("9000")).resolve("shard"), new byte[2 << 20]);
    Files.writeString(saved.resolve("9000/.metadata"), "9000");
  }

  private void check(Path target, String... markers) throws IOException {
    List<String> words = new ArrayList<>(List.of("--persist=ck=" + target));
    List.of(markers).forEach(marker -> words.add("--persist-marker=" + marker));
    PersistOptions options =
        CommandLine.populateCommand(new PersistOptions(), words.toArray(String[]::new));
    new TargetImport(new DirectoryTarget(target), options)
        .check(options.plan("/mnt/regions").options(), warnings::add);
  }

  /** Runs the printed command, and returns what a job then gets from the new target. */
  private Path follow(String advice, Path imported) throws Exception {
    assertThat(advice).contains("the target " + imported + " ");
    String arguments = advice.replaceFirst(".* with: \\S+ ", "");
    String words = shell.run("sh", "-c", "printf '%s\\n' " + arguments).succeeded().out();
    shell.regionfsInThisJvm(words.lines().toArray()).succeeded();
    return resume(imported);
  }

  private Path resume(Path target) throws IOException {
    Path loaded = top.resolve("loaded");
    Restore.of(new DirectoryTarget(target), OptionalLong.empty())
        .orElseThrow()
        .resumable(Duration.ofMinutes(15))
        .load(loaded, false, new Progress());
    return loaded;
  }

  @Test
  void checkpointsWithTheMarkerAreRefusedUntilTheyAreImported() throws Exception {
    Throwable refusal = catchThrowable(() -> check(saved, ".meta*"));
    assertThat(refusal).isInstanceOf(CommandException.class).hasMessageContaining("9000/.metadata");
    Path imported = Path.of(saved + "-imported");
    assertThat(follow("" + refusal.getMessage(), imported).resolve("9000/shard")).hasSize(2 << 20);
    check(imported, ".meta*");
    assertThat(warnings).isEmpty();
    assertThat(saved.toFile().list()).containsExactly("9000");
  }

  @Test
  void aJobResumesFromACheckpointThatWasJustEdited() throws Exception {
    Path target = top.resolve("target");
    Path copy = top.resolve("copy");
    shell.regionfsInThisJvm("persist", saved, target, "--marker", ".metadata").succeeded();
    shell.regionfsInThisJvm("load", target, copy).succeeded();
    Files.write(copy.resolve("9000/shard"), new byte[3 << 20]);
    shell.regionfsInThisJvm("persist", copy, target).succeeded();
    assertThat(resume(target).resolve("9000/shard")).hasSize(3 << 20);
  }

  @Test
  void theAdviceOfAWarningStillWorksWhenTheJobHasWrittenGenerations() throws Exception {
    Files.createDirectory(Path.of(saved + "-imported"));
    check(saved);
    Files.writeString(Files.createDirectory(top.resolve("job")).resolve("step-1"), "1");
    shell.regionfsInThisJvm("persist", top.resolve("job"), saved).succeeded();
    assertThat(warnings).hasSize(1);
    assertThat(follow(warnings.get(0), Path.of(saved + "-imported-2")).toFile().list())
        .containsExactly("9000");
  }
}
