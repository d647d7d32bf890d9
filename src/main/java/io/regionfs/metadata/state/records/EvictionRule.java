package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.TimeToLive;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.Operation;
import io.regionfs.proto.SetXattr;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What may happen to the files of one directory. It follows from the attributes of the directory
 * and of those above it as they are now, so a file or a tree that is renamed out is safe at once.
 *
 * @param top the nearest directory that switches something on; 0: none
 * @param lru null: files are not evicted to make room
 * @param ttl null: files do not expire
 */
public record EvictionRule(
    long top, @Nullable Owner lru, @Nullable Owner ttl, long ttlSeconds, boolean pinned) {
  public static final EvictionRule NONE = new EvictionRule(0, null, null, 0, false);

  private static final ByteString EVICT = ByteString.copyFromUtf8(Metadata.EVICT);
  private static final ByteString TTL = ByteString.copyFromUtf8(Metadata.TTL);
  private static final ByteString PINNED = ByteString.copyFromUtf8(Metadata.PINNED);
  private static final ByteString LRU = ByteString.copyFromUtf8(Metadata.EVICT_LRU);
  private static final int STICKY = 01000;

  /** Of the directory with the attribute. Only what this user could remove is evicted. */
  public record Owner(int uid, int gid) {
    private boolean may(Directory directory, int access) {
      return uid == 0
          || uid == directory.uid
          || directory.protection().permits(Credentials.of(uid, gid), access);
    }

    private boolean mayRemove(Directory parent, Inode file) {
      return may(parent, InodePermissions.WRITE | InodePermissions.EXECUTE)
          && ((parent.mode() & STICKY) == 0 || uid == 0 || uid == parent.uid || uid == file.uid);
    }
  }

  public static EvictionRule of(Inodes inodes, Directory directory) {
    if (inodes.evicting().isEmpty()) {
      return NONE;
    }
    Deque<Directory> path = new ArrayDeque<>(List.of(directory));
    Directory at = directory;
    while (at.parent != at.id && inodes.find(at.parent) instanceof Directory above) {
      path.push(above);
      at = above;
    }
    EvictionRule rule = NONE;
    for (Directory next : path) {
      rule = rule.in(next);
    }
    return rule;
  }

  /** The rule of a subdirectory. {@code evict=off} also ends an inherited time to live. */
  private EvictionRule in(Directory directory) {
    if (pinned || isPinned(directory)) {
      return new EvictionRule(0, null, null, 0, true);
    }
    Owner own = new Owner(directory.uid, directory.gid);
    Owner evicts = reaching(lru, directory);
    Owner expires = reaching(ttl, directory);
    long seconds = ttlSeconds;
    if (value(directory, EVICT) != null) {
      evicts = isLru(directory) ? own : null;
      expires = isLru(directory) ? expires : null;
    }
    if (value(directory, TTL) != null) {
      seconds = ttlSeconds(directory);
      expires = seconds > 0 ? own : null;
    }
    return evicts == null && expires == null
        ? NONE
        : new EvictionRule(
            isTop(directory) ? directory.id : top,
            evicts,
            expires,
            expires == null ? 0 : seconds,
            false);
  }

  private static @Nullable Owner reaching(@Nullable Owner owner, Directory directory) {
    return owner != null && owner.may(directory, InodePermissions.EXECUTE) ? owner : null;
  }

  /** Whether any file here may be removed. */
  public boolean applies() {
    return top != 0;
  }

  /** Whether the file may lose its name in this directory to make room. */
  public boolean evicts(Directory parent, Inode file) {
    return lru != null && lru.mayRemove(parent, file);
  }

  /** Whether it may lose the name for any reason. */
  public boolean covers(Directory parent, Inode file) {
    return evicts(parent, file) || (ttl != null && ttl.mayRemove(parent, file));
  }

  /** Whether it was last written longer ago than the time to live, in nanoseconds since 1970. */
  public boolean expires(Directory parent, Inode file, long now) {
    return ttl != null && isOver(file.writtenAt(), now) && ttl.mayRemove(parent, file);
  }

  public boolean isOver(long written, long now) {
    return now - written >= TimeUnit.SECONDS.toNanos(ttlSeconds);
  }

  /** Whether the inode is a directory that switches eviction or expiry on. */
  public static boolean isTop(Inode inode) {
    return inode.xattrs != null && inode.isDirectory() && (isLru(inode) || ttlSeconds(inode) > 0);
  }

  public static boolean isPinned(Inode inode) {
    return value(inode, PINNED) != null;
  }

  public static boolean hasAttribute(Inode inode) {
    return value(inode, EVICT) != null || value(inode, TTL) != null || isPinned(inode);
  }

  /** Whether the command sets or removes one of the attributes. */
  public static boolean isChangedBy(Operation operation) {
    ByteString name =
        operation.hasSetXattr()
            ? operation.getSetXattr().getName()
            : operation.getRemoveXattr().getName();
    return name.equals(EVICT) || name.equals(TTL) || name.equals(PINNED);
  }

  /** Whether setting this attribute lets files be removed. */
  public static boolean switchesOn(SetXattr set) {
    return set.getName().equals(EVICT)
        ? set.getValue().equals(LRU)
        : set.getName().equals(TTL) && seconds(set.getValue()) > 0;
  }

  private static boolean isLru(Inode directory) {
    return LRU.equals(value(directory, EVICT));
  }

  private static long ttlSeconds(Inode directory) {
    ByteString value = value(directory, TTL);
    return value == null ? 0 : seconds(value);
  }

  private static long seconds(ByteString value) {
    return TimeToLive.parse(value.toStringUtf8()).map(TimeToLive::seconds).orElse(0L);
  }

  private static @Nullable ByteString value(Inode inode, ByteString name) {
    return inode.xattrs == null ? null : inode.xattrs.get(name);
  }
}
