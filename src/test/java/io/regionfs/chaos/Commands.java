package io.regionfs.chaos;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Runs commands, each with a deadline. Their output is kept in files of the working directory. */
final class Commands {
  /** How commands say that they have waited in vain. */
  private static final Pattern TIME_OUT =
      Pattern.compile(
          "timed out|no metadata service answers|(did|does) not (answer|end)|has no leader");

  /** Characters of a command in a message; some name hundreds of files. */
  private static final int LONGEST_SHOWN = 200;

  private final Path scripts;
  private final Path work;
  private final double patience;
  private int number;

  /**
   * @param patience how many times as long as usual this machine may take
   */
  Commands(Path scripts, Path work, double patience) {
    this.scripts = scripts;
    this.work = work;
    this.patience = patience;
  }

  /**
   * @param exit its exit code; -1 if it missed its deadline and was killed
   * @param out the file with its output
   */
  record Result(String command, int exit, Path out, Path errors) {
    boolean isDone() {
      return exit == 0;
    }

    /** Whether it has failed only because something took too long. */
    boolean isLate() throws IOException {
      return exit < 0 || TIME_OUT.matcher(failure()).find();
    }

    String text() throws IOException {
      return Files.readString(out).strip();
    }

    /** For people: what failed and why. */
    String failure() throws IOException {
      String why = Files.readString(errors).strip();
      String line = command.replaceAll("\\s+", " ");
      return "'"
          + (line.length() > LONGEST_SHOWN ? line.substring(0, LONGEST_SHOWN) + "…" : line)
          + "' "
          + (exit < 0 ? "had no end and was killed" : "failed with " + exit)
          + (why.isEmpty() ? "" : ": " + why.substring(why.lastIndexOf('\n') + 1));
    }
  }

  /** How long something may take on this machine that takes so long on others. */
  Duration patience(Duration usual) {
    return Duration.ofMillis((long) (usual.toMillis() * patience));
  }

  Path file(String name) {
    return work.resolve(name);
  }

  Path script(String name) {
    return scripts.resolve(name);
  }

  /** Any command of 'scripts/cluster'. */
  Result cluster(Object... arguments) throws IOException, InterruptedException {
    return run(Duration.ofMinutes(1), with(script("cluster"), arguments));
  }

  /** A command of 'regionfs' on a host. It may move a thousand files while others keep it busy. */
  Result regionfs(int host, Object... arguments) throws IOException, InterruptedException {
    Object[] command = with(script("regionfs"), arguments);
    return run(
        Duration.ofMinutes(3),
        with(script("cluster"), with("exec", with(host, with("--", command)))));
  }

  private static Object[] with(Object first, Object... others) {
    Object[] all = new Object[others.length + 1];
    all[0] = first;
    System.arraycopy(others, 0, all, 1, others.length);
    return all;
  }

  Result run(Duration usual, Object... command) throws IOException, InterruptedException {
    List<String> words = new ArrayList<>();
    for (Object word : command) {
      words.add(word.toString());
    }
    long began = System.nanoTime();
    int mine = next();
    Path out = work.resolve("command-" + mine + ".out");
    Path errors = work.resolve("command-" + mine + ".err");
    Process process =
        new ProcessBuilder(words)
            .redirectInput(new File("/dev/null"))
            .redirectOutput(out.toFile())
            .redirectError(errors.toFile())
            .start();
    boolean ended = process.waitFor(patience(usual).toMillis(), TimeUnit.MILLISECONDS);
    if (!ended) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
    String name = String.join(" ", words).replace(scripts + "/", "");
    Result result = new Result(name, ended ? process.exitValue() : -1, out, errors);
    Files.writeString(
        work.resolve("commands.log"),
        "%d: %s: %d after %d ms%n"
            .formatted(mine, name, result.exit, (System.nanoTime() - began) / 1_000_000),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
    return result;
  }

  private synchronized int next() {
    return ++number;
  }
}
