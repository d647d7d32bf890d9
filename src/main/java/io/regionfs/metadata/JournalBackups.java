package io.regionfs.metadata;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.proto.Delegated;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The other hosts that can have a replica of this node's journal, and send it to the metadata
 * service if this host is lost. Safe for use by many threads.
 */
public interface JournalBackups {
  /** There are none, so directories with replicated files are not delegated to the node. */
  JournalBackups NONE = hosts -> null;

  /**
   * Chooses up to so many hosts, and has each prepare memory for the journal.
   *
   * @return null if no host can do that now
   */
  @Nullable Session open(int hosts);

  /** The replicas of the journal from one command on. Only {@link #sendAdded} waits. */
  interface Session {
    long id();

    /** A new file with n backups has them at the first n of these hosts. */
    List<NodeId> hosts();

    /** Whether a host takes no more commands. That does not change again. */
    boolean isBroken();

    /**
     * Makes the region of a new file, whose in-sync backups are hosts of this session. Its command
     * has to be {@linkplain #add added} before anybody uses the file.
     */
    void makeRegion(Attributes file);

    /**
     * Adds a command, in the order of the numbers. It leaves this host with the next {@link
     * #sendAdded}.
     *
     * @param made the file that was passed to {@link #makeRegion} for this command, if any
     * @return whether so much waits that it is time to send
     */
    boolean add(Delegated command, @Nullable Attributes made);

    /**
     * Returns when all hosts have everything that was added.
     *
     * @return false if the session has broken or was closed before
     */
    boolean sendAdded();

    /** {@link #sendAdded} has failed, so the hosts may not have heard of this new file. */
    void doubt(InodeId made);

    /** The service has committed the commands up to this number. */
    void committed(long number);

    /**
     * Ends the session. The hosts hear of that in the background.
     *
     * @param needless whether the service has all commands and counts on these hosts no longer
     */
    void close(boolean needless);
  }
}
