package io.regionfs.net.verbs.lanes;

import io.regionfs.base.model.Block;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.lanes.LaneOptions.Slicing;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Several lanes that behave as one connection. A batch goes whole to one lane, which keeps its
 * order, or its large groups go in slices to several.
 *
 * <p>Lanes keep no order among themselves, so a batch with slices is carried out in steps, each of
 * which begins when the one before is complete. A step is one large group, or the operations
 * between two. So a size that follows its bytes is published only when every lane has delivered. A
 * read is one step. A batch of several is sliced only if its bytes take much longer than the round
 * trips.
 *
 * <p>If a step fails, all lanes are closed. Their bytes may still be on the way, and the next
 * connection may use another link. So its owner has the peer fence {@link LaneSet#tickets} before
 * it uses the next one.
 */
public final class LanedConnection implements Connection {

  private final LaneSet lanes;
  private final Environment environment;
  private final Lane first;
  private final Slicing slicing;

  public LanedConnection(LaneSet lanes) {
    this.lanes = lanes;
    environment = lanes.environment;
    first = lanes.first;
    slicing = lanes.fabric.options().slicing();
  }

  @Override
  public Batch newBatch() {
    return new LanedBatch(
        lanes.fabric.options().lanes(), lanes.fabric.limits().atomics() != AtomicCapability.NONE);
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
    batch.stepStartNanos = environment.nanos();
    batch.endNanos = batch.stepStartNanos + deadline.toNanos();
    lanes.take(batch, sliceableBytes(batch));
    try {
      startStep(batch, deadline);
    } catch (TransferException e) {
      throw fail(batch, e);
    } catch (InterruptedException | RuntimeException | Error e) {
      abort(batch);
      throw e;
    }
  }

  @Override
  public void await(Batch work) throws TransferException, InterruptedException {
    LanedBatch batch = (LanedBatch) work;
    try {
      finishStep(batch);
      while (batch.next < batch.size()) {
        startStep(batch, timeLeft(batch));
        finishStep(batch);
      }
    } catch (TransferException e) {
      throw fail(batch, e);
    } catch (InterruptedException | RuntimeException | Error e) {
      abort(batch);
      throw e;
    }
    lanes.giveBack(batch);
  }

  private Duration timeLeft(LanedBatch batch) throws TransferException {
    long left = batch.endNanos - environment.nanos();
    if (left <= 0) {
      throw TransferException.beforePosting(Reason.TIMED_OUT, "no completion within the deadline");
    }
    return Duration.ofNanos(left);
  }

  /** The bytes of the largest group; 0 if slices would not pay for their steps. */
  private long sliceableBytes(LanedBatch batch) {
    if (!slicing.isLarge(batch.bytes())) {
      return 0;
    }
    long largest = 0;
    int steps = 0;
    for (int start = 0; start < batch.size(); start = stepEnd(batch, start)) {
      largest = Math.max(largest, batch.bytes(start, batch.groupEnd(start)));
      steps++;
    }
    return lanes.times.outlast(largest, (steps - 1) * slicing.roundTrips()) ? largest : 0;
  }

  private boolean isLargeGroup(LanedBatch batch, int start) {
    return slicing.isLarge(batch.bytes(start, batch.groupEnd(start)));
  }

  /** The first operation after the step that begins with this one, in a batch with slices. */
  private int stepEnd(LanedBatch batch, int start) {
    int end = batch.groupEnd(start);
    if (!isLargeGroup(batch, start)) {
      while (end < batch.size() && !isLargeGroup(batch, end)) {
        end = batch.groupEnd(end);
      }
    }
    return end;
  }

  /** All threads start lanes in the same order, so two never wait for room that the other holds. */
  private void startStep(LanedBatch batch, Duration deadline)
      throws TransferException, InterruptedException {
    int start = batch.next;
    boolean isWhole = batch.lanes.size() == 1;
    batch.next = isWhole ? batch.size() : stepEnd(batch, start);
    batch.stepBytes = batch.bytes(start, batch.next);
    batch.started = 0;
    batch.awaited = 0;
    batch.used =
        isWhole || !isLargeGroup(batch, start)
            ? 1
            : Math.min(batch.lanes.size(), slicing.linksFor(batch.stepBytes));
    deal(batch, start, deadline);
    for (; batch.started < batch.used; batch.started++) {
      Lane lane = batch.lanes.get(batch.started);
      boolean isPrompt = isWhole && !lane.needsAliases();
      Duration left = isPrompt ? deadline : timeLeft(batch);
      try {
        lane.connection.start(batch.on(lane), left);
      } catch (TransferException e) {
        lanes.onFailure(lane, e);
        throw e;
      }
      batch.hasBegun = true;
    }
  }

  /**
   * Divides the bytes of a step evenly among the lanes that it uses. Slices end at aligned
   * addresses of the peer, so no word is torn.
   */
  private void deal(LanedBatch batch, int start, Duration deadline)
      throws TransferException, InterruptedException {
    for (int i = 0; i < batch.used; i++) {
      batch.on(batch.lanes.get(i)).clear();
    }
    int alignment = Math.min(Block.BYTES, slicing.leastBytes());
    int slice = 0;
    long before = 0;
    for (int i = start; i < batch.next; i++) {
      LanedBatch.Operation operation = batch.operation(i);
      for (int from = 0; from < operation.length; ) {
        long sliceEnd = batch.stepBytes * (slice + 1) / batch.used - before;
        boolean endsSlice = sliceEnd < operation.length;
        long to =
            endsSlice
                ? sliceEnd - Math.floorMod(operation.remoteAddress + sliceEnd, alignment)
                : operation.length;
        if (to > from) {
          Lane lane = batch.lanes.get(slice);
          lane.add(batch.on(lane), operation, from, (int) to - from, deadline);
          from = (int) to;
        }
        slice += endsSlice ? 1 : 0;
      }
      before += operation.length;
    }
  }

  /** Waits for the step, and learns from its time. */
  private void finishStep(LanedBatch batch) throws TransferException, InterruptedException {
    awaitStep(batch);
    if (!batch.isAlone || batch.stepBytes == 0) {
      return;
    }
    long now = environment.nanos();
    if (batch.stepBytes >= slicing.leastBytes()) {
      lanes.times.onBytes(batch.stepBytes / batch.used, now - batch.stepStartNanos);
    } else if (batch.stepBytes <= Block.BYTES) {
      lanes.times.onRoundTrip(now - batch.stepStartNanos);
    }
    batch.stepStartNanos = now;
  }

  private void awaitStep(LanedBatch batch) throws TransferException, InterruptedException {
    while (batch.awaited < batch.started) {
      Lane lane = batch.lanes.get(batch.awaited++);
      try {
        lane.connection.await(batch.on(lane));
      } catch (TransferException e) {
        lanes.onFailure(lane, e);
        throw e;
      }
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
    lanes.giveBack(batch);
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void executeUninterruptibly(Batch work, Duration deadline) throws TransferException {
    LanedBatch batch = (LanedBatch) work;
    if (slicing.isLarge(batch.bytes()) || first.needsAliases()) {
      executeAside(batch, deadline);
      return;
    }
    try {
      Batch device = batch.on(first);
      device.clear();
      for (int i = 0; i < batch.size(); i++) {
        first.add(device, batch.operation(i), 0, batch.operation(i).length, deadline);
      }
      first.connection.executeUninterruptibly(device, deadline);
    } catch (TransferException e) {
      lanes.onFailure(first, e);
      close();
      throw e;
    } catch (InterruptedException e) {
      throw new IllegalStateException("nothing has waited", e);
    }
  }

  /** In a thread that the caller's interrupt does not reach. */
  private void executeAside(LanedBatch batch, Duration deadline) throws TransferException {
    CompletableFuture<Void> done = new CompletableFuture<>();
    environment.execute(() -> {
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
  public void leaveFenceToOwner() {
    first.connection.leaveFenceToOwner();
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
