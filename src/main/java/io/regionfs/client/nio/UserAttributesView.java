package io.regionfs.client.nio;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.List;

/** Extended attributes whose names begin with "user.", which is left out here. */
record UserAttributesView(ClusterPath path, boolean follow)
    implements UserDefinedFileAttributeView {
  private static final String PREFIX = "user.";

  @Override
  public String name() {
    return "user";
  }

  private ClusterFiles files() {
    return path.getFileSystem().files();
  }

  @Override
  public List<String> list() throws IOException {
    return files().xattrNames(path, follow).stream()
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> name.substring(PREFIX.length()))
        .toList();
  }

  byte[] get(String name) throws IOException {
    return files().xattr(path, follow, PREFIX + name);
  }

  @Override
  public int size(String name) throws IOException {
    return get(name).length;
  }

  /** An IOException if the buffer has too little room. */
  @Override
  public int read(String name, ByteBuffer target) throws IOException {
    byte[] value = get(name);
    if (target.isReadOnly()) {
      throw new IllegalArgumentException("Read-only buffer");
    }
    if (value.length > target.remaining()) {
      throw new IOException(
          "attribute '"
              + name
              + "' has "
              + value.length
              + " bytes, the buffer "
              + target.remaining());
    }
    target.put(value);
    return value.length;
  }

  @Override
  public int write(String name, ByteBuffer source) throws IOException {
    byte[] value = new byte[source.remaining()];
    source.duplicate().get(value);
    files().setXattr(path, follow, PREFIX + name, value);
    source.position(source.limit());
    return value.length;
  }

  @Override
  public void delete(String name) throws IOException {
    files().removeXattr(path, follow, PREFIX + name);
  }
}
