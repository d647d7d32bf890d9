package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.restart.WriteBufferFile;
import io.regionfs.base.restart.WriteBufferFile.Segment;
import io.regionfs.memory.RangeWrite;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.TransferBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread that delivers one {@link WriteBuffer}, and then gives its lease back. It needs no lock
 * of a file and no request of the kernel, so a recall never waits for those who wait for it.
 *
 * <p>It repeats its attempts until the writes are delivered, or the file is marked or gone.
 */
final class BufferSender implements Runnable {
  private static final Logger LOG = LoggerFactory.getLogger(BufferSender.class);

  private final WriteBuffers host;
  private final WriteBufferFile.Lease record;
  private final WriteBuffer buffer;
  private final @Nullable ReservedMemory memory;
  private @Nullable LeasedFile file;

  /**
   * @param file null for the buffer of an earlier process. It is closed in the end
   */
  BufferSender(
      WriteBuffers host,
      WriteBufferFile.Lease record,
      WriteBuffer buffer,
      @Nullable LeasedFile file,
      @Nullable ReservedMemory memory) {
    this.host = host;
    this.record = record;
    this.buffer = buffer;
    this.file = file;
    this.memory = memory;
  }

  @Override
  public void run() {
    try {
      FsException loss = deliver();
      buffer.onEnded(loss);
      host.remove(record);
    } catch (InterruptedException e) {
      LOG.debug("The buffer of file {} is left to the next process", record.inode());
    } finally {
      if (file != null) {
        file.close();
      }
    }
  }

  /** Returns why writes were lost, if they were. */
  private @Nullable FsException deliver() throws InterruptedException {
    while (true) {
      try {
        return sendAll();
      } catch (FsException e) {
        if (host.isClosed()) {
          throw new InterruptedException(e.getMessage());
        }
        LOG.debug("The buffer of file {} is not delivered yet", record.inode(), e);
        buffer.pauseAfter(e);
      }
    }
  }

  private @Nullable FsException sendAll() throws InterruptedException {
    try {
      for (List<Segment> due = buffer.awaitDue(); !due.isEmpty(); due = buffer.awaitDue()) {
        file().write(writesOf(due));
        buffer.onDelivered(due.size());
      }
      giveBack();
      return null;
    } catch (FsException e) {
      buffer.beginEnding();
      if (host.isClosed() || !isFinal(e)) {
        throw e;
      }
      return giveUp(e);
    }
  }

  private LeasedFile file() {
    if (file == null) {
      file = host.open(record);
    }
    return file;
  }

  private List<RangeWrite> writesOf(List<Segment> segments) {
    List<RangeWrite> writes = new ArrayList<>();
    for (Segment segment : segments) {
      TransferBuffer bytes = host.registered(segment);
      for (WriteBufferFile.Run run : segment.runs()) {
        writes.add(new RangeWrite(run.offset(), bytes, run.position(), run.length()));
      }
    }
    return writes;
  }

  private void giveBack() {
    if (memory != null) {
      file().free(memory.end());
    }
    file().giveBack(record.writtenAt() == 0 ? null : SlotLayout.instant(record.writtenAt()));
  }

  /** Whether no later attempt can succeed. */
  private boolean isFinal(FsException why) {
    return why.errno() == Errno.ENOLCK
        || why.isLackOfRoom()
        || why instanceof NotPrimaryException
        || why.foundFileRemoved()
        || host.isHopeless(record.inode());
  }

  /** After ENOLCK, the host that has ended the lease marks the file. */
  private @Nullable FsException giveUp(FsException why) {
    FsException loss = null;
    if (!buffer.isEmpty()) {
      String detail = "buffered writes to file " + record.inode() + " are lost: " + why.detail();
      loss = new FsException(why.isLackOfRoom() ? why.errno() : Errno.EIO, detail, why);
      host.onLost(record.inode(), loss, why.errno() != Errno.ENOLCK);
      LOG.warn("{}", detail);
    }
    try {
      file().giveBack(null);
    } catch (FsException e) { // a part that keeps the lease recalls it, and marks the file
      LOG.debug("The lease of file {} is not given back: {}", record.inode(), e.getMessage());
    }
    return loss;
  }
}
