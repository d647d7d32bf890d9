package io.regionfs.daemon;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.RegionFileSystem;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and ends a node with an empty cluster of its own, before a planned restart. That shows
 * that this installation works, and loads most of its code while programs are still served.
 */
final class Rehearsal {
  private static final Logger LOG = LoggerFactory.getLogger(Rehearsal.class);
  private static final long MEMORY_BYTES = 1 << 20;
  private static final int FILE_MODE = 0600;

  /** What a node without a mount does not use. */
  static final Pattern MOUNT_CLASSES =
      Pattern.compile(
          "io/regionfs/(fs/fuse|base/restart|daemon(?!/(admin|monitor|doctor)/)|metadata/delegation"
              + "|net/(rpc|verbs/soft|auth))/.*\\.class");

  private Rehearsal() {}

  /**
   * @param real the options of the node that follows
   */
  static void run(NodeOptions real) throws IOException, InterruptedException {
    loadClasses();
    if (real.flags().readOnlyHost()) {
      return; // its secret may not allow it a cluster
    }
    LOG.info("A new process rehearses its start with an empty cluster");
    Path state = DefaultDirectories.makePrivate(real.stateDirectory().resolve("rehearsal"));
    NodeOptions options =
        new NodeOptions(
            state.resolve("nothing"),
            List.of(),
            freeAddress(Objects.requireNonNull(real.listen()).getAddress()),
            MEMORY_BYTES,
            real.memoryDirectory(),
            HugePageUse.NEVER,
            state,
            null,
            null,
            "rehearsal",
            real.fabric(),
            real.secretFile() == null ? SecretChoice.NONE : real.secret(),
            null,
            null,
            MountFlags.parse(List.of("nopassthrough")));
    discard(options);
    try (Node node = Node.startWithoutMount(options)) {
      RegionFileSystem files = node.core().fileSystem();
      Caller caller = new Caller(0, 0, 0);
      FileSystem.Created made = files.createUnnamed(InodeId.ROOT, FILE_MODE, LibC.O_RDWR, caller);
      files.resume(made.attributes().inode(), LibC.O_RDONLY, caller, false).close();
      made.file().close();
    } finally {
      discard(options);
    }
    Files.deleteIfExists(state);
    LOG.info("The rehearsal is over");
  }

  /** Far from the default ports, where other hosts might look for a process that is down. */
  private static InetSocketAddress freeAddress(InetAddress address) throws IOException {
    while (true) {
      int port;
      try (ServerSocket any = new ServerSocket(0, 1, address)) {
        port = any.getLocalPort();
      }
      if (port < Character.MAX_VALUE && Addresses.pairIsFree(address, port)) {
        return new InetSocketAddress(address, port);
      }
    }
  }

  private static void discard(NodeOptions options) throws IOException {
    if (Files.isDirectory(LentDirectory.base(options))) {
      var _ = LentDirectory.remove(LentDirectory.base(options));
    }
    var _ = Discarding.names(options.stateDirectory());
    try (Stream<Path> files = Files.list(options.stateDirectory())) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        Files.delete(file);
      }
    }
  }

  private static void loadClasses() throws IOException {
    Path jar = Path.of(System.getProperty("java.class.path"));
    if (!Files.isRegularFile(jar)) {
      return;
    }
    try (JarFile classes = new JarFile(jar.toFile())) {
      for (String entry :
          classes.stream()
              .map(JarEntry::getName)
              .filter(MOUNT_CLASSES.asMatchPredicate())
              .toList()) {
        try {
          var _ =
              Class.forName(
                      entry.replace(".class", "").replace('/', '.'),
                      false,
                      Rehearsal.class.getClassLoader())
                  .getDeclaredConstructors(); // links it
        } catch (ClassNotFoundException | LinkageError e) {
          LOG.debug("{} is not loaded ahead", entry, e);
        }
      }
    }
  }
}
