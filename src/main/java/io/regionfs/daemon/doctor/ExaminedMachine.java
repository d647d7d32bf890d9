package io.regionfs.daemon.doctor;

import io.regionfs.base.posix.Capabilities;
import io.regionfs.base.posix.LibC;
import io.regionfs.net.verbs.device.Libraries;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The machine that is examined.
 *
 * @param root the directory that is taken for /; tests use their own
 * @param uid the user who would mount
 * @param mayMount whether this user can mount without fusermount
 */
public record ExaminedMachine(
    Path root, int uid, boolean mayMount, Map<String, String> environment) {
  public static ExaminedMachine ofThisProcess() {
    return new ExaminedMachine(
        Path.of("/"), LibC.INSTANCE.getuid(), Capabilities.allowMounting(), System.getenv());
  }

  Path path(String below) {
    return root.resolve(below);
  }

  /** The first word after a label in a file of /proc/self; empty: there is none. */
  String ofProcess(String file, String label) {
    try (Stream<String> lines =
        Files.lines(path("proc/self").resolve(file), StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith(label))
          .map(line -> line.substring(label.length()).strip().split("\\s", -1)[0])
          .findFirst()
          .orElse("");
    } catch (IOException e) {
      return "";
    }
  }

  /** Whether the user database lacks this user. Java then gives the number as the name. */
  boolean isNameless() {
    try {
      String number = Integer.toString(uid);
      return Files.getOwner(path("proc/self")).getName().equals(number)
          && !System.getProperty("user.name", "").equals(number);
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether RegionFS runs from its sources. The users of a package need no developer's tools. */
  boolean isClone() {
    String launcher = System.getProperty("regionfs.launcher");
    return launcher == null || Files.exists(Path.of(launcher).resolveSibling("setup"));
  }

  boolean isInJob() {
    return environment.containsKey("SLURM_JOB_ID");
  }

  Libraries libraries() {
    return new Libraries(root, environment);
  }

  Optional<Path> onPath(String program) {
    return Stream.of(Objects.requireNonNullElse(environment.get("PATH"), "").split(":", -1))
        .filter(directory -> directory.startsWith("/"))
        .map(directory -> root.resolve(directory.substring(1)).resolve(program))
        .filter(Files::isExecutable)
        .findFirst();
  }
}
