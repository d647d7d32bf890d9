package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileType;

/**
 * One name in a directory. If another inode is renamed to this name, the entry stays and refers to
 * that inode.
 */
public final class Entry {
  private static final int FNV_BASIS = 0x811C9DC5;
  private static final int FNV_PRIME = 0x01000193;

  private static final int TYPE_BITS = 3;

  /** Both in one field, because a further one would make each entry a quarter larger. */
  private long cookieAndType;

  public long inode;

  /** An array, because a ByteString would need another object for each name. */
  private final byte[] name;

  public Entry(ByteString name, long cookie, long inode) {
    this.name = name.toByteArray();
    this.cookieAndType = cookie << TYPE_BITS;
    this.inode = inode;
  }

  public long cookie() {
    return cookieAndType >>> TYPE_BITS;
  }

  /** Of the inode, which the holder of a delegated directory need not have. */
  public FileType type() {
    return FileType.forNumber((int) cookieAndType & ((1 << TYPE_BITS) - 1));
  }

  public void setType(FileType type) {
    cookieAndType = (cookie() << TYPE_BITS) | type.getNumber();
  }

  public ByteString name() {
    return UnsafeByteOperations.unsafeWrap(name);
  }

  boolean isNamed(ByteString other) {
    if (other.size() != name.length) {
      return false;
    }
    for (int i = 0; i < name.length; i++) {
      if (name[i] != other.byteAt(i)) {
        return false;
      }
    }
    return true;
  }

  /** A hash of the name whose lower bits are well mixed. */
  static int hash(ByteString name) {
    int hash = FNV_BASIS;
    for (int i = 0; i < name.size(); i++) {
      hash = (hash ^ name.byteAt(i)) * FNV_PRIME;
    }
    hash = (hash ^ (hash >>> 16)) * 0x85EBCA6B;
    hash = (hash ^ (hash >>> 13)) * 0xC2B2AE35;
    return hash ^ (hash >>> 16);
  }

  /** The entry as snapshots contain it. */
  public DirectoryEntry record() {
    return DirectoryEntry.newBuilder().setName(name()).setInode(inode).setCookie(cookie()).build();
  }

  /** A checksum of the entry in its directory. */
  long print(long directory) {
    return new Fingerprint().add(directory).add(cookie()).add(inode).add(name()).value();
  }
}
