package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvQP;
import io.regionfs.net.verbs.soft.Doorbell;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The send queue of the software device. It keeps the prepared chains of one queue pair by their
 * shape. Programs use few shapes, so a small table is enough. A new chain replaces the one in its
 * slot. Used only by the holder of the connection's post lock.
 */
final class WorkChains implements SendQueue {
  private static final int SLOTS = 64;

  private final IbvQP queuePair;
  private final @Nullable Doorbell doorbell;
  private final @Nullable WorkChain[] chains = new WorkChain[SLOTS];

  WorkChains(IbvQP queuePair) {
    this.queuePair = queuePair;
    doorbell = queuePair instanceof Doorbell bell ? bell : null;
    if (doorbell != null) {
      doorbell.deferSending();
    }
  }

  @Override
  public int operations(int depth) {
    return depth;
  }

  @Override
  public void post(DisniBatch batch, long id) throws IOException {
    prepared(batch).post(batch, id);
  }

  @Override
  public void sendPosted() {
    if (doorbell != null) {
      doorbell.sendPosted();
    }
  }

  private WorkChain prepared(DisniBatch batch) throws IOException {
    long shape = batch.shape();
    // The size makes a difference: a write has the opcode 0.
    int slot = (int) (((shape * 37 + batch.requests()) * 0x9E3779B97F4A7C15L) >>> 58);
    WorkChain chain = chains[slot];
    if (chain != null && chain.shape == shape && chain.size == batch.requests()) {
      return chain;
    }
    if (chain != null) {
      chain.free();
    }
    WorkChain made = new WorkChain(queuePair, batch);
    chains[slot] = made;
    return made;
  }

  @Override
  public void free() {
    for (int i = 0; i < SLOTS; i++) {
      WorkChain chain = chains[i];
      if (chain != null) {
        chain.free();
        chains[i] = null;
      }
    }
  }
}
