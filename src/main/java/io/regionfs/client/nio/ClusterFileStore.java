package io.regionfs.client.nio;

import io.regionfs.base.model.Block;
import io.regionfs.fs.FileSystem.StatFs;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileOwnerAttributeView;
import java.nio.file.attribute.FileStoreAttributeView;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The memory of a cluster, or what the quotas allow that a path is under. */
final class ClusterFileStore extends FileStore {
  private static final Set<Class<? extends FileAttributeView>> VIEWS =
      Set.of(
          BasicFileAttributeView.class,
          FileOwnerAttributeView.class,
          PosixFileAttributeView.class,
          UserDefinedFileAttributeView.class);

  private final ClusterPath path;

  ClusterFileStore(ClusterPath path) {
    this.path = path;
  }

  private StatFs space() throws IOException {
    return path.getFileSystem().files().space(path);
  }

  @Override
  public String name() {
    return path.getFileSystem().address().toString();
  }

  @Override
  public String type() {
    return ClusterAddress.SCHEME;
  }

  @Override
  public boolean isReadOnly() {
    return path.getFileSystem().isReadOnly();
  }

  @Override
  public long getTotalSpace() throws IOException {
    return space().capacityBytes();
  }

  @Override
  public long getUsableSpace() throws IOException {
    return space().availableBytes();
  }

  @Override
  public long getUnallocatedSpace() throws IOException {
    return space().freeBytes();
  }

  @Override
  public long getBlockSize() {
    return Block.BYTES;
  }

  @Override
  public boolean supportsFileAttributeView(Class<? extends FileAttributeView> type) {
    return VIEWS.contains(type);
  }

  @Override
  public boolean supportsFileAttributeView(String name) {
    return NamedAttributes.VIEWS.contains(name);
  }

  @Override
  public <V extends FileStoreAttributeView> @Nullable V getFileStoreAttributeView(Class<V> type) {
    return null;
  }

  @Override
  public Object getAttribute(String attribute) throws IOException {
    return switch (attribute) {
      case "totalSpace" -> getTotalSpace();
      case "usableSpace" -> getUsableSpace();
      case "unallocatedSpace" -> getUnallocatedSpace();
      default -> throw new UnsupportedOperationException("'" + attribute + "' not recognized");
    };
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof ClusterFileStore store
        && store.path.getFileSystem() == path.getFileSystem();
  }

  @Override
  public int hashCode() {
    return path.getFileSystem().hashCode();
  }

  @Override
  public String toString() {
    return name();
  }
}
