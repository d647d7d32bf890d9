package io.regionfs.simulation;

import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * A connection that allows all that {@link Connection} does. A batch arrives piece by piece. What
 * is on the wire when the sender gives up may still arrive, until the peer drops the connection: at
 * the disconnect, at a fence, or when heartbeats are missing.
 */
final class SimulatedConnection implements Connection {
  private static final long HEARTBEAT = Duration.ofSeconds(1).toNanos();
  private static final long ANSWERED_WITHIN = 4 * HEARTBEAT;
  private static final long HEARD_WITHIN = 7 * HEARTBEAT;

  private final Scheduler scheduler;
  private final SimulatedFabric fabric;
  private final SimulatedProcess process;
  private final SimulatedListener peer;
  private final Wire forth;
  private final Wire back;
  private final long ticket;
  private final List<CompletableFuture<Void>> inFlight = new ArrayList<>();
  private boolean open = true;
  private boolean needsFence;
  private boolean isFencedByOwner;
  private long heardAt;
  private long answeredAt;

  SimulatedConnection(SimulatedFabric fabric, SimulatedListener peer) {
    this.scheduler = fabric.scheduler;
    this.fabric = fabric;
    this.process = fabric.process;
    this.peer = peer;
    int link = Network.linkOf(peer.address());
    forth = new Wire(fabric, peer.fabric, link);
    back = new Wire(peer.fabric, fabric, link);
    ticket = scheduler.random.nextLong() | 1;
  }

  /**
   * @param fenced the peer drops these first
   */
  void open(List<SimulatedConnection> fenced, Duration deadline)
      throws TransferException, InterruptedException {
    CompletableFuture<Void> done = new CompletableFuture<>();
    inFlight.add(done);
    if (!fabric.network.refusesCalls(process.host, peer.fabric.process.host)) {
      forth.send(() -> {
        fenced.forEach(peer::drop);
        if (peer.accept(this)) {
          heardAt = answeredAt = scheduler.now();
          scheduler.after(HEARTBEAT, this::beat);
          back.send(() -> complete(done));
        } else {
          reset(Reason.DISCONNECTED);
        }
      });
    }
    await(done, deadline.toNanos());
  }

  private void beat() {
    long now = scheduler.now();
    if (open && process.isRunning()) {
      if (forth.delivers() && isAccepted()) {
        heardAt = now;
        answeredAt = back.delivers() ? now : answeredAt;
      }
      if (now - answeredAt > ANSWERED_WITHIN) {
        end(Reason.DISCONNECTED);
      }
    }
    if (now - heardAt > HEARD_WITHIN && peer.fabric.process.isRunning()) {
      peer.drop(this);
    }
    if (!isOver()) {
      scheduler.after(HEARTBEAT, this::beat);
    }
  }

  private boolean isAccepted() {
    return peer.honours(ticket);
  }

  boolean isOver() {
    return !open && !isAccepted();
  }

  boolean isFrom(SimulatedFabric other) {
    return fabric.equals(other);
  }

  boolean needsFenceAt(SimulatedListener listener) {
    return needsFence && peer.equals(listener);
  }

  /** The peer does not have the connection any more. */
  void reset(Reason reason) {
    forth.discard();
    if (open) {
      back.send(() -> end(reason));
    }
  }

  private void complete(CompletableFuture<Void> done) {
    done.complete(null);
    inFlight.removeIf(CompletableFuture::isDone);
  }

  private void end(Reason reason) {
    if (!open) {
      return;
    }
    open = false;
    needsFence |= !inFlight.isEmpty() && !isFencedByOwner;
    back.discard();
    if (!isAccepted() || scheduler.oneIn(4)) {
      forth.discard();
    } else if (!scheduler.oneIn(3)) {
      forth.stall(scheduler.random.nextLong(HEARD_WITHIN));
    }
    if (isAccepted()) {
      forth.send(() -> peer.drop(this));
    }
    inFlight.forEach(
        done -> done.completeExceptionally(new TransferException(reason, "simulated")));
    inFlight.clear();
  }

  @Override
  public Batch newBatch() {
    return new SimulatedBatch(fabric);
  }

  @Override
  public void start(Batch work, Duration deadline) throws TransferException {
    process.checkAlive();
    if (!open) {
      throw TransferException.beforePosting(Reason.DISCONNECTED, "closed");
    }
    SimulatedBatch batch = (SimulatedBatch) work;
    CompletableFuture<Void> done = new CompletableFuture<>();
    batch.done = done;
    fabric.network.onTransfer();
    batch.deadline = process.nanos() + deadline.toNanos();
    inFlight.add(done);
    List<SimulatedBatch.Piece> pieces = batch.pieces();
    for (SimulatedBatch.Piece piece : pieces) {
      onStep(piece, false);
      forth.occupy(piece.bytes().length);
      forth.send(
          bytesOf(List.of(piece), SimulatedBatch.Kind.WRITE),
          () -> {
            scheduler.story.detail(
                () -> process.host + " > " + peer.fabric.process.host + ": " + piece);
            scheduler.story.record(piece.remote() + piece.bytes().length);
            onStep(piece, true);
            if (isAccepted() && !piece.carryOutAt(peer.fabric)) {
              reset(Reason.REMOTE_ACCESS);
              peer.drop(this);
            }
          });
    }
    forth.send(() -> {
      if (open && isAccepted()) {
        back.send(
            bytesOf(pieces, SimulatedBatch.Kind.READ),
            () -> {
              pieces.forEach(SimulatedBatch.Piece::complete);
              complete(done);
            });
      }
    });
  }

  private static int bytesOf(List<SimulatedBatch.Piece> pieces, SimulatedBatch.Kind kind) {
    int bytes = 0;
    for (SimulatedBatch.Piece piece : pieces) {
      bytes += piece.kind() == kind ? piece.bytes().length : 0;
    }
    return bytes;
  }

  private void onStep(SimulatedBatch.Piece piece, boolean arrived) {
    fabric.network.triggers.onStep(piece.kind(), arrived, process.host, peer.fabric.process.host);
  }

  @Override
  public void await(Batch work) throws TransferException, InterruptedException {
    SimulatedBatch batch = (SimulatedBatch) work;
    await(batch.done, batch.deadline - process.nanos());
  }

  private void await(CompletableFuture<Void> done, long mostNanos)
      throws TransferException, InterruptedException {
    try {
      if (!process.await(done, Duration.ofNanos(mostNanos))) {
        end(Reason.TIMED_OUT);
      }
      done.get();
    } catch (InterruptedException e) {
      close();
      throw e;
    } catch (ExecutionException e) {
      throw (TransferException) Objects.requireNonNull(e.getCause());
    }
  }

  @Override
  public void execute(Batch batch, Duration deadline)
      throws TransferException, InterruptedException {
    start(batch, deadline);
    await(batch);
  }

  @Override
  public void executeUninterruptibly(Batch work, Duration deadline) throws TransferException {
    start(work, deadline);
    SimulatedBatch batch = (SimulatedBatch) work;
    boolean interrupted = false;
    try {
      while (true) {
        try {
          var _ = process.await(batch.done, Duration.ofNanos(batch.deadline - process.nanos()));
          interrupted |= Thread.interrupted();
          await(batch);
          return;
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public long ticket() {
    return ticket;
  }

  @Override
  public void leaveFenceToOwner() {
    isFencedByOwner = true;
  }

  @Override
  public void abandon() {
    needsFence = true;
    close();
  }

  @Override
  public void close() {
    end(Reason.DISCONNECTED);
  }
}
