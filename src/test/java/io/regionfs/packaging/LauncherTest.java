package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code scripts/regionfs} in a made-up package, whose Java prints its command line. */
class LauncherTest {
  private static final String JAR = "lib/regionfs-1-all.jar";
  private static final String CACHE = "lib/regionfs-1-all.aot";
  private static final String KEY = CACHE + ".key";
  private static final String C1 = "-XX:TieredStopAtLevel=1";
  private static final String C2 = "-XX:TieredStopAtLevel=4";
  private static final String EARLY = "-XX:CompileThresholdScaling=";

  @TempDir private Path top = Path.of("");

  private void write(String name, String text) throws IOException {
    Path file = top.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
    Files.setLastModifiedTime(file, FileTime.fromMillis(7000));
  }

  private void makeJava(String home, int version) throws IOException {
    write(home + "/bin/java", "#!/bin/sh\necho \"$0 $*\"\n");
    write(home + "/release", "JAVA_VERSION=\"" + version + ".0.1\"\n");
    write(home + "/lib/modules", "modules");
    write(home + "/lib/server/libjvm.so", "vm");
  }

  private String launch(String command, Object... variables) throws Exception {
    Object[] launcher = Shell.words(command.split(" "), top.resolve("scripts/regionfs"));
    Object[] env =
        Shell.words(
            variables,
            "env",
            "JAVA_HOME=",
            "REGIONFS_JAVA_OPTS=",
            "REGIONFS_COMPILER=",
            "REGIONFS_TEST_ROOT=" + top,
            "PATH=" + top.resolve("bin") + ":" + System.getenv("PATH"));
    Shell.Result result = new Shell(Map.of()).run(Shell.words(launcher, env)).succeeded();
    assertThat(result.err()).isEmpty();
    return result.out();
  }

  private void setProcessors(int count) throws IOException {
    write("bin/nproc", "#!/bin/sh\necho ${OMP_NUM_THREADS:-" + count + "}\n");
  }

  @BeforeEach
  void install() throws IOException {
    write("scripts/regionfs", Files.readString(Shell.REGIONFS));
    makeJava("lib/runtime", 25);
    setProcessors(3);
    write(JAR, "jar");
    write(CACHE, "cache");
    write(KEY, "cluster 7:3:5:7:2\n");
  }

  @Test
  void onlyDaemonsCompileEarly() throws Exception {
    assertThat(launch("mount -f")).contains("lib/runtime/bin/java ", CACHE, C1, EARLY);
    assertThat(launch("meta --in-background")).contains(CACHE, C1, EARLY);
    assertThat(launch("mount /mnt")).contains(CACHE, C1).doesNotContain(EARLY);
    assertThat(launch("mount -f --after-crash")).contains(CACHE, C1).doesNotContain(EARLY);
  }

  @Test
  void daemonsWithFourProcessorsHaveC2AndSoHaveTheirSuccessors() throws Exception {
    setProcessors(4);
    assertThat(launch("meta -f", "OMP_NUM_THREADS=1"))
        .contains(C2, "Tier3Invocation", "Tier4Invocation");
    assertThat(launch("mount -f --after-crash"))
        .contains(C2, "Tier4Invocation", "MaxInlineLevel")
        .doesNotContain("Tier3Invocation");
    assertThat(launch("status")).contains(C1);
    assertThat(launch("mount -f", "REGIONFS_COMPILER=c1")).contains(C1, EARLY);
  }

  @Test
  void theYoungGenerationGrowsWithTheHostUnlessTheHeapIsSmall() throws Exception {
    setProcessors(40);
    assertThat(launch("mount -f", "REGIONFS_JAVA_OPTS=-Xmx16g")).contains("NewSize=64m");
    assertThat(launch("mount -f", "REGIONFS_JAVA_OPTS=-Xmx64m")).doesNotContain("NewSize=64m");
    assertThat(launch("status")).doesNotContain("NewSize=64m");
  }

  @Test
  void theVariableGivesC2ToASmallHost() throws Exception {
    assertThat(launch("mount -f", "REGIONFS_COMPILER=c2")).contains(C2);
    assertThat(launch("status", "REGIONFS_COMPILER=c2")).contains(C1);
    Shell mistaken = new Shell(Map.of("REGIONFS_COMPILER", "fast"));
    assertThat(mistaken.run(top.resolve("scripts/regionfs"), "status").err())
        .contains("c1, c2 or auto");
  }

  @ParameterizedTest
  @CsvSource({
    "job/step/cpu.max, max 100000, 4",
    "job/step/cpu.max, 400000 100000, 4",
    "job/cpu.max, 399000 100000, 1",
    "cpu.max, 200000 100000, 1",
    "other/cpu.max, 100000 100000, 4",
    "cpu/old/cpu.cfs_quota_us, -1, 4",
    "cpu/old/cpu.cfs_quota_us, 200000, 1"
  })
  void theQuotasOfCgroupsCount(String file, String quota, int level) throws Exception {
    setProcessors(64);
    write("proc/self/cgroup", "3:cpuset:/other\n2:cpu,cpuacct:/old\n0::/job/step\n");
    write("sys/fs/cgroup/cpu/old/cpu.cfs_period_us", "100000\n");
    write("sys/fs/cgroup/" + file, quota + "\n");
    assertThat(launch("mount -f")).contains("-XX:TieredStopAtLevel=" + level);
  }

  @Test
  void commandsHaveACacheOfTheirOwnWhileTheKeyFits() throws Exception {
    Files.createFile(top.resolve(CACHE + ".commands"));
    Files.createFile(top.resolve("lib/regionfs-1-all.jsa"));
    assertThat(launch("agent")).contains(".aot.commands").doesNotContain("AOTCache", "-all.jsa");
    assertThat(launch("mount -f")).contains("AOTCache").doesNotContain(".aot.commands");
    write(JAR, "something else\n");
    assertThat(launch("agent")).doesNotContain(CACHE);
  }

  @Test
  void commandsPreferTheArchiveOfTheInstallation() throws Exception {
    Files.createFile(top.resolve("lib/regionfs-1-all.jsa"));
    assertThat(launch("status")).contains("-all.jsa").doesNotContain(CACHE);
    assertThat(launch("mount -f")).contains(CACHE).doesNotContain("-all.jsa");
  }

  @ParameterizedTest
  @ValueSource(strings = {JAR, CACHE, KEY, "lib/runtime/lib/modules"})
  void theCacheIsIgnoredAfterAChangeOf(String file) throws Exception {
    write(file, "something else\n");
    assertThat(launch("mount -f")).contains(C1).doesNotContain(CACHE);
  }

  @Test
  void theCacheIsIgnoredForANewJarOfTheSameSize() throws Exception {
    Files.setLastModifiedTime(top.resolve(JAR), FileTime.fromMillis(8000));
    assertThat(launch("mount -f")).contains(C1).doesNotContain(CACHE);
  }

  @ParameterizedTest
  @ValueSource(strings = {CACHE, KEY})
  void itStartsWithout(String file) throws Exception {
    Files.delete(top.resolve(file));
    assertThat(launch("mount -f")).contains(C1).doesNotContain(CACHE);
  }

  @Test
  void javaHomeHasPrecedenceUnlessItIsTooOld() throws Exception {
    String home = "JAVA_HOME=" + top.resolve("other");
    makeJava("other", 26);
    write("other/lib/modules", "other modules");
    assertThat(launch("mount -f", home))
        .contains("other/bin/java ", C1)
        .doesNotContain(CACHE, "aot*");
    makeJava("other", 24);
    assertThat(launch("mount -f", home)).contains("lib/runtime/bin/java ", CACHE);
  }

  @ParameterizedTest
  @ValueSource(strings = {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"})
  void optionsOfTheSiteStayUnlessTheyWouldStopJava(String name) throws Exception {
    write("lib/runtime/bin/java", "#!/bin/sh\necho $" + name + "\n");
    assertThat(
            launch(
                "status",
                name
                    + "=-XX:+UseG1GC -Xms8g -Dhttps.proxyHost=p -Xmx32m -Djava.io.tmpdir=/proc/none -Xmx16g -Xss200k"))
        .isEqualTo("-Dhttps.proxyHost=p -Xmx16g\n");
  }

  @Test
  void onlyPropertiesStayOfOptionsThatJavaRefuses() throws Exception {
    write(
        "lib/runtime/bin/java",
        "#!/bin/sh\ncase $_JAVA_OPTIONS in *Perm*) exit 1 ;; esac; echo $_JAVA_OPTIONS\n");
    assertThat(launch("status", "_JAVA_OPTIONS=-XX:MaxPermSize=1g -Da='b c' -verbose:gc -Xmx9g"))
        .isEqualTo("-Da='b c'\n");
  }

  @Test
  void theSettingsOfTheCallersShellReachNeitherTheLauncherNorItsChildren() throws Exception {
    write("lib/runtime/bin/java", "#!/bin/sh\necho \"$PATH$SHELLOPTS$BASHOPTS$TMOUT\"\n");
    write("profile", "echo Loading modules\n");
    assertThat(
            launch(
                "status",
                "PATH=/nowhere",
                "BASH_ENV=" + top.resolve("profile"),
                "SHELLOPTS=xtrace:noglob",
                "BASHOPTS=failglob",
                "TMOUT=900",
                "BASH_FUNC_readlink%%=() { :; }"))
        .isEqualTo("/nowhere:/usr/bin:/bin\n");
  }

  @Test
  void anAgentHasTheHardLimits() throws Exception {
    write("lib/runtime/bin/java", "#!/bin/sh\n[ $(ulimit -St) = $(ulimit -Ht) ] && echo raised\n");
    Shell.Result agent =
        new Shell(Map.of("JAVA_HOME", ""))
            .run("prlimit", "--cpu=100:", top.resolve("scripts/regionfs"), "agent");
    assertThat(agent.out()).isEqualTo("raised\n");
  }

  @Test
  void processesShareThePagesOfTheCache() throws Exception {
    assertThat(launch("mount -f")).contains(CACHE, "-XX:ArchiveRelocationMode=0");
  }

  @Test
  void theCallersCollectorReplacesOurs() throws Exception {
    assertThat(launch("status")).contains("UseSerialGC");
    assertThat(launch("status", "REGIONFS_JAVA_OPTS=-XX:+UseG1GC")).doesNotContain("UseSerialGC");
  }

  @Test
  void theCallersOptionsHavePrecedence() throws Exception {
    assertThat(launch("mount -f", "REGIONFS_JAVA_OPTS=" + C2))
        .contains(CACHE, C2)
        .doesNotContain(C1, EARLY);
    for (String given :
        List.of("REGIONFS_JAVA_OPTS=-Xshare:off", "JAVA_TOOL_OPTIONS=-XX:SharedArchiveFile=a")) {
      assertThat(launch("mount -f", given)).contains(C1).doesNotContain(CACHE);
    }
  }
}
