package io.regionfs.base.restart;

import static io.regionfs.testing.Polling.await;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.mount.Remount;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.RestartMessages;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A mount outlives its node. */
class RestartIT {
  private static final int SIGKILL = 9;
  private static final int SIGTERM = 15;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;

  private final ClusterFixture mounts = new ClusterFixture();
  private final Path mnt = mounts.newMountPoint("mnt");

  RestartIT() throws Exception {}

  @BeforeEach
  void theKernelResends() {
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.RESEND)).as("Linux 6.9").isTrue();
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    mounts.close();
  }

  @Test
  void aMountWithoutTheOptionIsRestartedOnlyOnRequest() throws Exception {
    mounts.mount(mnt).succeeded();
    RunningMounts.Entry first = mounts.node(mnt);
    try (RandomAccessFile file = new RandomAccessFile(mnt.resolve("f").toFile(), "rw")) {
      Files.delete(mnt.resolve("f"));
      file.write(1);
      assertThatThrownBy(() ->
              first
                  .control()
                  .ask(
                      ControlCommand.RESTART,
                      new RestartMessages.Restart(
                          List.of("false"), List.of("mount"), null, ClusterVersion.LATEST)))
          .hasMessageContaining("goes on");
      List<String> options = first.control().ask(ControlCommand.RUNNING).commandLine();
      assertThatThrownBy(() -> Remount.of(options, List.of("ro")))
          .hasMessageContaining("cannot change");

      mounts
          .regionfs(
              "mount.regionfs",
              "regionfs",
              mnt,
              "-o",
              "rw,nosuid,nodev,relatime,remount,user_id=0,default_permissions,memory=300M")
          .succeeded();

      file.write(2);
      assertThat(file.length()).isEqualTo(2);
    }
    assertThat(first.isRunning()).isFalse();
    assertThat(mounts.node(mnt).lentBytes()).isEqualTo(300L << 20);
    ClusterFixture.kill(mounts.node(mnt));
    assertThatThrownBy(() -> Files.createFile(mnt.resolve("g"))).isInstanceOf(IOException.class);
    mounts.discard(mnt).succeeded();
  }

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void theNextProcessKnowsWhereTheKernelHasItsDirectories() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2, 1, "-o", "restart")) {
      Path here = cluster.mnt(1);
      for (String directory : List.of("todo/job", "todo/other", "running", "done")) {
        Files.createDirectories(here.resolve(directory));
      }
      Files.move(cluster.mnt(2).resolve("todo/other"), cluster.mnt(2).resolve("running/other"));
      Files.move(here.resolve("running/other"), here.resolve("done/other"), ATOMIC_MOVE);
      Files.move(cluster.mnt(2).resolve("todo/job"), cluster.mnt(2).resolve("running/job"));

      ProcessHandle node = ProcessHandle.of(cluster.pid(1)).orElseThrow();
      node.destroyForcibly();

      Files.move(here.resolve("running/job"), here.resolve("done/other/job"), ATOMIC_MOVE);
      assertThat(cluster.mnt(2).resolve("done/other/job")).isDirectory();
    }
  }

  /** No signal ends that wait, and the program waits for the next process. */
  @Test
  void aNodeIsKilledWhileItWaitsForTheLockOfAProgram() throws Exception {
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.PASSTHROUGH))
        .as("passthrough")
        .isTrue();
    String service = FabricUnderTest.address() + ":" + ClusterFixture.freePort();
    Path other = mounts.newMountPoint("other");
    mounts.mount(other, "--listen", service).succeeded();
    mounts.mount(mnt, "-o", "restart", "--meta", service).succeeded();
    Path file = Files.writeString(mnt.resolve("f"), "x");
    Path stop = mounts.newMountPoint("flags").resolve("stop");
    // After each change of the other host, the node sets the file's times in its own mount.
    String loop =
        "import os, sys\nf = os.open(sys.argv[1], os.O_RDWR)\nwhile not os.path.exists(sys.argv[2]): os.fchmod(f, 0o644); os.fstat(f)";
    List<Process> programs =
        List.of(
            mounts.shell.start("python3", "-c", loop, file, stop),
            mounts.shell.start("python3", "-c", loop, other.resolve("f"), stop));
    long node = mounts.node(mnt).pid();
    await("the node waits for the file's lock", () -> stopIfItWaitsToSetTimes(node));

    LibC.INSTANCE.kill((int) node, SIGKILL);

    Files.createDirectory(mnt.resolve("served"));
    Files.createFile(stop);
    Shell.awaitSuccess(programs);
    mounts.discard(mnt).succeeded();
    mounts.discard(other).succeeded();
  }

  private static boolean stopIfItWaitsToSetTimes(long node) throws Exception {
    LibC.INSTANCE.kill((int) node, SIGSTOP);
    Thread.sleep(30);
    try (DirectoryStream<Path> threads =
        Files.newDirectoryStream(Path.of("/proc/" + node + "/task"))) {
      for (Path thread : threads) {
        if (Files.readString(thread.resolve("stat")).contains(") D ")
            && Files.readString(thread.resolve("syscall")).startsWith(Syscalls.UTIMENSAT + " ")
            && !Files.readString(thread.resolve("wchan")).contains("request")) {
          return true;
        }
      }
    } catch (IOException threadHasEnded) {
      // the next attempt looks again
    }
    LibC.INSTANCE.kill((int) node, SIGCONT);
    return false;
  }

  /** The rename waits for the backup of the journal, which frees the directory without it. */
  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void aChangeThatCameTooLateFailsAlsoAfterACrash() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2, 1, "-o", "restart")) {
      Path top = Files.createDirectory(cluster.mnt(1).resolve("top"));
      cluster.shell.run("setfattr", "-n", "user.regionfs.replicas", "-v", 2, top).succeeded();
      Files.createFile(top.resolve("0"));
      AtomicInteger done = new AtomicInteger();
      AtomicInteger last = new AtomicInteger(Integer.MAX_VALUE);
      FutureTask<Integer> renames = new FutureTask<>(() -> renameUpTo(top, done, last));
      new Thread(renames, "renames").start();
      await(() -> done.get() > 200);
      cluster.cluster("cut", 1).succeeded();
      Path seen = cluster.mnt(2).resolve("top");
      await(() -> cluster.shell.run("mkdir", "-p", seen.resolve("freed")).exit() == 0);
      last.set(0);

      ProcessHandle.of(cluster.pid(1)).orElseThrow().destroyForcibly();
      cluster.cluster("heal", 1).succeeded();

      int acknowledged = renames.get();
      assertThat(seen.toFile().list()).containsAnyOf("" + acknowledged, "" + (acknowledged + 1));
    }
  }

  /** Renames 0 to 1, 1 to 2 and so on. Returns the last name that a successful call has given. */
  private static int renameUpTo(Path directory, AtomicInteger done, AtomicInteger last)
      throws InterruptedException {
    try {
      for (int i = 0; i < last.get(); i = done.incrementAndGet()) {
        Thread.sleep(10); // the cut is to come between two calls
        Files.move(directory.resolve("" + i), directory.resolve("" + (i + 1)), ATOMIC_MOVE);
      }
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("Input/output error");
    }
    return done.get();
  }

  /** Java 25 starts the watchdog by fork(2). A killed process cannot resolve a page fault. */
  @Test
  void aNodeGoesOnIfItsSuccessorHasAWrongSecret(@TempDir Path directory) throws Exception {
    Path secret = Files.writeString(Files.createTempFile(directory, "secret", ""), "1a".repeat(32));
    String service = FabricUnderTest.address() + ":" + ClusterFixture.freePort();
    Path second = mounts.newMountPoint("second");
    mounts
        .mount(
            mnt,
            "--secret-file",
            Files.copy(secret, directory.resolve("of-service")),
            "--listen",
            service)
        .succeeded();
    mounts.mount(second, "--secret-file", secret, "--meta", service).succeeded();
    RunningMounts.Entry before = mounts.node(second);
    Files.writeString(secret, "2b".repeat(32));

    assertThat(mounts.regionfs("restart", second).err()).contains("goes on", "secret");

    assertThat(before.isRunning()).isTrue();
    Files.createDirectory(second.resolve("served"));
    mounts.discard(second).succeeded();
    mounts.discard(mnt).succeeded();
  }

  @Test
  void aForkDoesNotWriteProtectTheBuffersOfRequests() throws Exception {
    mounts.mount(mnt, "-o", "restart").succeeded();
    assertThat(Files.readString(Path.of("/proc/" + mounts.node(mnt).pid() + "/smaps")))
        .containsPattern("VmFlags: rd wr .* dc ");
    mounts.discard(mnt).succeeded();
  }

  @Test
  void aNodeIsRestartedAfterItsJavaWasReplaced(@TempDir Path directory) throws Exception {
    // Java finds its home by the real paths of these files. All others can be links.
    Path installed = Path.of(System.getProperty("java.home"));
    Path java = directory.resolve("java");
    mounts.shell.run("cp", "-as", installed, java).succeeded();
    for (String file : List.of("bin/java", "lib/libjli.so", "lib/server/libjvm.so")) {
      Files.copy(installed.resolve(file), java.resolve(file), REPLACE_EXISTING, COPY_ATTRIBUTES);
    }
    List<Object> mount = new ArrayList<>(List.of("env", "JAVA_HOME=" + java, Shell.REGIONFS));
    mount.addAll(List.of(mounts.mountCommand(mnt)));
    mounts.shell.run(mount.toArray()).succeeded();
    long first = mounts.node(mnt).pid();
    assertThat(Files.readString(Path.of("/proc/" + first + "/maps")))
        .contains(java + "/lib/server");
    Files.writeString(mnt.resolve("f"), "kept");

    Files.delete(java.resolve("lib/jspawnhelper"));
    mounts.regionfs("restart", mnt).succeeded();

    assertThat(mounts.node(mnt).pid()).isNotEqualTo(first);
    assertThat(mnt.resolve("f")).hasContent("kept");
    mounts.discard(mnt).succeeded();
    mounts.shell.run("rm", "-r", java).succeeded(); // JUnit would warn of each link
  }

  @Test
  void aMountInTheForegroundEndsOnlyWithItsLastNode() throws Exception {
    Process command =
        mounts.shell.start(
            Shell.words(mounts.mountCommand(mnt, "-f", "-o", "restart"), Shell.REGIONFS));
    await("mounted", () -> mounts.running.at(mnt).isPresent());
    RunningMounts.Entry first = mounts.node(mnt);

    ClusterFixture.kill(first);
    Files.delete(Files.createFile(mnt.resolve("f")));
    await("another node", () -> mounts.node(mnt).pid() != first.pid());
    RunningMounts.Entry second = mounts.node(mnt);
    LibC.INSTANCE.kill((int) command.pid(), SIGTERM);

    await("the command has ended", () -> !command.isAlive());
    assertThat(command.exitValue()).isZero();
    mounts.assertGone(second);
  }

  /** The node keeps such a file open in its own mount. Its end would wait for the changed page. */
  @Test
  void aMountInTheForegroundIsRestartedUnderAChangedMapping() throws Exception {
    String service = FabricUnderTest.address() + ":" + ClusterFixture.freePort();
    Path other = mounts.newMountPoint("other");
    mounts.mount(other, "--listen", service).succeeded();
    Process command =
        mounts.shell.start(
            Shell.words(mounts.mountCommand(mnt, "-f", "--meta", service), Shell.REGIONFS));
    await("mounted", () -> mounts.running.at(mnt).isPresent());
    Files.write(other.resolve("f"), new byte[2]);
    String program =
        """
        import fcntl, mmap, os, subprocess, sys
        restart = subprocess.Popen(["sh", "-c", 'read go; "$0" restart "$1"', sys.argv[2], sys.argv[1]], stdin=subprocess.PIPE)
        file = os.open(sys.argv[1] + "/f", os.O_RDWR)
        memory = mmap.mmap(file, 2)
        fcntl.flock(file, fcntl.LOCK_EX)
        memory[0] = 1
        fcntl.flock(file, fcntl.LOCK_UN)
        memory[1] = 2
        restart.communicate()
        memory.flush()
        sys.exit(restart.returncode)
        """;

    mounts.shell.run("python3", "-c", program, mnt, Shell.REGIONFS).succeeded();

    assertThat(other.resolve("f")).hasBinaryContent(new byte[] {1, 2});
    mounts.discard(mnt).succeeded();
    await("the command has ended", () -> !command.isAlive());
    mounts.discard(other).succeeded();
  }

  @Test
  void aMountEndsWithTheReasonIfNoNodeCanTakeOver() throws Exception {
    mounts.mount(mnt, "-o", "restart").succeeded();
    RunningMounts.Entry node = mounts.node(mnt);
    Files.delete(MountRecords.file(node.memoryDirectory()));

    ClusterFixture.kill(node);

    assertThatThrownBy(() -> Files.createFile(mnt.resolve("f"))).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> ChosenMount.at(mounts.running, mnt))
        .hasMessageContaining("has ended, because");
    mounts.discard(mnt).succeeded();
  }
}
