package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;

/** Memory that is registered for one batch, within the process's share for such turns. */
public final class BufferTurn implements AutoCloseable {
  private final Fabric fabric;
  private final RegisteredMemory memory;

  /** Memory that is not registered between its transfers. */
  public record Unregistered(Fabric fabric, long address, long bytes) {
    /**
     * The caller makes no call to another host before it closes the result, because that host may
     * need a turn of its own to answer.
     *
     * @throws FsException ENOMEM if the device refuses
     */
    @SuppressWarnings("MustBeClosedChecker") // the turn closes it
    public BufferTurn awaitTurn() throws InterruptedException {
      try {
        return new BufferTurn(
            fabric,
            fabric
                .lockedMemory()
                .awaitTurn(bytes, () -> fabric.register(address, bytes, Access.LOCAL)));
      } catch (IOException e) {
        throw new FsException(Errno.ENOMEM, String.valueOf(e.getMessage()), e);
      }
    }
  }

  private BufferTurn(Fabric fabric, RegisteredMemory memory) {
    this.fabric = fabric;
    this.memory = memory;
  }

  public boolean isOf(Unregistered buffer) {
    return memory.address() == buffer.address();
  }

  public int key() {
    return memory.localKey();
  }

  /** To be called once, when the device has ended the batch. */
  @Override
  public void close() {
    memory.close();
    fabric.lockedMemory().endTurn(memory.length());
  }
}
