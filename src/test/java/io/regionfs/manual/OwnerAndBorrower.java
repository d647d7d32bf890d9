package io.regionfs.manual;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/** Runs the programs of docs/examples as their README does: the owner on host 1. */
public final class OwnerAndBorrower {
  private static final Path EXAMPLES = Shell.TOP.resolve("docs/examples");

  private final ClusterFixture cluster;
  private final Path built;

  /**
   * @param built an empty directory for the programs
   */
  public OwnerAndBorrower(ClusterFixture cluster, Path built) throws IOException {
    this.cluster = cluster;
    this.built = Files.setAttribute(built, "unix:mode", 0755);
  }

  public void meetInEachLanguage() throws Exception {
    boolean c = has("cc");
    boolean python = has("python3");
    assumeThat(c || python).as("cc or python3, to run the examples").isTrue();
    if (c) {
      compile("owner");
      compile("borrower");
      meet("c", new Object[] {built.resolve("owner")}, built.resolve("borrower"));
    }
    if (python) {
      Path owner = EXAMPLES.resolve("owner.py");
      meet("py", new Object[] {"python3", owner}, "python3", EXAMPLES.resolve("borrower.py"));
    }
  }

  private boolean has(String program) throws Exception {
    return cluster.shell.run("sh", "-c", "command -v " + program).exit() == 0;
  }

  private void compile(String name) throws Exception {
    cluster
        .shell
        .run(
            "cc",
            "-Wall",
            "-Werror",
            "-O2",
            "-o",
            built.resolve(name),
            EXAMPLES.resolve(name + ".c"))
        .succeeded();
  }

  private void meet(String name, Object[] ownerProgram, Object... borrowerProgram)
      throws Exception {
    Process owner = cluster.start(1, with(ownerProgram, cluster.mnt(1).resolve(name)));
    try {
      Path borrowed = cluster.mnt(2).resolve(name);
      await("the owner has stored", () -> firstByte(borrowed) == 42);
      Shell.Result result = cluster.exec(2, with(borrowerProgram, borrowed));
      assertThat(result.succeeded().out()).isEqualTo("borrower: stored 84\n");
      assertThat(owner.waitFor(Shell.PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(new String(owner.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
          .isEqualTo("owner: a borrower stored 84\n");
    } finally {
      owner.descendants().forEach(ProcessHandle::destroyForcibly);
      owner.destroyForcibly();
    }
  }

  private static Object[] with(Object[] program, Path file) {
    Object[] all = Arrays.copyOf(program, program.length + 1);
    all[program.length] = file;
    return all;
  }

  private static int firstByte(Path path) {
    if (!Files.exists(path)) {
      return -1;
    }
    try (FileChannel file = FileChannel.open(path)) {
      ByteBuffer one = ByteBuffer.allocate(1);
      return file.read(one, 0) == 1 ? one.get(0) : -1;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
