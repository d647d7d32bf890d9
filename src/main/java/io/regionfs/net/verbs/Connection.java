package io.regionfs.net.verbs;

import java.time.Duration;

/** A reliable connection for one-sided operations on a peer's registered memory. Thread-safe. */
public interface Connection extends AutoCloseable {
  /** So long after a connection was closed, its peer has dropped it for lack of heartbeats. */
  Duration FENCED_AFTER = Duration.ofSeconds(9);

  /** A batch for {@link #execute} on any connection of the same fabric. */
  Batch newBatch();

  /**
   * Carries out the batch and waits until all of it is complete. The operations of a batch take
   * effect in order. Batches of different threads may interleave. When this method returns
   * normally, the written bytes are in the peer's memory.
   *
   * <p>After an exception, the connection is closed and the device no longer accesses this host's
   * memory. The first operations of the batch, any number of them, may have taken effect. Data that
   * was sent but not acknowledged can still reach the peer's memory, until one of these happens:
   *
   * <ul>
   *   <li>The peer notices the end of the connection: at once if it receives the disconnect,
   *       otherwise when the connection's heartbeat has been missing for 8 s.
   *   <li>The next {@link Fabric#connect} of this fabric to that peer returns.
   * </ul>
   *
   * <p>So data of the old connection never overwrites what is repeated over a new one.
   *
   * @throws InterruptedException if interrupted while waiting; this closes the connection too
   */
  void execute(Batch batch, Duration deadline) throws TransferException, InterruptedException;

  /**
   * Begins with the batch, as {@link #execute}, but does not wait. Unless this method fails, the
   * same thread must call {@link #await} afterwards. Until then, the batch and the memory that it
   * uses belong to the device.
   */
  void start(Batch batch, Duration deadline) throws TransferException, InterruptedException;

  /** Waits until a batch of {@link #start} is complete. The rest is as for {@link #execute}. */
  void await(Batch batch) throws TransferException, InterruptedException;

  /**
   * {@link #execute}, but an interrupt changes nothing: not for this batch, and not for those of
   * other threads. The thread is still interrupted afterwards.
   */
  void executeUninterruptibly(Batch batch, Duration deadline) throws TransferException;

  boolean isOpen();

  /**
   * The random number by which the peer's {@link FabricListener} knows this connection. 0 if the
   * peer's release gives none.
   */
  long ticket();

  /**
   * As {@link #close}, but the next {@link Fabric#connect} to the peer ends the connection there
   * even if no transfer was in flight. So its {@link #ticket} is void by then.
   */
  void abandon();

  /**
   * The owner promises to have the peer fence the {@link #ticket} before it repeats what has
   * failed. So the next {@link Fabric#connect} does not, whose request can name only a few
   * connections.
   */
  void leaveFenceToOwner();

  /** Ends the connection. Transfers in flight fail. May be called twice. */
  @Override
  void close();
}
