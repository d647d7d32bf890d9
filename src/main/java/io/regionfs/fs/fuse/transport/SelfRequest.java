package io.regionfs.fs.fuse.transport;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.GetXattr;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * A request that this node sends to its own mount, and answers at once. It asks for an extended
 * attribute of the root directory that does not exist.
 *
 * <p>The attribute is in the class "security", because the kernel lets the filesystem decide who
 * may read those. For other classes the kernel itself refuses some requests, if the caller lacks a
 * capability or the permission to read the directory. Such a request would not arrive here.
 *
 * <p>Thread-safe. Source: xattr_permission in fs/xattr.c.
 */
public final class SelfRequest implements AutoCloseable {
  private static final byte[] NAME = "security.regionfs.nudge".getBytes(StandardCharsets.US_ASCII);
  private static final int LENGTH = GetXattr.NAME + NAME.length + 1;
  private static final long ROOT = 1;

  private final long path;
  private final long name;

  public SelfRequest(Path mountPoint) {
    this.path = text(mountPoint.toString().getBytes(StandardCharsets.UTF_8));
    this.name = text(NAME);
  }

  private static long text(byte[] bytes) {
    long address = RawMemory.allocate(bytes.length + 1);
    RawMemory.put(address, bytes, 0, bytes.length);
    RawMemory.putByte(address + bytes.length, (byte) 0);
    return address;
  }

  /** Whether a request is a self request. */
  public static boolean is(Request request) {
    return request.length() == LENGTH
        && request.opcode() == Opcode.GETXATTR
        && request.node().value() == ROOT
        && Arrays.equals(request.bytes(GetXattr.NAME, NAME.length), NAME);
  }

  /** Sends the request and returns when it has been answered. */
  public void ask() {
    LibC.INSTANCE.getxattr(path, name, 0, 0);
  }

  @Override
  public void close() {
    RawMemory.free(path);
    RawMemory.free(name);
  }
}
