package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import java.util.List;
import java.util.function.ObjLongConsumer;

/**
 * What the home of files asks the metadata service about their memory. Methods throw {@link
 * io.regionfs.base.model.FsException}, ETIMEDOUT if the service does not answer.
 */
public interface AllowanceService {
  /**
   * Asks how much memory this host may use for its part of a file. No other thread may ask for this
   * file at the same time. EAGAIN if the host needs more, but is no primary of the file.
   *
   * @param held bytes that the home uses now
   * @param least bytes that it needs; if this is {@code held}, the home gives back the rest
   * @param most bytes that it will need soon
   */
  Allowance request(InodeId inode, long held, long least, long most);

  /** Whether a quota is known to limit the file's memory, without a call. */
  default boolean isKnownLimited(InodeId inode) {
    return false;
  }

  /** The files of this home whose allowance may differ from what the home uses. */
  List<InodeId> unsettled();

  /**
   * Calls the function with each file of this home whose memory a quota limits, and how much the
   * home may use for it.
   */
  void visitLimited(ObjLongConsumer<InodeId> use);

  /**
   * How much memory the home may use for a file.
   *
   * @param bytes fewer than were needed if a quota is used up
   * @param unlimited whether no quota limits the file's memory
   * @param version the quotas of which this is true
   * @param othersAhead whether other homes may soon give back what they do not need
   */
  record Allowance(long bytes, boolean unlimited, long version, boolean othersAhead) {}
}
