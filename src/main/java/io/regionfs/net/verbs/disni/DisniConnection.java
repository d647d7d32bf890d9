package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaEventChannel;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection that this host has opened: one queue pair with a completion queue of its own. Many
 * threads share it.
 *
 * <p>The post lock serialises posting. One of the waiting threads leads: it polls the completion
 * queue and completes the batches of all threads. When its own batch is complete, it wakes the
 * thread that waits for the oldest batch in flight. That thread leads next.
 *
 * <p>The first failure ends the connection:
 *
 * <ol>
 *   <li>The queue pair is destroyed, so that no more bytes move.
 *   <li>Every batch in flight fails.
 *   <li>The last thread that uses the connection frees the other resources. {@link #users} counts
 *       these threads.
 * </ol>
 */
final class DisniConnection implements Connection {
  private static final Logger LOG = LoggerFactory.getLogger(DisniConnection.class);

  private final DisniFabric fabric;
  private final InetSocketAddress peer;
  private final ConnectRequestData introduction;
  private final long ticket;
  private final Heartbeat heartbeat;
  private final RdmaEventChannel events;
  private final RdmaCmId id;
  private final CompletionQueue completions;
  private final int number;
  private final SendQueue sendQueue;
  private final InFlightBatches inFlight;

  private final ReentrantLock postLock = new ReentrantLock();
  private final AtomicBoolean led = new AtomicBoolean();
  private final AtomicInteger users = new AtomicInteger();
  private final AtomicBoolean closing = new AtomicBoolean();
  private final AtomicBoolean abandoned = new AtomicBoolean();
  private final AtomicBoolean released = new AtomicBoolean();
  private final CountDownLatch stopped = new CountDownLatch(1);
  private volatile String closedBecause = "closed";
  private volatile boolean isFencedByOwner;

  /**
   * The batch that is being posted. {@link #postingSequence} is its number, {@link #postingNanos}
   * its time limit. Posting should not block, but some devices do: {@link #check} then ends the
   * connection.
   */
  private volatile @Nullable DisniBatch posting;

  private volatile long postingSequence;
  private volatile long postingNanos;

  private volatile @Nullable String failure;

  /**
   * Why the connection has to end, as the keeper thread has learned from an event. The thread that
   * leads ends it, after the queued completions: these tell what has become of each batch.
   */
  private volatile @Nullable String ending;

  /**
   * Whether a heartbeat is due. On a busy connection the keeper thread gets neither the post lock
   * nor room, so the next batch takes the heartbeat along.
   */
  private volatile boolean owesHeartbeat;

  /** Whether the previous {@link #check} saw {@link #failure}. Used only by the keeper thread. */
  private boolean failureSeen;

  /**
   * The last batch that the keeper thread saw being posted; {@link #seenSince} says since when.
   * Both are used only by that thread.
   */
  private long seenSequence = -1;

  private long seenSince;

  DisniConnection(
      DisniFabric fabric,
      InetSocketAddress peer,
      ConnectRequestData introduction,
      AcceptData acceptance,
      RdmaEventChannel events,
      RdmaCmId id,
      IbvQP queuePair,
      CompletionQueue completions,
      int depth)
      throws IOException {
    this.fabric = fabric;
    this.peer = peer;
    this.introduction = introduction;
    this.ticket = acceptance.ticket();
    this.heartbeat = Heartbeat.of(fabric, acceptance);
    this.events = events;
    this.id = id;
    this.completions = completions;
    this.number = queuePair.getQp_num();
    this.sendQueue = SendQueue.of(queuePair, fabric.limits());
    this.inFlight = new InFlightBatches(sendQueue.operations(depth));
  }

  /** The number of its queue pair. */
  int queuePair() {
    return number;
  }

  @Override
  public Batch newBatch() {
    return new DisniBatch(fabric.limits(), fabric.heartbeats().sink(), fabric.flushesWrites());
  }

  @Override
  public boolean isOpen() {
    return !closing.get();
  }

  @Override
  public void execute(Batch batch, Duration deadline)
      throws TransferException, InterruptedException {
    start(batch, deadline);
    await(batch);
  }

  @Override
  public void start(Batch batch, Duration deadline) throws TransferException, InterruptedException {
    DisniBatch mine = (DisniBatch) batch;
    if (mine.requests() == 0) {
      return;
    }
    mine.deadline.set(deadline.toNanos());
    mine.seal();
    users.incrementAndGet();
    boolean started = false;
    try {
      if (mine.deadline.isHopeless()) {
        stop(null, Reason.DISCONNECTED, "a deadline had passed");
        throw TransferException.beforePosting(
            Reason.TIMED_OUT, "the deadline has passed (peer " + peer + ")");
      }
      post(mine, deadline.toNanos());
      started = true;
    } catch (InterruptedException e) {
      stop(mine, Reason.DISCONNECTED, "a waiting thread was interrupted");
      throw e;
    } finally {
      if (!started) {
        end(mine);
      }
    }
  }

  @Override
  public void await(Batch batch) throws TransferException, InterruptedException {
    DisniBatch mine = (DisniBatch) batch;
    if (mine.requests() == 0) {
      return;
    }
    try {
      mine.waiter = Thread.currentThread();
      awaitEnd(mine);
      if (mine.state == DisniBatch.FAILED) {
        throw new TransferException(mine.reason, mine.detail + " (peer " + peer + ")");
      }
    } catch (InterruptedException e) {
      stop(mine, Reason.DISCONNECTED, "a waiting thread was interrupted");
      throw e;
    } finally {
      end(mine);
    }
  }

  /** The device has nothing of the batch any more. */
  private void end(DisniBatch mine) {
    mine.state = DisniBatch.IDLE;
    mine.waiter = null;
    mine.unseal();
    leave();
  }

  @Override
  public void executeUninterruptibly(Batch batch, Duration deadline) throws TransferException {
    DisniBatch mine = (DisniBatch) batch;
    mine.isUninterruptible = true;
    mine.wasInterrupted = false;
    try {
      execute(batch, deadline);
    } catch (InterruptedException e) {
      throw new IllegalStateException("the batch cannot be interrupted", e);
    } finally {
      mine.isUninterruptible = false;
      if (mine.wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void post(DisniBatch mine, long nanos) throws TransferException, InterruptedException {
    if (!postLock.tryLock() && !awaitPostLock(mine)) {
      stop(null, Reason.DISCONNECTED, "a batch could not be posted within its deadline");
      throw TransferException.beforePosting(Reason.TIMED_OUT, "waiting to post to " + peer);
    }
    try {
      if (!postAndUnlock(mine, nanos)) {
        stop(null, Reason.DISCONNECTED, "the send queue stayed full");
        throw TransferException.beforePosting(
            Reason.TIMED_OUT, "send queue to " + peer + " stayed full");
      }
    } catch (IOException e) {
      stop(mine, Reason.DISCONNECTED, "the device took no more work: " + e.getMessage());
    }
    sendQueue.sendPosted();
  }

  /** Returns false if the send queue has had no room until the batch's deadline. */
  private boolean postAndUnlock(DisniBatch mine, long nanos)
      throws IOException, TransferException, InterruptedException {
    try {
      if (!awaitRoom(mine)) {
        return false;
      }
      if (closing.get()) {
        throw TransferException.beforePosting(
            Reason.DISCONNECTED, closedBecause + " (peer " + peer + ")");
      }
      long sequence = inFlight.add(mine);
      postingSequence = sequence;
      postingNanos = nanos;
      posting = mine;
      sendQueue.post(mine, sequence);
      postOwedHeartbeat();
      return true;
    } finally {
      posting = null;
      postLock.unlock();
    }
  }

  private boolean awaitPostLock(DisniBatch mine) throws InterruptedException {
    while (true) {
      try {
        return postLock.tryLock(mine.deadline.left(), TimeUnit.NANOSECONDS);
      } catch (InterruptedException e) {
        interrupted(mine, e);
      }
    }
  }

  /**
   * Waits until the send queue has room for the batch and a heartbeat that is owed. The caller
   * holds the post lock. Returns false at the batch's deadline.
   */
  private boolean awaitRoom(DisniBatch mine) throws InterruptedException {
    int operations = mine.requests();
    if (owesHeartbeat) {
      operations = Math.min(operations + heartbeat.batch().requests(), inFlight.depth());
    }
    while (!inFlight.hasRoom(operations) && !closing.get()) {
      checkInterrupt(mine);
      long left = mine.deadline.left();
      if (left <= 0) {
        return false;
      }
      inFlight.roomWaiter(Thread.currentThread());
      if (!inFlight.hasRoom(operations) && !closing.get()) {
        LockSupport.parkNanos(this, left);
      }
      inFlight.roomWaiter(null);
    }
    return true;
  }

  private void awaitEnd(DisniBatch mine) throws InterruptedException {
    while (mine.state == DisniBatch.IN_FLIGHT) {
      if (led.compareAndSet(false, true)) {
        try {
          lead(mine);
        } finally {
          led.set(false);
          inFlight.wakeOldest();
        }
        continue;
      }
      checkInterrupt(mine);
      checkDeadline(mine);
      if (mine.state == DisniBatch.IN_FLIGHT) {
        LockSupport.parkNanos(this, Math.max(1, mine.deadline.left()));
      }
    }
  }

  private void lead(DisniBatch mine) throws InterruptedException {
    while (mine.state == DisniBatch.IN_FLIGHT) {
      try {
        if (ending != null) {
          handleQueued();
          continue;
        }
        if (handle(completions.peek()) > 0) {
          continue;
        }
        checkInterrupt(mine);
        if (mine.state == DisniBatch.IN_FLIGHT
            && handle(completions.await(mine.deadline.sliceMillis())) == 0) {
          checkDeadline(mine);
        }
      } catch (IOException e) {
        if (e.getCause() instanceof InterruptedException) {
          interrupted(mine, (InterruptedException) new InterruptedException().initCause(e));
        } else {
          stop(mine, Reason.DISCONNECTED, "the completion queue failed: " + e.getMessage());
        }
      }
    }
  }

  private static void checkInterrupt(DisniBatch mine) throws InterruptedException {
    if (Thread.interrupted()) {
      interrupted(mine, new InterruptedException());
    }
  }

  private static void interrupted(DisniBatch mine, InterruptedException e)
      throws InterruptedException {
    if (!mine.isUninterruptible) {
      throw e;
    }
    mine.wasInterrupted = true;
  }

  /** Ends the connection if the waiting thread's time is up. */
  private void checkDeadline(DisniBatch mine) {
    if (mine.deadline.hasPassed()) {
      stop(mine, Reason.TIMED_OUT, "no completion within the deadline");
    }
  }

  /** Empties the completion queue, and then ends the connection if it is {@link #ending}. */
  private void handleQueued() throws IOException {
    String cause = ending; // read first: completions precede their event
    while (handle(completions.poll()) > 0) {
      LOG.trace("Completions from {}", peer);
    }
    if (cause != null) {
      stop(null, Reason.DISCONNECTED, cause);
    }
  }

  private int handle(int count) {
    for (int i = 0; i < count; i++) {
      int status = completions.status(i);
      DisniBatch batch = inFlight.completed(completions.id(i), status == CompletionStatus.SUCCESS);
      if (batch != null && status != CompletionStatus.SUCCESS) {
        stop(batch, CompletionStatus.reason(status), CompletionStatus.name(status));
      }
    }
    return count;
  }

  /**
   * Ends the connection. The first call does the work, the others wait for it. On return:
   *
   * <ul>
   *   <li>The device no longer accesses this host's memory.
   *   <li>If work was in flight, {@link FencedConnections} has noted the connection, so that the
   *       next connection request tells the peer; but see {@link #leaveFenceToOwner}.
   *   <li>Every batch in flight has failed: {@code culprit} with this reason, the others as
   *       disconnected.
   * </ul>
   *
   * <p>Completions that the device still delivers find no batch.
   *
   * <p>The caller must not hold the post lock, which the first call needs.
   */
  private void stop(@Nullable DisniBatch culprit, Reason reason, String detail) {
    assert !postLock.isHeldByCurrentThread();
    if (!closing.compareAndSet(false, true)) {
      awaitStopped();
      return;
    }
    closedBecause = detail;
    LOG.debug("Connection to {} ends: {}", peer, detail);
    try {
      id.disconnect();
    } catch (IOException e) {
      LOG.debug("Disconnecting from {}", peer, e);
    }
    inFlight.wakeForRoom();
    postLock.lock();
    try {
      id.destroyQP();
    } catch (IOException e) {
      LOG.warn("The queue pair to {} could not be destroyed", peer, e);
    } finally {
      postLock.unlock();
    }
    if (!inFlight.isEmpty() && !isFencedByOwner) {
      fabric.fences().endedInFlight(peer, introduction.number());
    }
    inFlight.failAll(culprit, reason, detail);
    stopped.countDown();
  }

  private void awaitStopped() {
    boolean interrupted = false;
    while (true) {
      try {
        stopped.await();
        break;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Finds problems that no waiting thread notices: the peer has left or vanished, or a batch is
   * stuck in the device. Also sends heartbeats. Called by the fabric's keeper thread.
   */
  void check() {
    users.incrementAndGet();
    try {
      DisniBatch stuck = posting;
      if (stuck != null && isOverdue(postingSequence)) {
        stop(stuck, Reason.TIMED_OUT, "the device did not take a batch within its deadline");
      }
      if (closing.get()) {
        return;
      }
      endIfFailed();
      if (peerHasLeft()) {
        ending = "the peer has closed the connection";
      }
      if (ending == null) {
        beat();
      } else {
        takeCompletions(heartbeat.batch());
      }
    } finally {
      leave();
    }
  }

  /**
   * Notes that the device has reported a failure of the queue pair. {@link #check} ends the
   * connection.
   */
  void failed(String event) {
    failure = event;
  }

  /**
   * Has the connection end if the device had reported a failure before the previous check. The
   * delay lets a failed completion arrive first, which states the reason more exactly than the
   * device's event.
   */
  private void endIfFailed() {
    String event = failure;
    if (event != null && failureSeen) {
      ending = "the device reports " + event;
    }
    failureSeen = event != null;
  }

  private void beat() {
    DisniBatch batch = heartbeat.batch();
    if (batch.state == DisniBatch.IN_FLIGHT) {
      takeCompletions(batch);
      if (batch.state == DisniBatch.IN_FLIGHT && heartbeat.isOverdue()) {
        stop(batch, Reason.TIMED_OUT, "the peer does not answer a heartbeat");
      }
    } else if (heartbeat.isDue()) {
      owesHeartbeat = true;
      if (!postLock.tryLock()) {
        takeCompletions(batch); // makes room if the batches in flight are not awaited yet
        return;
      }
      try {
        postHeartbeatAndUnlock();
      } catch (IOException e) {
        stop(batch, Reason.DISCONNECTED, "the device took no heartbeat: " + e.getMessage());
      }
      sendQueue.sendPosted();
    }
  }

  private void postHeartbeatAndUnlock() throws IOException {
    try {
      postOwedHeartbeat();
    } finally {
      postLock.unlock();
    }
  }

  /** The caller holds the post lock. */
  private void postOwedHeartbeat() throws IOException {
    DisniBatch batch = heartbeat.batch();
    if (owesHeartbeat && !closing.get() && inFlight.hasRoom(batch.requests())) {
      owesHeartbeat = false;
      if (batch.state != DisniBatch.IN_FLIGHT) { // the keeper may have asked twice
        heartbeat.next();
        sendQueue.post(batch, inFlight.add(batch));
      }
    }
  }

  /** Takes completions off the queue, unless a waiting thread is doing so. */
  private void takeCompletions(DisniBatch mine) {
    if (led.compareAndSet(false, true)) {
      try {
        handleQueued();
      } catch (IOException e) {
        stop(mine, Reason.DISCONNECTED, "the completion queue failed: " + e.getMessage());
      } finally {
        led.set(false);
        inFlight.wakeOldest();
      }
    }
  }

  /** Whether the keeper has seen this batch being posted for longer than its deadline. */
  private boolean isOverdue(long sequence) {
    long now = System.nanoTime();
    if (seenSequence != sequence) {
      seenSequence = sequence;
      seenSince = now;
    }
    return now - seenSince > postingNanos;
  }

  private boolean peerHasLeft() {
    try {
      RdmaCmEvent event = events.getCmEvent(0);
      if (event == null) {
        return false;
      }
      EventType type = CmEvents.typeOf(event);
      event.ackEvent();
      return type != EventType.RDMA_CM_EVENT_ESTABLISHED;
    } catch (IOException e) {
      LOG.debug("Events of the connection to {}", peer, e);
      return true;
    }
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
    // First, because other threads connect again as soon as they see it closed.
    if (abandoned.compareAndSet(false, true)) {
      fabric.fences().endedInFlight(peer, introduction.number());
    }
    close();
  }

  @Override
  public void close() {
    users.incrementAndGet();
    try {
      stop(null, Reason.DISCONNECTED, "closed");
    } finally {
      leave();
    }
  }

  private void leave() {
    if (users.decrementAndGet() == 0
        && stopped.getCount() == 0
        && released.compareAndSet(false, true)) {
      release();
    }
  }

  private void release() {
    sendQueue.free();
    completions.close();
    heartbeat.release();
    try {
      id.destroyId();
    } catch (IOException e) {
      LOG.warn("The identifier of {} could not be destroyed", peer, e);
    }
    closeChannel(events);
    fabric.forget(this);
  }

  static void closeChannel(RdmaEventChannel channel) {
    try {
      channel.destroyEventChannel();
    } catch (IOException e) {
      LOG.warn("An event channel could not be destroyed", e);
    }
  }
}
