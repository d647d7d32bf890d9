package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.Metadata.Removal;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Closes for which no program waits. They travel in the node's next change of a name. */
public interface WaitingCloses {

  /**
   * Hands over the closes that can go now; null if there are none.
   *
   * @param touched the inodes that the command changes
   */
  @Nullable Batch take(List<InodeId> touched);

  /** Closes on their way. Their files cannot be opened here until {@link #end}. */
  interface Batch {
    List<Closing> closings();

    /**
     * Called once, by the thread that has taken the batch.
     *
     * @param freed the files that have ended; null if the closes may not have been carried out
     */
    void end(@Nullable List<Removal> freed);
  }
}
