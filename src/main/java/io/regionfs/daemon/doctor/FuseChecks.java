package io.regionfs.daemon.doctor;

import io.regionfs.base.posix.mounts.Fusermount;
import io.regionfs.daemon.doctor.Finding.Verdict;
import io.regionfs.net.verbs.device.Libraries;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Checks what a FUSE mount needs: the device, the library and fusermount. */
record FuseChecks(ExaminedMachine machine) {

  List<Finding> examine() {
    return List.of(device(), library(), fusermount());
  }

  private Finding device() {
    Path device = machine.path("dev/fuse");
    if (!Files.exists(device)) {
      return Finding.fail(
          "fuse device",
          "/dev/fuse is missing",
          "modprobe fuse; in a container: start it with --device /dev/fuse --cap-add SYS_ADMIN");
    }
    try {
      new RandomAccessFile(device.toFile(), "rw").close();
      return Finding.ok("fuse device", "/dev/fuse can be opened");
    } catch (IOException e) {
      return Finding.fail(
          "fuse device",
          "/dev/fuse cannot be opened: " + e.getMessage(),
          "as root: chmod 666 /dev/fuse; in a container: start it with --device /dev/fuse");
    }
  }

  private Finding library() {
    String library = System.mapLibraryName("fuse") + ".2";
    return new Libraries(machine.root(), Map.of())
        .find(library)
        .or(() -> machine.libraries().find(library))
        .map(path -> Finding.ok("fuse library", path.toString()))
        .orElseGet(() ->
            Finding.fail(
                "fuse library", library + " is not installed", "apt-get install libfuse2"));
  }

  private Finding fusermount() {
    if (machine.uid() == 0 && !machine.mayMount()) {
      return Finding.fail(
          "fusermount",
          "root cannot mount here, and fusermount does not help: CAP_SYS_ADMIN is missing",
          "start the container with --cap-add SYS_ADMIN; after unshare -r: unshare -rm");
    }
    Verdict without = machine.mayMount() ? Verdict.WARN : Verdict.FAIL;
    Optional<Path> program = Fusermount.ofLibfuse(machine.root(), machine.environment());
    if (program.isEmpty()) {
      return new Finding(
          "fusermount", without, "not on the PATH", "apt-get install fuse3 (only users need it)");
    }
    if (!Fusermount.isPrivileged(program.get())) {
      return new Finding(
          "fusermount",
          without,
          program.get() + " is not set-user-id: only root can mount",
          "as root: install the system's fuse3, or chmod u+s its fusermount");
    }
    if (machine.ofProcess("status", "NoNewPrivs:").equals("1")) {
      return new Finding(
          "fusermount",
          without,
          "it cannot become root, because this process has no_new_privs",
          "mount outside of the container or sandbox, and bind the mount into it");
    }
    if (machine.isNameless()) {
      return new Finding(
          "fusermount",
          without,
          "it refuses user " + machine.uid() + ", who has no name on this host",
          "ask the administrator to make 'getent passwd " + machine.uid() + "' work here");
    }
    if (!Files.exists(machine.path("etc/mtab"))) {
      return new Finding(
          "fusermount",
          without,
          "no /etc/mtab: it cannot unmount for a user",
          "as root: ln -s ../proc/self/mounts /etc/mtab");
    }
    return Finding.ok("fusermount", program.get().toString());
  }
}
