package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvCQ;
import com.ibm.disni.verbs.impl.NatIbvCQ;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A completion queue of libdisni. Waiting takes one native call instead of DiSNI's five.
 * Completions are read directly from the memory that the device's library has filled.
 */
final class NativeCompletionQueue implements CompletionQueue {
  private final SteppedCompletionQueue made;
  private final long handle;
  private final CompletionPolling polling;
  private final ByteBuffer completions =
      ByteBuffer.allocateDirect(MOST * NativeVerbs.COMPLETION_BYTES);
  private final long address = RawMemory.addressOf(completions);

  /**
   * @param made is closed with this queue
   */
  NativeCompletionQueue(SteppedCompletionQueue made, NatIbvCQ queue) {
    this.made = made;
    this.handle = queue.getObjId();
    this.polling = new CompletionPolling(queue, this::poll);
  }

  @Override
  public IbvCQ queue() {
    return made.queue();
  }

  @Override
  public int poll() throws IOException {
    return NativeVerbs.poll(handle, address, MOST);
  }

  @Override
  public int peek() throws IOException {
    return poll();
  }

  @Override
  public int await(int millis) throws IOException {
    int count = polling.briefly();
    return count > 0 ? count : NativeVerbs.await(handle, millis, address, MOST);
  }

  @Override
  public long id(int index) {
    return RawMemory.getLong(at(index) + NativeVerbs.COMPLETION_ID);
  }

  @Override
  public int status(int index) {
    return RawMemory.getInt(at(index) + NativeVerbs.COMPLETION_STATUS);
  }

  private long at(int index) {
    return address + (long) index * NativeVerbs.COMPLETION_BYTES;
  }

  @Override
  public void close() {
    made.close();
  }
}
