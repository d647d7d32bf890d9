package io.regionfs.fs.fuse.protocol;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.fs.fuse.protocol.RequestLayout.Lock;
import io.regionfs.memory.TransferBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The request in a thread's buffer, which is decoded in place. Some transports put its header and
 * struct elsewhere. Offsets are those of {@link RequestLayout}. Reading beyond the end of the
 * request fails with EINVAL. Only its thread uses it. The caller closes the buffer.
 */
public final class Request {
  /** Stands for no request: the kernel's numbers begin at 2. */
  public static final long NONE = 0;

  private static final int PERMISSIONS = 0777;

  private final TransferBuffer buffer;

  /** The address where the request begins. */
  private long head;

  /** The number of bytes at {@link #head}. The rest is at the beginning of the buffer. */
  private int headBytes;

  private int length;

  /** Stands in for the caller's user and group; null: the request's own ones count. */
  private @Nullable Owner actingAs;

  private record Owner(int uid, int gid) {}

  public Request(TransferBuffer buffer) {
    this.buffer = buffer;
  }

  /** The buffer now holds a request of so many bytes. */
  public void received(int bytes) {
    head = buffer.address();
    headBytes = 0;
    length = bytes;
    actingAs = null;
  }

  /**
   * A request was received that begins outside of the buffer. What follows its struct (names or
   * data) is at the beginning of the buffer.
   *
   * @param start the address of its header and struct
   * @param startBytes the length of header and struct
   * @param bytes the length of the whole request
   */
  public void received(long start, int startBytes, int bytes) {
    head = start;
    headBytes = startBytes;
    length = bytes;
    actingAs = null;
  }

  private long address(int at) {
    return at < headBytes ? head + at : buffer.address() + inBuffer(at);
  }

  /** The position in the buffer of what is at this offset in the request. */
  public int inBuffer(int at) {
    return at - headBytes;
  }

  public TransferBuffer buffer() {
    return buffer;
  }

  public int length() {
    return length;
  }

  public int opcode() {
    return int32(Header.OPCODE);
  }

  /**
   * The kernel's number for this request, which its reply carries; {@link #NONE} if it is shorter
   * than its header.
   */
  public long unique() {
    return length < Header.BYTES ? NONE : int64(Header.UNIQUE);
  }

  /** Whether an earlier process may have begun this request. */
  public boolean isResent() {
    return isResent(unique());
  }

  /** The same, for a value of {@link #unique}. */
  public static boolean isResent(long unique) {
    return unique < 0;
  }

  /** As {@link #unique}, but the same before and after the kernel has sent the request again. */
  public long number() {
    return unique() & Long.MAX_VALUE;
  }

  public InodeId node() {
    return inode(Header.NODE);
  }

  /**
   * The thread that made the request; 0 if it is in a PID namespace that the mount does not see.
   */
  public int thread() {
    return int32(Header.PID);
  }

  /** Whether the request takes a lock, and waits until that is free. */
  public boolean waitsForLock() {
    return opcode() == Opcode.SETLKW
        && length >= Lock.TYPE + Integer.BYTES
        && int32(Lock.TYPE) != Lock.F_UNLCK;
  }

  /** From now on, the caller of this request is another user. */
  public void actAs(int uid, int gid) {
    actingAs = new Owner(uid, gid);
  }

  /** As the kernel sees it, whatever {@link #actAs} has said. */
  public boolean isFromRoot() {
    return int32(Header.UID) == 0;
  }

  public Caller caller() {
    return caller(owner(), 0);
  }

  private Owner owner() {
    return actingAs == null ? new Owner(int32(Header.UID), int32(Header.GID)) : actingAs;
  }

  private Caller caller(Owner owner, int umask) {
    return new Caller(owner.uid, owner.gid, thread(), umask, actingAs != null);
  }

  /**
   * The caller of a request that creates an inode.
   *
   * @param umaskAt where its umask is
   */
  public Caller caller(int umaskAt) {
    return caller(owner(), int32(umaskAt) & PERMISSIONS);
  }

  public int int32(int at) {
    check(at, Integer.BYTES);
    return RawMemory.getInt(address(at));
  }

  public long int64(int at) {
    check(at, Long.BYTES);
    return RawMemory.getLong(address(at));
  }

  /** A position or size in a file; EINVAL if negative. */
  public long offset(int at) {
    long offset = int64(at);
    if (offset < 0) {
      throw new FsException(Errno.EINVAL, "negative offset " + offset);
    }
    return offset;
  }

  public InodeId inode(int at) {
    return NodeIds.inode(nodeId(at));
  }

  /** The number by which the kernel knows {@link #node}: see {@link NodeIds}. */
  public InodeId nodeId() {
    return nodeId(Header.NODE);
  }

  public InodeId nodeId(int at) {
    return new InodeId(int64(at));
  }

  public byte[] bytes(int at, int count) {
    check(at, count);
    byte[] bytes = new byte[count];
    RawMemory.get(address(at), bytes, 0, count);
    return bytes;
  }

  /** The bytes before the next NUL; the next string begins one after that NUL. */
  public byte[] string(int at) {
    int end = at;
    while (end < length && RawMemory.getByte(address(end)) != 0) {
      end++;
    }
    check(at, end - at + 1);
    return bytes(at, end - at);
  }

  public Name name(int at) {
    return Name.of(string(at));
  }

  /** Throws EINVAL unless the request has {@code count} bytes at this offset. */
  public void check(int at, int count) {
    if (count < 0 || at > length - count) {
      throw new FsException(Errno.EINVAL, "request of only " + length + " bytes");
    }
  }
}
