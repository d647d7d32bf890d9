package io.regionfs.memory.remote;

import io.regionfs.memory.MappedBuffer.Local;
import io.regionfs.net.verbs.TransferException;
import org.jspecify.annotations.Nullable;

/**
 * A write whose bytes are on their way to one host. Until {@link #await} returns, they must stay as
 * they are. Used by one thread.
 */
final class StartedWrite {
  private final Transfer transfer;

  private StartedWrite(Transfer transfer) {
    this.transfer = transfer;
  }

  /**
   * Returns null if the write is not a single batch over this connection, or if it fails at once.
   *
   * @param announced whether the home has to know the range before any byte of it changes
   */
  @SuppressWarnings("MustBeClosedChecker") // closed by await()
  static @Nullable StartedWrite begin(
      Transfer.Source transfers,
      RemoteRegionState region,
      RemoteWriter writer,
      long offset,
      int length,
      Local local,
      boolean announced) {
    if (local.unregistered() != null) {
      return null; // the caller would keep its turn while it calls other hosts
    }
    Transfer transfer = transfers.begin(region);
    boolean started = false;
    try {
      started = writer.start(transfer, offset, length, local, announced);
    } catch (TransferException e) {
      transfer.region().link().connection().close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (!started) {
        transfer.close();
      }
    }
    return started ? new StartedWrite(transfer) : null;
  }

  /** Returns whether all bytes have arrived. If not, any of them may have. */
  boolean await() {
    try (transfer) {
      transfer.await();
      return true;
    } catch (TransferException e) {
      transfer.region().link().connection().close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return false;
  }
}
