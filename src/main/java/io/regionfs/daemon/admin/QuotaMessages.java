package io.regionfs.daemon.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@link ControlCommand} about quotas. */
public final class QuotaMessages {
  private QuotaMessages() {}

  /** Sets the limits of either a user or a directory. A limit that is null stays; 0 removes it. */
  public record SetLimits(
      @Nullable Long maxFiles, @Nullable Long maxBytes, @Nullable Long user, @Nullable Long inode)
      implements Json.Sparse {}

  /**
   * Names the nodes that would have to know a limit and do not. They run an earlier version, or
   * their calls to the service are delayed.
   */
  public record LimitsSet(List<String> unaware) {}

  /** Whose quota is meant. JSON has the one of the two fields that applies. */
  public interface Subject extends Json.Sparse {
    /** Null for a directory. */
    @Nullable Long user();

    /** Null for a user, and for a directory that was removed and is still open. */
    @Nullable String directory();

    @Override
    default boolean omits(String field, boolean isNull) {
      return field.equals(user() == null ? "user" : "directory");
    }
  }

  /** All quotas. */
  public record Quotas(List<Quota> quotas) {}

  /** A quota with its use. A limit that is not set is null. */
  public record Quota(
      @Nullable Long user,
      @Nullable String directory,
      long files,
      @Nullable Long maxFiles,
      long bytes,
      @Nullable Long maxBytes)
      implements Subject {}

  /** Counts all files and their memory again. */
  public record Check(boolean repair) {}

  /**
   * The result of a check.
   *
   * @param misplaced how many files count for a wrong directory
   */
  public record Checked(
      long files,
      long misplaced,
      List<Difference> differences,
      List<HostChecked> hosts,
      boolean right) {}

  /** A quota whose count differs from what was found. */
  public record Difference(
      @Nullable Long user,
      @Nullable String directory,
      long files,
      long bytes,
      long filesFound,
      long bytesFound)
      implements Subject {}

  /** Has either both numbers or an error. */
  public record HostChecked(
      String name, @Nullable Long files, @Nullable Long different, @Nullable String error)
      implements Json.Sparse {
    public boolean isRight() {
      return different != null && different == 0;
    }
  }
}
