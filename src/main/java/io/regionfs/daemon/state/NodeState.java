package io.regionfs.daemon.state;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.proto.ProcessSite;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Opens and checks a node's state directory. The node's identity, names and memory belong together.
 * If one of them is missing while another is there, it was lost, and the node refuses to start.
 * Otherwise it would delete the remaining parts, or would not recognise its own files.
 */
public final class NodeState {
  private final Path directory;
  private final String giveUp;
  private final boolean isNew;
  private Identity identity;

  private NodeState(Path directory, String giveUp, Identity identity, boolean isNew) {
    this.directory = directory;
    this.giveUp = giveUp;
    this.identity = identity;
    this.isNew = isNew;
  }

  /**
   * @param memory the directory for the memory that this node will lend
   * @throws IOException or CommandException if a part is missing; the message names it and says
   *     what to do
   */
  public static NodeState open(NodeOptions options, Path memory) throws IOException {
    Path directory = options.stateDirectory();
    String giveUp =
        "to give up this mount's files: "
            + CommandHints.command(
                "umount", "--discard", options.mountPoint(), "--state-dir", directory);
    Discarding.finish(directory);
    Identity found = Identity.find(directory, "restore it; " + giveUp);
    boolean isNew = found == null;
    NodeState state =
        new NodeState(directory, giveUp, found == null ? Identity.random() : found, isNew);
    state.checkNames(options.ownsCluster(), memory);
    state.checkMemory(memory);
    if (isNew) {
      state.identity.keep(directory);
    }
    return state;
  }

  private void checkNames(boolean wanted, Path memory) throws IOException {
    Path names = directory.resolve(KeptFiles.METADATA);
    boolean there = Files.exists(names.resolve(MetaReplicaIdentity.FILE));
    if (isNew && there) {
      throw missing(directory.resolve(Identity.FILE), "this mount's identity", names.toString());
    }
    if (!wanted && (there || identity.keepsNames())) {
      throw new CommandException(
          "state directory "
              + directory
              + " keeps the files of a mount without --meta: mount it without, or give another"
              + " --state-dir; "
              + giveUp);
    }
    if (wanted && !identity.cluster().isEmpty()) {
      throw new CommandException(
          "state directory "
              + directory
              + " belongs to a mount of cluster "
              + identity.cluster()
              + ": give its --meta, or another --state-dir; "
              + giveUp);
    }
    Optional<KeptFiles> kept = KeptFiles.in(directory);
    if (wanted && !isNew && !there) {
      if (identity.keepsNames() || kept.filter(files -> files.inodes() > 0).isPresent()) {
        throw missing(names, "the metadata of this mount's files", directory.toString());
      }
      if (LentFiles.count(memory) > 0) {
        throw missing(names, "the metadata of this mount's files", "their memory in " + memory);
      }
    }
  }

  private void checkMemory(Path memory) throws IOException {
    if (isNew && LentFiles.count(memory) > 0) {
      KeptFiles.noteOfKilled(directory, memory); // so that --discard finds it
      throw missing(
          directory.resolve(Identity.FILE),
          "this mount's identity",
          "memory of its files in " + memory);
    }
    Path before = Path.of(identity.memory());
    if (!identity.memory().isEmpty() && !before.equals(memory) && LentFiles.count(before) > 0) {
      throw new CommandException(
          "the memory of this mount's files is in "
              + before
              + ", not in "
              + memory
              + ": give "
              + ShellQuoting.command("--memory-dir", String.valueOf(before.getParent()))
              + "; "
              + giveUp);
    }
  }

  private IOException missing(Path part, String what, String beside) {
    return new IOException(
        part + " is missing (" + what + "), but not " + beside + ": restore it; " + giveUp);
  }

  /** Whether this process has made the identity, so that no file has ever been at the node. */
  public boolean isNew() {
    return isNew;
  }

  public long key() {
    return identity.key();
  }

  /** For a process that does not own the directory. Empty: no node has started there. */
  public static Optional<Long> keyIn(Path directory) throws IOException {
    return Optional.ofNullable(Identity.find(directory, "restore it")).map(Identity::key);
  }

  /**
   * Whether the node of this directory has founded or joined a cluster, and still belongs to it.
   */
  public static boolean hasCluster(Path directory) throws IOException {
    Identity found = Identity.find(directory, "restore it");
    return (found != null && !found.cluster().isEmpty())
        || MetaReplicaIdentity.ofMember(directory.resolve(KeptFiles.METADATA)).isPresent();
  }

  /**
   * What lets the metadata service tell a restart of this node from a clone. To be called with the
   * state directory locked.
   */
  public ProcessSite site(Path memory) throws IOException {
    return ProcessSite.newBuilder()
        .setLock(StateLock.mark(directory))
        .setDirectory((Long) Files.getAttribute(directory, "unix:ino"))
        .setHasMemory(LentFiles.count(memory) > 0)
        .build();
  }

  /** Tells the user how to delete all files of this node. */
  String giveUp() {
    return giveUp;
  }

  /** Notes the cluster that the node has joined. */
  public void joined(String clusterId) throws IOException {
    identity = identity.of(clusterId, directory, giveUp).keepInstead(identity, directory);
  }

  /** Notes whether the directory has the metadata of a cluster of the node's own. */
  public void keepsNames(boolean keeps) throws IOException {
    identity = identity.keepingNames(keeps).keepInstead(identity, directory);
  }

  void lends(Path memory) throws IOException {
    identity = identity.lending(memory).keepInstead(identity, directory);
  }
}
