package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.InodeId;
import io.regionfs.memory.ReadSink;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.OriginRecord;
import java.time.Instant;

/**
 * What this host can do with the origin of one cache. Any call may block for ever. Safe for use by
 * many threads.
 *
 * <p>Calls fail with ENXIO if this host cannot reach the origin, and with EAGAIN if it may soon.
 */
public interface Origin {
  /** Fails unless this host reaches the origin now. */
  void check(CacheRecord cache);

  /** Whether its last answers have come, but only after seconds. Does not block. */
  default boolean isSlow() {
    return false;
  }

  /** For one import. */
  OriginTree tree(CacheRecord cache);

  /**
   * Passes a range to the sink. Returns false instead if the origin has another version of the
   * file, or none. EACCES if the cache's user may not read it, EBUSY as in {@link OriginRead}.
   */
  boolean read(CacheRecord cache, File file, OriginRead range, ReadSink sink);

  /** A read has returned false. Returns whether the cache is to take over the new version now. */
  default boolean onChanged(CacheRecord cache, File file) {
    return true;
  }

  /** The attempt to take over a new version has ended. Does not block. */
  default void onTakenOver(CacheRecord cache, String path) {}

  /**
   * @param path as in {@link OriginTree}
   * @param imported not before the origin was seen to have this version
   */
  record File(
      InodeId inode,
      String path,
      OriginFileVersion version,
      FileIdentity identity,
      Instant imported) {
    static File of(Attributes cached, OriginRecord place) {
      return new File(
          cached.inode(),
          CacheTree.text(place.getPath()),
          OriginFileVersion.of(cached),
          new FileIdentity(place.getIdentity()),
          cached.ctime());
    }

    /** Whether what the origin has at the path may be this file, in any version. */
    boolean mayBe(FileIdentity found) {
      return !identity.isKnown() || identity.equals(found);
    }
  }
}
