package io.regionfs.daemon.state;

import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Objects;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a node, and where its files are. It is stored in the state directory, so that a
 * restarted node is the same one.
 *
 * @param key a random number; the metadata service takes a node with another key for another node
 * @param cluster the cluster whose files are in the node's memory; empty: none, or a cluster of the
 *     node's own
 * @param keepsNames whether the state directory has the metadata of a cluster of the node's own
 * @param memory the directory of the memory that the node lends; empty: none, or not known
 */
record Identity(long key, String cluster, boolean keepsNames, String memory) {
  static final String FILE = "node.properties";

  /**
   * @param cure what to do if the file is damaged
   * @return null if there is no such file
   */
  static @Nullable Identity find(Path stateDirectory, String cure) throws IOException {
    Path file = stateDirectory.resolve(FILE);
    Properties properties = PropertiesFile.read(file, cure);
    if (properties == null) {
      return null;
    }
    try {
      return new Identity(
          Long.parseUnsignedLong(properties.getProperty("key", ""), 16),
          properties.getProperty("cluster", ""),
          Boolean.parseBoolean(properties.getProperty("names")),
          properties.getProperty("memory", ""));
    } catch (NumberFormatException e) {
      throw PropertiesFile.damaged(file, cure, e);
    }
  }

  static Identity random() {
    return new Identity(new SecureRandom().nextLong(), "", false, "");
  }

  /**
   * Notes the cluster that the node joins. The node must not join another cluster than the one
   * whose files are in its memory. The other cluster would not know these files, so they would be
   * deleted.
   *
   * @throws CommandException if the node belongs to another cluster
   */
  Identity of(String clusterId, Path stateDirectory, String cure) {
    if (!cluster.isEmpty() && !cluster.equals(clusterId)) {
      throw new CommandException(
          "state directory "
              + stateDirectory
              + " belongs to a mount of cluster "
              + cluster
              + ", and this is cluster "
              + clusterId
              + ": check --meta and --state-dir; "
              + cure);
    }
    return new Identity(key, clusterId, keepsNames, memory);
  }

  Identity keepingNames(boolean keeps) {
    return new Identity(key, cluster, keeps, memory);
  }

  Identity lending(Path directory) {
    return new Identity(key, cluster, keepsNames, directory.toString());
  }

  /** The same node, without any files. */
  Identity bare() {
    return new Identity(key, "", false, "");
  }

  /** Writes the identity to the disk and returns when it is there. */
  void keep(Path stateDirectory) throws IOException {
    Properties properties = new Properties();
    properties.setProperty("key", Long.toHexString(key));
    if (!cluster.isEmpty()) {
      properties.setProperty("cluster", cluster);
    }
    if (keepsNames) {
      properties.setProperty("names", "true");
    }
    if (!memory.isEmpty()) {
      properties.setProperty("memory", memory);
    }
    PropertiesFile.write(
        stateDirectory.resolve(FILE),
        properties,
        "Who this node is. With another key it is another node.");
  }

  /** Writes this identity if it differs from the one before. */
  Identity keepInstead(Identity before, Path stateDirectory) throws IOException {
    if (!Objects.equals(before, this)) {
      keep(stateDirectory);
    }
    return this;
  }
}
