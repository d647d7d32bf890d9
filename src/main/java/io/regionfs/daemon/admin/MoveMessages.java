package io.regionfs.daemon.admin;

import com.google.gson.annotations.SerializedName;
import io.regionfs.base.JsonTuple;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@link ControlCommand} that move files. */
public final class MoveMessages {
  private MoveMessages() {}

  /** Starts moves, or asks how far they are. */
  public record Moves(List<Move> files) {}

  /**
   * A file to move.
   *
   * @param ticket a random number, the same in all requests for this move
   * @param target the name of the host that gets it; empty: one with free memory. Later requests
   *     have to name the host that the first reply named
   * @param from the host whose bytes move, which may be stripes or a backup; 0: the file's home
   * @param begun the {@link Report#from} of an earlier reply; 0: no reply yet
   */
  public record Move(long inode, long ticket, String target, long from, long begun)
      implements JsonTuple {}

  /** One report for each move, in their order. */
  public record Reports(List<Report> files) {}

  /**
   * How far a move is.
   *
   * @param from the number of the host from where the target has begun to take the file; 0: none
   * @param error why a finished move has failed; empty: it has not
   * @param onePart true in the first report of a move if the file has other parts, which stay
   */
  public record Report(
      String to,
      long from,
      long copied,
      long size,
      boolean finished,
      String error,
      @Nullable Skipped skipped,
      @Nullable Boolean onePart)
      implements Json.Sparse {}

  /** Why a file needs no move. */
  public enum Skipped {
    /** The host has nothing of the file. */
    @SerializedName("gone")
    GONE,
    /** The host has only a backup, and no other host can take it. */
    @SerializedName("copy")
    BACKUP_STAYS
  }

  /** Has a host take no new files or, unless it {@code drains}, take them again. */
  public record Drain(String host, boolean drains) {}

  /** The number of a host that drains, and the inodes of some files that it has. */
  public record Draining(long id, List<Long> remaining) {}
}
