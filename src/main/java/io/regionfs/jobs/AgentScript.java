package io.regionfs.jobs;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.jobs.agent.Agent;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The shell script that starts an agent, and the files of this program, which the script asks for
 * on a host that has no jar of the same name and size.
 */
final class AgentScript {
  private final List<Path> files = new ArrayList<>();
  private final StringBuilder common = new StringBuilder();
  private final StringBuilder exports = new StringBuilder();

  /**
   * @param stateDirectory the parent of the work directories
   */
  AgentScript(String stateDirectory) throws IOException {
    Path launcher = launcher();
    Path jar = Path.of(System.getProperty("java.class.path"));
    common.append(variable("launcher", launcher)).append(variable("base", stateDirectory));
    common
        .append(variable("jar", jar.getFileName()))
        .append(variable("jar_bytes", Files.size(jar)));
    common.append(variable("machine", System.getProperty("os.arch").replace("amd64", "x86_64")));
    common.append(variable("jar_time", Files.getLastModifiedTime(jar).to(TimeUnit.SECONDS)));
    common.append("receive_program() {\n");
    offer(launcher, "scripts/regionfs");
    offer(jar, "lib/" + jar.getFileName());
    common.append("}\nreceive_machine_code() {\n:\n");
    offerBeside(jar, "native/libdisni.so", "native/librocksdbjni.so");
    if (Files.isDirectory(jar.resolveSibling("runtime"))) {
      String cache = jar.getFileName().toString().replaceFirst("\\.jar$", ".aot");
      offerBeside(jar, "runtime", cache, cache + ".key");
    }
    common.append("}\n");
    common.append(resource("work-directory.sh")).append(resource("start-agent.sh"));
  }

  private static String resource(String name) throws IOException {
    try (InputStream text = Objects.requireNonNull(AgentScript.class.getResourceAsStream(name))) {
      return new String(text.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /**
   * The script that runs a command of RegionFS on a member, instead of an agent.
   *
   * @param lifeline whether the command gets no stdin, and is ended when that is closed
   */
  static String ofCommand(ClusterPlan plan, String host, List<String> arguments, boolean lifeline)
      throws IOException {
    return variable("base", plan.access().stateDirectory())
        + variable("name", WorkDirectory.name(plan.mountPoint(), host))
        + resource("work-directory.sh")
        + ofCommand("", arguments, lifeline);
  }

  /**
   * The same for the node of a Slurm job, whose mount point is not known here.
   *
   * @param wanted a path that must be in its mount; empty: the mount point is appended
   */
  static String ofCommandInJob(String job, String wanted, List<String> arguments, boolean lifeline)
      throws IOException {
    return variable("wanted", wanted) + ofCommand(job, arguments, lifeline);
  }

  private static String ofCommand(String job, List<String> arguments, boolean lifeline)
      throws IOException {
    return variable("job", job)
        + variable("called", CommandHints.called())
        + variable("lifeline", lifeline ? "yes" : "")
        + variable("columns", System.getenv().getOrDefault("COLUMNS", ""))
        + arguments.stream()
            .map(AgentScript::quote)
            .collect(Collectors.joining(" ", "set -- ", "\n"))
        + resource("run-on-member.sh");
  }

  /** The script {@code regionfs} that has started this process. */
  static Path launcher() {
    String launcher = System.getProperty("regionfs.launcher");
    if (launcher == null) {
      throw new CommandException("this command needs its launcher: run 'regionfs', not 'java'");
    }
    return Path.of(launcher);
  }

  /** Offers those of the files and trees that exist. A runtime's only links repeat its licenses. */
  private void offerBeside(Path jar, String... names) throws IOException {
    for (String name : names) {
      Path top = jar.resolveSibling(name);
      if (Files.exists(top)) {
        Path real = top.toRealPath();
        try (Stream<Path> tree =
            Files.find(real, Integer.MAX_VALUE, (path, attributes) -> attributes.isRegularFile())) {
          for (Path file : tree.toList()) {
            offer(file, Path.of("lib", name).resolve(real.relativize(file)).toString());
          }
        }
      }
    }
  }

  private void offer(Path file, String target) throws IOException {
    common.append("receive " + files.size() + " " + Files.size(file) + " " + quote(target) + "\n");
    files.add(file);
  }

  /** The values may be the user's keys. They go through stdin, and so into no command line. */
  void export(Map<String, String> variables) {
    variables.forEach((name, value) -> exports.append("export ").append(variable(name, value)));
    exports
        .append("export ")
        .append(variable(Agent.FORWARDED, String.join(" ", variables.keySet())));
  }

  String text(String mountPoint, String host, String job) {
    return variable("name", WorkDirectory.name(mountPoint, host))
        + variable("job", job)
        + exports
        + common;
  }

  Path file(int number) {
    return files.get(number);
  }

  private static String variable(String name, Object value) {
    return name + "=" + quote(value.toString()) + "\n";
  }

  /** Not {@code ShellQuoting}: dash does not know its form for control characters. */
  static String quote(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
