package io.regionfs.verbs.lanes;

import io.regionfs.model.Block;
import io.regionfs.threads.Environment;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Several lanes that behave as one connection. Lanes keep no order among themselves, so a batch is
 * carried out in steps, each of which begins when the one before is complete. A step is a run of
 * small operations on the first lane, or one large operation in slices on all lanes. So a size that
 * follows its bytes in a batch is published only when every lane has delivered.
 *
 * <p>If a step fails, all lanes are closed. Their bytes may still be on the way, and the next
 * connection may use another link. So its owner has the peer fence {@link LaneSet#tickets} before
 * it uses the next one.
 */
public final class LanedConnection implements Connection {

  private final LaneSet lanes;
  private final Environment environment;
  private final Lane first;
  private final int leastSliceBytes;

  public LanedConnection(LaneSet lanes) {
    this.lanes = lanes;
    environment = lanes.environment;
    first = lanes.first;
    leastSliceBytes = lanes.fabric.options().leastSliceBytes();
  }

  @Override
  public Batch newBatch() {
    return new LanedBatch(
        lanes.fabric.options().lanes(), lanes.fabric.limits().atomics() != Atomics.NONE);
  }

  @Override
  public void execute(Batch batch, Duration deadline)
      throws TransferException, InterruptedException {
    start(batch, deadline);
    await(batch);
  }

  @Override
  public void start(Batch work, Duration deadline) throws TransferException, InterruptedException {
    LanedBatch batch = (LanedBatch) work;
    batch.next = 0;
    batch.hasBegun = false;
    batch.endNanos = environment.nanos() + deadline.toNanos();
    try {
      startStep(batch, deadline);
    } catch (TransferException e) {
      throw fail(batch, e);
    } catch (InterruptedException e) {
      abort(batch);
      throw e;
    }
  }

  @Override
  public void await(Batch work) throws TransferException, InterruptedException {
    LanedBatch batch = (LanedBatch) work;
    try {
      awaitStep(batch);
      while (batch.next < batch.size()) {
        startStep(batch, timeLeft(batch));
        awaitStep(batch);
      }
    } catch (TransferException e) {
      throw fail(batch, e);
    } catch (InterruptedException e) {
      abort(batch);
      throw e;
    }
  }

  private Duration timeLeft(LanedBatch batch) throws TransferException {
    long left = batch.endNanos - environment.nanos();
    if (left <= 0) {
      throw TransferException.beforePosting(Reason.TIMED_OUT, "no completion within the deadline");
    }
    return Duration.ofNanos(left);
  }

  private boolean isLarge(int bytes) {
    return bytes >= 2 * leastSliceBytes;
  }

  /** All threads start lanes in the same order, so two never wait for room that the other holds. */
  private void startStep(LanedBatch batch, Duration deadline)
      throws TransferException, InterruptedException {
    batch.lanes.clear();
    batch.started = 0;
    batch.awaited = 0;
    if (batch.next < batch.size() && isLarge(batch.operation(batch.next).length)) {
      addSlices(batch, batch.operation(batch.next++));
    } else {
      batch.lanes.add(first);
      addSmall(batch, deadline);
    }
    boolean isPrompt = !isLarge(batch.longest()) && !first.needsAliases();
    for (; batch.started < batch.lanes.size(); batch.started++) {
      Lane lane = batch.lanes.get(batch.started);
      lane.connection.start(batch.on(lane), isPrompt ? deadline : timeLeft(batch));
      batch.hasBegun = true;
    }
  }

  private void addSmall(LanedBatch batch, Duration deadline)
      throws TransferException, InterruptedException {
    Batch device = batch.on(first);
    device.clear();
    while (batch.next < batch.size() && !isLarge(batch.operation(batch.next).length)) {
      LanedBatch.Operation operation = batch.operation(batch.next++);
      first.add(device, operation, 0, operation.length, deadline);
    }
  }

  /** Slices end at aligned addresses of the peer, so no word is torn. */
  private void addSlices(LanedBatch batch, LanedBatch.Operation operation)
      throws TransferException, InterruptedException {
    lanes.choose(operation.length / leastSliceBytes, batch.lanes);
    int count = batch.lanes.size();
    int from = 0;
    for (int i = 1; i <= count; i++) {
      int to = (int) ((long) operation.length * i / count);
      if (i < count) {
        to -= Math.floorMod(operation.remoteAddress + to, Math.min(Block.BYTES, leastSliceBytes));
      }
      Lane lane = batch.lanes.get(i - 1);
      batch.on(lane).clear();
      lane.add(batch.on(lane), operation, from, to - from, timeLeft(batch));
      from = to;
    }
  }

  private static void awaitStep(LanedBatch batch) throws TransferException, InterruptedException {
    while (batch.awaited < batch.started) {
      Lane lane = batch.lanes.get(batch.awaited++);
      lane.connection.await(batch.on(lane));
    }
  }

  /** Returns what to throw. */
  private TransferException fail(LanedBatch batch, TransferException failure) {
    abort(batch);
    return batch.hasBegun && !failure.mayHaveBegun()
        ? new TransferException(failure.reason(), "in the middle of a batch", failure)
        : failure;
  }

  /** Ends all lanes, and takes the batch back from their devices. */
  private void abort(LanedBatch batch) {
    close();
    boolean interrupted = false;
    while (batch.awaited < batch.started) {
      try {
        awaitStep(batch);
      } catch (TransferException | InterruptedException e) {
        interrupted |= e instanceof InterruptedException; // the caller has the first failure
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void executeUninterruptibly(Batch work, Duration deadline) throws TransferException {
    LanedBatch batch = (LanedBatch) work;
    if (isLarge(batch.longest()) || first.needsAliases()) {
      executeAside(batch, deadline);
      return;
    }
    try {
      batch.next = 0;
      addSmall(batch, deadline);
      first.connection.executeUninterruptibly(batch.on(first), deadline);
    } catch (TransferException e) {
      close();
      throw e;
    } catch (InterruptedException e) {
      throw new IllegalStateException("nothing has waited", e);
    }
  }

  /** In a thread that the caller's interrupt does not reach. */
  private void executeAside(LanedBatch batch, Duration deadline) throws TransferException {
    CompletableFuture<Void> done = new CompletableFuture<>();
    environment.execute(
        () -> {
          try {
            execute(batch, deadline);
            done.complete(null);
          } catch (TransferException | InterruptedException | RuntimeException e) {
            done.completeExceptionally(e);
          } finally {
            done.cancel(false);
          }
        });
    boolean interrupted = false;
    while (!done.isDone()) {
      try {
        environment.await(done);
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    try {
      done.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof TransferException failure) {
        throw failure;
      }
      throw e;
    }
  }

  @Override
  public boolean isOpen() {
    return first.connection.isOpen();
  }

  @Override
  public long ticket() {
    return first.connection.ticket();
  }

  @Override
  public void abandon() {
    first.connection.abandon();
    close();
  }

  @Override
  public void close() {
    lanes.close();
  }
}
