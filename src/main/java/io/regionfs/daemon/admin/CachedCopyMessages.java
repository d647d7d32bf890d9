package io.regionfs.daemon.admin;

import io.regionfs.base.JsonTuple;
import java.util.List;

/** The requests and replies of {@link ControlCommand} about cached copies of sealed files. */
public final class CachedCopyMessages {
  private CachedCopyMessages() {}

  /**
   * Has hosts fetch or evict files, or asks how far they are.
   *
   * @param ticket a random number, the same in all requests of one command
   */
  public record Request(long ticket, List<Files> hosts) {}

  /**
   * The next files that one host has not finished yet.
   *
   * @param bytesLeft the memory that all its unfinished files need; 0: unknown
   * @param paths of the inodes, as in {@link ControlClient#pathInMount}; only on the socket for all
   *     users
   */
  public record Files(long host, List<Long> inodes, long bytesLeft, List<String> paths) {}

  /** One report for each host, in their order. */
  public record Reports(List<Report> hosts) {}

  /**
   * @param error why the host does nothing; empty: there is an outcome for each file, in their
   *     order
   */
  public record Report(String error, List<Outcome> files) {}

  /**
   * @param bytes that the host has, or has freed
   * @param error why a finished file has failed; empty: it has not
   * @param diskBytes that the disk caches of the cluster have
   * @param onlyOnDisks whether no host has memory for the whole file
   */
  public record Outcome(
      boolean finished, long bytes, String error, long diskBytes, boolean onlyOnDisks)
      implements JsonTuple {
    /** Without disks. */
    public Outcome(boolean finished, long bytes, String error) {
      this(finished, bytes, error, 0, false);
    }
  }
}
