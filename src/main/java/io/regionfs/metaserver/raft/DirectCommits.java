package io.regionfs.metaserver.raft;

import com.alipay.sofa.jraft.FSMCaller;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.FSMCallerImpl;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.lmax.disruptor.EventHandler;
import com.lmax.disruptor.RingBuffer;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * Lets the thread that learns of a commit apply it, and so send the reply. The engine would queue
 * the commit for its state machine's thread. This class stands between the engine's {@link
 * BallotBox} and that queue, and has the two methods that the box calls.
 *
 * <p>A commit passes the queue only while that is empty, and what is queued meanwhile waits for it.
 * So the state machine still gets one call at a time, in the engine's order.
 */
final class DirectCommits extends FSMCallerImpl {
  private final ReentrantLock applying = new ReentrantLock();
  private final BooleanSupplier allowed;
  private final FSMCaller caller;
  private final RingBuffer<?> queue;
  private final Method apply;

  private DirectCommits(FSMCaller caller, BooleanSupplier allowed)
      throws ReflectiveOperationException {
    this.caller = caller;
    this.allowed = allowed;
    queue = (RingBuffer<?>) valueOf(caller, "taskQueue");
    apply = FSMCallerImpl.class.getDeclaredMethod("doCommitted", long.class);
    apply.setAccessible(true);
  }

  /**
   * For a node that has started.
   *
   * @param allowed whether the calling thread has time to apply, and holds no lock of the engine
   */
  static void install(NodeImpl node, BooleanSupplier allowed) {
    try {
      Object ballots = field(NodeImpl.class, "ballotBox").get(node);
      DirectCommits direct = new DirectCommits((FSMCaller) valueOf(ballots, "waiter"), allowed);
      direct.shareLockWithQueue();
      field(BallotBox.class, "waiter").set(ballots, direct);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this SOFAJRaft applies entries in another way", e);
    }
  }

  private void shareLockWithQueue() throws ReflectiveOperationException {
    for (Object consumer :
        (Iterable<?>) valueOf(valueOf(caller, "disruptor"), "consumerRepository")) {
      Object processor = valueOf(consumer, "eventprocessor");
      Field handler = field(processor.getClass(), "eventHandler");
      handler.set(processor, locked((EventHandler<?>) handler.get(processor)));
    }
  }

  private <T> EventHandler<T> locked(EventHandler<T> handler) {
    return (task, sequence, last) -> {
      applying.lock();
      try {
        handler.onEvent(task, sequence, last);
      } finally {
        applying.unlock();
      }
    };
  }

  @Override
  public boolean onCommitted(long index) {
    return (allowed.getAsBoolean() && tryApply(index)) || caller.onCommitted(index);
  }

  @Override
  public boolean hasAvailableCapacity(int tasks) {
    return caller.hasAvailableCapacity(tasks);
  }

  private boolean tryApply(long index) {
    if (!applying.tryLock()) {
      return false;
    }
    try {
      boolean idle = caller.hasAvailableCapacity(queue.getBufferSize()); // false after a shutdown
      if (idle) {
        apply.invoke(caller, index);
      }
      return idle;
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("entry " + index + " was not applied", e);
    } finally {
      applying.unlock();
    }
  }

  private static Object valueOf(Object owner, String name) throws ReflectiveOperationException {
    return field(owner.getClass(), name).get(owner);
  }

  private static Field field(Class<?> type, String name) throws NoSuchFieldException {
    Field field = type.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }
}
