package io.regionfs.testing.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.cli.Main;
import io.regionfs.testing.Polling;
import io.regionfs.testing.TimedOut;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine;

/** Runs commands as a user would, with a deadline that only a hang can miss. */
public final class Shell {
  public static final Duration PATIENCE = Polling.PATIENCE;

  /** The repository: Maven runs the tests in it. */
  public static final Path TOP = Path.of("").toAbsolutePath();

  /** What the tests run: this build, or lib/regionfs of an unpacked package. */
  public static final Path PROGRAM = TOP.resolve(System.getProperty("regionfs.program", ""));

  public static final Path REGIONFS = PROGRAM.resolve("scripts/regionfs");

  /**
   * Most JVMs of a test end within seconds. They use less processor time if they compile only
   * methods that are called ten times as often as usual.
   */
  private static final String SHORT_LIVED = "-XX:CompileThresholdScaling=10";

  private final Map<String, String> environment;

  /** The packaged program with all that it needs. */
  public static Path jar() throws IOException {
    try (Stream<Path> jars = Files.list(TOP.resolve("target"))) {
      return jars.filter(jar -> jar.getFileName().toString().matches("regionfs-.*-all\\.jar"))
          .findFirst()
          .orElseThrow();
    }
  }

  /** Starts a program that uses the library, with the options that docs/library.md gives. */
  public static Object[] java(Object... arguments) {
    return words(
        arguments,
        Path.of(System.getProperty("java.home"), "bin/java"),
        "--enable-native-access=ALL-UNNAMED",
        "--sun-misc-unsafe-memory-access=allow",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1");
  }

  /** Has the default secret of the commands, instead of the home or /etc of who runs the tests. */
  private static Path config() throws IOException {
    return Files.createDirectories(TOP.resolve("target/test-config"));
  }

  /** For a command in this JVM, which has not the environment of the others. */
  public static Path defaultSecret() throws IOException {
    return config().resolve("secret");
  }

  public Shell(Map<String, String> environment) {
    this.environment = Map.copyOf(environment);
  }

  /** How a command ended. */
  public record Result(int exit, String out, String err) {
    public Result succeeded() {
      assertThat(exit).as("exit code; out: %s err: %s", out, err).isZero();
      return this;
    }
  }

  public Process start(Object... command) throws IOException {
    return builder(command)
        .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
        .start();
  }

  /** With a standard input that the caller closes, and errors to this process's. */
  public Process startWithInput(Object... command) throws IOException {
    return builder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private ProcessBuilder builder(Object... command) throws IOException {
    List<String> words = new ArrayList<>();
    for (Object word : command) {
      words.add(word.toString());
    }
    ProcessBuilder builder = new ProcessBuilder(words);
    builder.environment().put("REGIONFS_CONFIG_DIR", config().toString());
    builder.environment().putAll(environment);
    builder.environment().putIfAbsent("REGIONFS_COMPILER", "c1");
    String options = String.join(" ", DaemonAssertions.javaOptions());
    if (PROGRAM.equals(TOP)) { // a package compiles as it does for users
      options += " " + SHORT_LIVED;
    }
    builder.environment().merge("REGIONFS_JAVA_OPTS", options, (given, own) -> own + " " + given);
    return builder;
  }

  public Result run(Object... command) throws IOException, InterruptedException {
    Process process = start(command);
    CompletableFuture<String> out = read(process.getInputStream());
    CompletableFuture<String> err = read(process.getErrorStream());
    if (!process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
      throw new TimedOut("it hangs: " + List.of(command));
    }
    return new Result(process.exitValue(), out.join(), err.join());
  }

  private static CompletableFuture<String> read(InputStream stream) {
    return inThread(() -> {
      try {
        return new String(stream.readAllBytes(), StandardCharsets.UTF_8);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
  }

  private static <T> CompletableFuture<T> inThread(Supplier<T> work) {
    return CompletableFuture.supplyAsync(
        work,
        task -> {
          Thread thread = new Thread(task, "command");
          thread.setDaemon(true);
          thread.start();
        });
  }

  public Result regionfs(Object... arguments) throws IOException, InterruptedException {
    return run(words(arguments, REGIONFS));
  }

  /** Saves the start of a JVM, but the command has this JVM's environment. */
  public Result regionfsInThisJvm(Object... arguments) throws IOException, InterruptedException {
    if (Processes.isOutputTerminal()) { // the command would format its output for the terminal
      return regionfs(arguments);
    }
    StringWriter out = new StringWriter();
    StringWriter err = new StringWriter();
    String[] words = Stream.of(arguments).map(Object::toString).toArray(String[]::new);
    CommandLine program =
        Main.commandLine(words).setOut(new PrintWriter(out)).setErr(new PrintWriter(err));
    CompletableFuture<Integer> exit = inThread(() -> Main.execute(program, words));
    try {
      return new Result(
          exit.get(PATIENCE.toSeconds(), TimeUnit.SECONDS), out.toString(), err.toString());
    } catch (TimeoutException e) {
      throw new TimedOut("it hangs: " + List.of(words));
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The arguments after the first words of a command. */
  public static Object[] words(Object[] arguments, Object... first) {
    return Stream.concat(Stream.of(first), Stream.of(arguments)).toArray();
  }

  /** Waits until the programs have ended, each with exit code 0 and without a complaint. */
  public static void awaitSuccess(List<Process> programs) throws IOException, InterruptedException {
    List<ProcessHandle.Info> hanging = new ArrayList<>();
    for (Process program : programs) {
      // One that hangs may wait for another that has failed.
      if (!program.waitFor(hanging.isEmpty() ? PATIENCE.toSeconds() : 0, TimeUnit.SECONDS)) {
        hanging.add(program.info());
        continue;
      }
      assertThat(new String(program.getErrorStream().readAllBytes(), StandardCharsets.UTF_8))
          .isEmpty();
      assertThat(program.exitValue()).isZero();
    }
    if (!hanging.isEmpty()) {
      throw new TimedOut("they hang: " + hanging);
    }
  }
}
