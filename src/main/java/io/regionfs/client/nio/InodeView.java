package io.regionfs.client.nio;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.AttributeChange.TimeChange;
import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads and changes the attributes of an inode, under the name that was asked for. */
record InodeView(String name, ClusterPath path, boolean follow) implements PosixFileAttributeView {
  @Override
  public ClusterAttributes readAttributes() throws IOException {
    return new ClusterAttributes(path.getFileSystem().files().attributes(path, follow));
  }

  private void change(AttributeChange change) throws IOException {
    path.getFileSystem().files().change(path, follow, change);
  }

  /** The creation time cannot be changed. It is ignored, as by the JDK's provider on Linux. */
  @Override
  public void setTimes(
      @Nullable FileTime modified, @Nullable FileTime accessed, @Nullable FileTime created)
      throws IOException {
    if (modified != null || accessed != null) {
      change(new AttributeChange(null, null, null, null, time(accessed), time(modified)));
    }
  }

  private static @Nullable TimeChange time(@Nullable FileTime time) {
    return time == null ? null : TimeChange.at(time.toInstant());
  }

  @Override
  public void setPermissions(Set<PosixFilePermission> permissions) throws IOException {
    setMode(FileMode.of(permissions));
  }

  void setMode(int mode) throws IOException {
    change(new AttributeChange(mode, null, null, null, null, null));
  }

  @Override
  public UserPrincipal getOwner() throws IOException {
    return readAttributes().owner();
  }

  @Override
  public void setOwner(UserPrincipal owner) throws IOException {
    setOwner(Principals.uid(owner), null);
  }

  @Override
  public void setGroup(GroupPrincipal group) throws IOException {
    setOwner(null, Principals.gid(group));
  }

  /** Removes set-id bits, as chown(2) does. */
  void setOwner(@Nullable Integer uid, @Nullable Integer gid) throws IOException {
    change(new AttributeChange(null, uid, gid, null, null, null, Kill.ALL));
  }
}
