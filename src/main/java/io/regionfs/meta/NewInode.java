package io.regionfs.meta;

import com.google.protobuf.ByteString;
import io.regionfs.model.Exporter;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import org.jspecify.annotations.Nullable;

/**
 * Describes the inode that {@link Metadata#create} creates.
 *
 * @param name null: the file has no name; it is open from the start and ends with its last close
 * @param umask clears bits of the mode, unless the directory has a default ACL
 * @param target the target of a symlink; otherwise empty
 * @param home the node whose memory will hold the file's bytes
 * @param open whether this node opens the file in the same step, as by {@link Metadata#open}
 * @param openForWrite whether that open also starts a write session
 * @param exporter the process of the home that the file ends with; null: the file lives until it is
 *     unlinked
 * @param device the numbers of a device, as in {@link io.regionfs.model.Attributes}
 * @param linkable whether {@link Metadata#link} may give an unnamed file its first name
 * @param parentHome the value of the directory's attribute {@link Metadata#HOME} by which the home
 *     was chosen, empty if it has none; null: the home does not depend on the directory
 * @param parentStripe the same of {@link Metadata#STRIPE}
 * @param layout where the file's bytes will be. It begins with the home
 * @param replicas on how many hosts the file's bytes should be if its directory does not say that
 */
public record NewInode(
    InodeId parent,
    @Nullable Name name,
    FileType type,
    int mode,
    int umask,
    int uid,
    int gid,
    ByteString target,
    NodeId home,
    boolean open,
    boolean openForWrite,
    @Nullable Exporter exporter,
    int device,
    boolean linkable,
    @Nullable String parentHome,
    String parentStripe,
    Layout layout,
    int replicas) {
  /** An inode whose home does not depend on the directory. */
  public NewInode(
      InodeId parent,
      @Nullable Name name,
      FileType type,
      int mode,
      int umask,
      int uid,
      int gid,
      ByteString target,
      NodeId home,
      boolean open,
      boolean openForWrite,
      @Nullable Exporter exporter,
      int device,
      boolean linkable) {
    this(
        parent,
        name,
        type,
        mode,
        umask,
        uid,
        gid,
        target,
        home,
        open,
        openForWrite,
        exporter,
        device,
        linkable,
        null,
        "",
        Layout.plain(home),
        1);
  }

  /**
   * The same file with another layout, chosen by the directory's attributes.
   *
   * @param homeAttribute {@link Metadata#HOME} of the directory; empty: it has none
   * @param stripeAttribute {@link Metadata#STRIPE} of the directory; empty: it has none
   */
  public NewInode at(Layout chosen, String homeAttribute, String stripeAttribute) {
    return new NewInode(
        parent,
        name,
        type,
        mode,
        umask,
        uid,
        gid,
        target,
        chosen.home(),
        open,
        openForWrite,
        exporter,
        device,
        linkable,
        homeAttribute,
        stripeAttribute,
        chosen,
        replicas);
  }

  /** An inode that lives until it is unlinked. */
  public NewInode(
      InodeId parent,
      Name name,
      FileType type,
      int mode,
      int umask,
      int uid,
      int gid,
      ByteString target,
      NodeId home,
      boolean open,
      boolean openForWrite) {
    this(
        parent,
        name,
        type,
        mode,
        umask,
        uid,
        gid,
        target,
        home,
        open,
        openForWrite,
        null,
        0,
        false);
  }
}
