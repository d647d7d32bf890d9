package io.regionfs.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.DeviceLimits;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import io.regionfs.verbs.RegisteredMemory;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/** Another fabric, which sends nothing to a peer for as long as a test wants. */
@SuppressWarnings({
  "MustBeClosedChecker", // whoever uses it closes everything
  "WaitNotInLoop" // they are
})
final class HoldableFabric implements Fabric {
  private final Fabric fabric;

  @GuardedBy("this")
  private final Set<InetSocketAddress> held = new HashSet<>();

  @GuardedBy("this")
  private int waiting;

  HoldableFabric(Fabric fabric) {
    this.fabric = fabric;
  }

  /** From now on, transfers to the peer wait until {@link #release}. */
  synchronized void hold(InetSocketAddress peer) {
    held.add(peer);
  }

  synchronized void release() {
    held.clear();
    notifyAll();
  }

  /** Waits until a thread waits for a transfer that is held back. */
  synchronized void awaitTransfer() throws InterruptedException {
    while (waiting == 0) {
      wait();
    }
  }

  @Override
  public Connection connect(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    return new Held(fabric.connect(peer, deadline), peer);
  }

  private final class Held implements Connection {
    private final Connection connection;
    private final InetSocketAddress peer;

    Held(Connection connection, InetSocketAddress peer) {
      this.connection = connection;
      this.peer = peer;
    }

    @Override
    public Batch newBatch() {
      return connection.newBatch();
    }

    @Override
    public void execute(Batch batch, Duration deadline)
        throws TransferException, InterruptedException {
      awaitRelease();
      connection.execute(batch, deadline);
    }

    @Override
    public void executeUninterruptibly(Batch batch, Duration deadline) throws TransferException {
      connection.executeUninterruptibly(batch, deadline);
    }

    /** {@link #await} does everything if the peer is held back. */
    @Override
    public void start(Batch batch, Duration deadline)
        throws TransferException, InterruptedException {
      if (!isHeld()) {
        connection.start(batch, deadline);
      }
    }

    @Override
    public void await(Batch batch) throws TransferException, InterruptedException {
      if (awaitRelease()) {
        connection.start(batch, Duration.ofSeconds(5));
      }
      connection.await(batch);
    }

    @Override
    public long ticket() {
      return connection.ticket();
    }

    @Override
    public void abandon() {
      connection.abandon();
      close();
    }

    private boolean isHeld() {
      synchronized (HoldableFabric.this) {
        return held.contains(peer);
      }
    }

    private boolean awaitRelease() throws TransferException, InterruptedException {
      synchronized (HoldableFabric.this) {
        if (!held.contains(peer)) {
          return false;
        }
        waiting++;
        HoldableFabric.this.notifyAll();
        try {
          while (held.contains(peer) && connection.isOpen()) {
            HoldableFabric.this.wait();
          }
        } finally {
          waiting--;
        }
      }
      if (!connection.isOpen()) {
        throw new TransferException(Reason.DISCONNECTED, "closed");
      }
      return true;
    }

    @Override
    public boolean isOpen() {
      return connection.isOpen();
    }

    @Override
    public void close() {
      connection.close();
      synchronized (HoldableFabric.this) {
        HoldableFabric.this.notifyAll();
      }
    }
  }

  @Override
  public String description() {
    return fabric.description();
  }

  @Override
  public String trouble() {
    return fabric.trouble();
  }

  @Override
  public DeviceLimits limits() {
    return fabric.limits();
  }

  @Override
  public RegisteredMemory register(long address, long length, Access access) throws IOException {
    return fabric.register(address, length, access);
  }

  @Override
  public RegisteredMemory registerFile(long address, long length, Access access)
      throws IOException {
    return fabric.registerFile(address, length, access);
  }

  @Override
  public FabricListener listen(InetSocketAddress address) throws IOException {
    return fabric.listen(address);
  }

  @Override
  public int registrations() {
    return fabric.registrations();
  }

  @Override
  public long registeredBytes() {
    return fabric.registeredBytes();
  }

  @Override
  public void close() {
    fabric.close();
  }
}
