package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.util.Set;

/** The attributes of an inode at one moment. */
record ClusterAttributes(Attributes inode) implements PosixFileAttributes {
  @Override
  public FileTime lastModifiedTime() {
    return FileTime.from(inode.mtime());
  }

  @Override
  public FileTime lastAccessTime() {
    return FileTime.from(inode.atime());
  }

  @Override
  public FileTime creationTime() {
    return FileTime.from(inode.btime());
  }

  @Override
  public boolean isRegularFile() {
    return inode.type() == FileType.FILE;
  }

  @Override
  public boolean isDirectory() {
    return inode.type() == FileType.DIRECTORY;
  }

  @Override
  public boolean isSymbolicLink() {
    return inode.type() == FileType.SYMLINK;
  }

  @Override
  public boolean isOther() {
    return !isRegularFile() && !isDirectory() && !isSymbolicLink();
  }

  @Override
  public long size() {
    return inode.size();
  }

  /** Inode numbers are never used again. */
  @Override
  public Object fileKey() {
    return inode.inode();
  }

  @Override
  public UserPrincipal owner() {
    return Principals.user(inode.uid());
  }

  @Override
  public GroupPrincipal group() {
    return Principals.group(inode.gid());
  }

  @Override
  public Set<PosixFilePermission> permissions() {
    return FileMode.permissions(inode.mode());
  }
}
