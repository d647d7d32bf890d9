package io.regionfs.base.model;

import java.time.Instant;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What one setattr changes; null leaves a field as it is. Source: chmod(2), chown(2), utimensat(2),
 * truncate(2).
 *
 * @param kill the privileges that this change also removes from a file; other types have none
 */
public record AttributeChange(
    @Nullable Integer mode,
    @Nullable Integer uid,
    @Nullable Integer gid,
    @Nullable Long size,
    @Nullable TimeChange atime,
    @Nullable TimeChange mtime,
    Kill kill) {
  private static final int SET_USER_ID = 04000;
  private static final int SET_GROUP_ID = 02000;
  private static final int GROUP_MAY_EXECUTE = 010;

  /** Removes no privileges. */
  public AttributeChange(
      @Nullable Integer mode,
      @Nullable Integer uid,
      @Nullable Integer gid,
      @Nullable Long size,
      @Nullable TimeChange atime,
      @Nullable TimeChange mtime) {
    this(mode, uid, gid, size, atime, mtime, Kill.NOTHING);
  }

  /** Only removes privileges. */
  public static AttributeChange of(Kill kill) {
    return new AttributeChange(null, null, null, null, null, null, kill);
  }

  /** Whether a file without privileges has all that this sets, as after a second chmod -R. */
  public boolean leavesAlone(Attributes file) {
    return size == null
        && atime == null
        && mtime == null
        && (mode == null || mode == file.mode())
        && (uid == null || uid == file.uid())
        && (gid == null || gid == file.gid());
  }

  public AttributeChange withoutSize() {
    return new AttributeChange(mode, uid, gid, null, atime, mtime, kill);
  }

  public AttributeChange killing(Kill other) {
    return new AttributeChange(mode, uid, gid, size, atime, mtime, other);
  }

  /** The mode of a file without the bits that let a program run as its owner or group. */
  private static int withoutSetId(int mode) {
    return mode & ~SET_USER_ID & ((mode & GROUP_MAY_EXECUTE) == 0 ? ~0 : ~SET_GROUP_ID);
  }

  /**
   * Privileges that a program gets from a file, to be removed. Each value includes those before it.
   */
  public enum Kill {
    NOTHING,

    /** The attribute security.capability: capabilities(7). */
    CAPABILITY,

    /** The set-user-id bit too, and the set-group-id bit of a file that its group may execute. */
    ALL,

    /** The set-group-id bit in any case: what {@link #ALL} means for somebody outside the group. */
    ALL_BY_STRANGER;

    /**
     * What this removes from a file when somebody changes it. Source: setattr_should_drop_sgid in
     * fs/attr.c.
     *
     * @param who is asked only if it matters; null: not known
     */
    public Kill by(Supplier<@Nullable Credentials> who, Attributes file) {
      if (this != ALL || (withoutSetId(file.mode()) & SET_GROUP_ID) == 0) {
        return this;
      }
      Credentials known = who.get();
      boolean keeps =
          known != null
              && (known.isIn(file.gid())
                  || known.hasOver(Credentials.FSETID, file.uid(), file.gid()));
      return keeps ? ALL : ALL_BY_STRANGER;
    }

    /** The mode of a file afterwards. */
    public int applyTo(int mode) {
      return switch (this) {
        case NOTHING, CAPABILITY -> mode;
        case ALL -> withoutSetId(mode);
        case ALL_BY_STRANGER -> mode & ~(SET_USER_ID | SET_GROUP_ID);
      };
    }
  }

  /** Whether this only sets both times to the present, for which the owner is not needed. */
  boolean touches() {
    return atime != null && atime.isNow && mtime != null && mtime.isNow;
  }

  /**
   * A time to set.
   *
   * @param time null: the current time of the server
   * @param isNow whether the caller asked for the current time (UTIME_NOW)
   */
  public record TimeChange(@Nullable Instant time, boolean isNow) {
    public static final TimeChange NOW = new TimeChange(null, true);

    private static final long SECOND = 1_000_000_000L;

    /**
     * The earliest and the latest time that can be stored, as nanoseconds since 1970 in 64 bits.
     * Like other filesystems, RegionFS stores these for times beyond them.
     */
    private static final Instant EARLIEST = Instant.ofEpochSecond(-(Long.MAX_VALUE / SECOND - 1));

    private static final Instant LATEST =
        Instant.ofEpochSecond(Long.MAX_VALUE / SECOND - 1, SECOND - 1);

    public TimeChange(@Nullable Instant time) {
      this(time, time == null);
    }

    /** This time, or the nearest one that can be stored. */
    public static TimeChange at(Instant time) {
      return new TimeChange(
          time.isBefore(EARLIEST) ? EARLIEST : time.isAfter(LATEST) ? LATEST : time);
    }

    /** As {@link #at(Instant)}. The seconds may be beyond what an Instant can have. */
    public static TimeChange at(long seconds, int nanos) {
      return at(
          Instant.ofEpochSecond(
              Math.max(EARLIEST.getEpochSecond(), Math.min(seconds, LATEST.getEpochSecond() + 1)),
              nanos));
    }
  }
}
