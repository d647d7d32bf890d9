package io.regionfs.replication;

import io.regionfs.model.Attributes;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.FileGroups;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What the metadata service knows and decides about the homes of files. */
public interface FileHomes {
  /** The node that asks. */
  NodeId self();

  Attributes attributes(InodeId file);

  /**
   * Gives a file another home. The present one is this node. If the new home has a copy, this node
   * has one afterwards.
   *
   * @param ctime of the file as the service has it. ESTALE if it is another
   */
  void move(InodeId file, Instant ctime, NodeId to);

  /**
   * Returns the attributes, and changes the file's ctime. So a {@link #move} that was asked for
   * before, and has not been carried out yet, is refused.
   */
  Attributes touch(InodeId file);

  /**
   * A page of the files that are listed at this node, as {@link io.regionfs.proto.FilesAtQuery}.
   */
  FileGroups filesHere(long after);

  /** Whether a node's lease is valid. */
  boolean isAlive(NodeId node);

  /**
   * A number that changes when this node's lease has run out. Negative while the lease may not be
   * valid. As long as the number is the same, no other node has taken over a file of this one.
   */
  long lease();

  /**
   * Says which other nodes have all bytes of a file. Waits for the service.
   *
   * @throws io.regionfs.model.FsException ESTALE or ENOENT if this node is not the file's home
   */
  void setCopies(InodeId file, List<NodeId> copies);

  /**
   * Makes this node the home of a file of which it has a copy. The other copies go on counting.
   *
   * @param from the present home, which has ended
   * @param lost the home is alive, and does not have the file's bytes
   * @throws io.regionfs.model.FsException ESTALE or ENOENT if the copy is of no use
   */
  Attributes takeHome(InodeId file, NodeId from, boolean lost);

  /** The emptiest of the other living nodes that have room for the bytes; null if there is none. */
  @Nullable NodeId placeForCopy(long bytes, Set<NodeId> except);
}
