package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvCQ;
import com.ibm.disni.verbs.impl.NatObject;
import io.regionfs.net.verbs.soft.BriefPolling;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.function.BooleanSupplier;

/**
 * Polls the completion queue of an RDMA device {@link BriefPolling briefly}, before its thread arms
 * the queue and sleeps. A card completes a small transfer sooner than an interrupt wakes a thread.
 * The software device polls its sockets itself. Used by one thread at a time.
 */
public final class CompletionPolling {
  /** Takes completions off the queue, and returns their number. */
  public interface Poll {
    int take() throws IOException;
  }

  private final BriefPolling polling = new BriefPolling();
  private final BooleanSupplier look = this::look;
  private final boolean isNative;
  private final Poll poll;
  private int taken;

  public CompletionPolling(IbvCQ queue, Poll poll) {
    this.isNative = queue instanceof NatObject;
    this.poll = poll;
  }

  /** Returns the number of completions that were taken; 0: it is time to sleep. */
  public int briefly() throws IOException {
    try {
      return isNative && polling.until(look) ? taken : 0;
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private boolean look() {
    try {
      taken = poll.take();
      return taken > 0;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
