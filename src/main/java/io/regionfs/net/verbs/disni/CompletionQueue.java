package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvCQ;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.impl.NatIbvCQ;
import java.io.IOException;

/** A completion queue with a completion channel of its own. Used by one thread at a time. */
interface CompletionQueue extends AutoCloseable {
  /** Maximum number of completions that one call takes off the queue. */
  int MOST = 16;

  /**
   * Opens a queue. A queue of libdisni waits in one native call, others use DiSNI's separate steps.
   */
  static CompletionQueue open(IbvContext context, int entries) throws IOException {
    SteppedCompletionQueue made = new SteppedCompletionQueue(context, entries);
    return made.queue() instanceof NatIbvCQ queue ? new NativeCompletionQueue(made, queue) : made;
  }

  IbvCQ queue();

  /**
   * Takes completions off the queue and returns their number. {@link #id} and {@link #status}
   * describe them.
   */
  int poll() throws IOException;

  /**
   * The same, but returns 0 if the device would need a system call. Use it before {@link #await}.
   */
  int peek() throws IOException;

  /**
   * Waits for completions for at most {@code millis}, takes them off the queue and returns their
   * number. It may return 0 early.
   */
  int await(int millis) throws IOException;

  /** Id of the completed work request. */
  long id(int index);

  /** Status of the completion, see {@link CompletionStatus}. */
  int status(int index);

  @Override
  void close();
}
