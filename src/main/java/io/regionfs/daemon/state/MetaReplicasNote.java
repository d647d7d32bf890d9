package io.regionfs.daemon.state;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.options.NodeOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a node's next process where the metadata replicas are, because it inherits a command line
 * whose {@code --meta} may be out of date. The file has an address on each line, and exists only
 * while {@code --meta} lacks one of them.
 */
public record MetaReplicasNote(NodeOptions options) {
  private static final Logger LOG = LoggerFactory.getLogger(MetaReplicasNote.class);
  static final String FILE = "replica-addresses";

  private Path file() {
    return options.stateDirectory().resolve(FILE);
  }

  /** Not synced: no process inherits a mount across a reboot. */
  public void write(List<InetSocketAddress> replicas) {
    try {
      if (options.metadata().containsAll(replicas)) {
        Files.deleteIfExists(file());
      } else {
        String lines =
            replicas.stream().map(Addresses::text).collect(Collectors.joining("\n", "", "\n"));
        DurableFiles.replace(file(), lines.getBytes(StandardCharsets.UTF_8), false);
      }
    } catch (IOException e) {
      LOG.warn(
          "A restart of this daemon may not find the metadata replicas: {}",
          DefaultDirectories.explain(e));
    }
  }

  /** The noted addresses, and then those of {@code --meta}. */
  public List<InetSocketAddress> addresses() {
    try {
      return Stream.concat(
              Files.readAllLines(file()).stream().map(Addresses::service),
              options.metadata().stream())
          .distinct()
          .toList();
    } catch (NoSuchFileException e) {
      return options.metadata();
    } catch (IOException | IllegalArgumentException e) {
      LOG.warn("{} cannot be read, so only --meta is used: {}", file(), e.getMessage());
      return options.metadata();
    }
  }
}
