package io.regionfs.memory.remote;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * A pool of objects that each have a {@link Workspace}. It makes a new one only when all others are
 * in use. A workspace's memory lives as long as the workspace, so a program that goes on after
 * {@link #close} gets an error and does not crash.
 */
final class ScratchPool<T> implements AutoCloseable {
  private static final int SLAB_BYTES = 16 << 10;

  private final Fabric fabric;
  private final Function<Workspace, T> maker;

  @GuardedBy("this")
  private final ArrayDeque<T> free = new ArrayDeque<>();

  @GuardedBy("this")
  private final List<RegisteredMemory> registrations = new ArrayList<>();

  @GuardedBy("this")
  private ByteBuffer slab = ByteBuffer.allocateDirect(0);

  @GuardedBy("this")
  private int used;

  ScratchPool(Fabric fabric, Function<Workspace, T> maker) {
    this.maker = maker;
    this.fabric = fabric;
  }

  /**
   * The caller returns it with {@link #giveBack}.
   *
   * @param connection any connection of the fabric
   */
  synchronized T take(Connection connection) {
    T idle = free.pollLast();
    if (idle != null) {
      return idle;
    }
    if (used == slab.capacity()) {
      addSlab();
    }
    long address = RawMemory.addressOf(slab) + used;
    used += Workspace.BYTES;
    int key = registrations.getLast().localKey();
    return maker.apply(
        new Workspace(connection.newBatch(), address, RawMemory.addressOf(slab), key, slab));
  }

  @GuardedBy("this")
  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  private void addSlab() {
    ByteBuffer made = ByteBuffer.allocateDirect(SLAB_BYTES);
    try {
      registrations.add(fabric.register(RawMemory.addressOf(made), SLAB_BYTES, Access.LOCAL));
    } catch (IOException e) {
      throw new FsException(Errno.ENOMEM, String.valueOf(e.getMessage()), e);
    }
    RawMemory.fill(RawMemory.addressOf(made), CardTableLayout.MOST_AT_ONCE, (byte) 1);
    slab = made;
    used = CardTableLayout.MOST_AT_ONCE;
  }

  synchronized void giveBack(T idle) {
    free.addLast(idle);
  }

  @Override
  public synchronized void close() {
    free.clear();
    registrations.forEach(RegisteredMemory::close);
    registrations.clear();
    used = slab.capacity();
  }
}
