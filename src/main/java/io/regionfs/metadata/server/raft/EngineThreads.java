package io.regionfs.metadata.server.raft;

import com.alipay.remoting.ProtocolCode;
import com.alipay.remoting.ProtocolManager;
import com.alipay.remoting.TimerHolder;
import com.alipay.remoting.rpc.RpcRemoting;
import com.alipay.remoting.rpc.protocol.RpcProtocol;
import com.alipay.remoting.rpc.protocol.RpcProtocolV2;
import com.alipay.sofa.jraft.closure.InternalClosure;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcUtils;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.util.ThreadPoolsFactory;
import com.alipay.sofa.jraft.util.concurrent.DefaultFixedThreadsExecutorGroupFactory;
import com.alipay.sofa.jraft.util.concurrent.FixedThreadsExecutorGroup;
import com.alipay.sofa.jraft.util.timer.RaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.Timer;
import io.netty.util.HashedWheelTimer;
import io.regionfs.base.threads.DaemonThreads;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Lets the engine commit and elect at the limit of processes. It starts its threads at their first
 * use, and does not survive a failure: a candidate whose timer cannot start stays one for ever. So
 * it gets our pools where it takes any, and its other threads start early.
 */
final class EngineThreads {

  private static final int TIMER_THREADS = 2;
  private static final int CLOSURE_THREADS = 6;

  /** One for each follower. */
  private static final int SENDERS = 4;

  /** A call that gets no answer fails up to this much after its deadline. */
  private static final Duration CALL_TICK = Duration.ofMillis(100);

  private static final Set<String> PREPARED_GROUPS = new HashSet<>();

  private EngineThreads() {}

  /** To be called before the engine's first use. Its defaults are a thread for each processor. */
  static void setSizes() {
    for (String timer : List.of("election", "vote", "step_down", "snapshot")) {
      System.setProperty("jraft.timer.global_" + timer + "_timer_workers", "" + TIMER_THREADS);
    }
    System.setProperty("jraft.internal.closure.threadpool.size.min", "" + CLOSURE_THREADS);
    System.setProperty("jraft.rpc.closure.threadpool.size.min", "" + CLOSURE_THREADS);
    slowTimerOfCalls();
  }

  /**
   * The timer for the deadlines of calls wakes 100 times a second, even if there is no call. That
   * was most of an idle replica's wake-ups, and no option changes it.
   */
  private static void slowTimerOfCalls() {
    try {
      Field state = HashedWheelTimer.class.getDeclaredField("workerState");
      Field tick = HashedWheelTimer.class.getDeclaredField("tickDuration");
      AccessibleObject.setAccessible(new Field[] {state, tick}, true);
      if (state.getInt(TimerHolder.getTimer()) == HashedWheelTimer.WORKER_STATE_INIT) {
        tick.setLong(TimerHolder.getTimer(), CALL_TICK.toNanos());
      }
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("netty's timer has changed", e);
    }
  }

  /** The threads stay until the process ends. */
  static synchronized void prepare(String group) {
    if (!PREPARED_GROUPS.add(group)) {
      return;
    }
    ThreadPoolsFactory.registerThreadPool(group, new ForwardingPool());
    // Below its size, a pool starts a thread for each task.
    for (int i = 0; i < CLOSURE_THREADS; i++) {
      var _ = ThreadPoolsFactory.runClosureInThread(group, (InternalClosure) status -> {});
      var _ = RpcUtils.runInThread(() -> {});
    }
    RaftTimerFactory shared = NodeImpl.TIMER_FACTORY;
    for (Timer timer :
        List.of(
            shared.getElectionTimer(true, group),
            shared.getVoteTimer(true, group),
            shared.getStepDownTimer(true, group))) {
      for (int i = 0; i < TIMER_THREADS; i++) {
        timer.newTimeout(due -> {}, 0, TimeUnit.SECONDS);
      }
    }
  }

  /** Bolt handles the messages of other replicas in our threads. For the whole process. */
  static void useOursForCalls() {
    try {
      MethodHandles.lookup().ensureInitialized(RpcRemoting.class); // registers the protocols
    } catch (IllegalAccessException e) {
      throw new LinkageError("this Bolt registers its protocols in another way", e);
    }
    for (byte code : new byte[] {RpcProtocol.PROTOCOL_CODE, RpcProtocolV2.PROTOCOL_CODE}) {
      ProtocolManager.getProtocol(ProtocolCode.fromBytes(code))
          .getCommandHandler()
          .registerDefaultExecutor(DaemonThreads.pool("raft-transport"));
    }
  }

  /** The timer of heartbeats, which a follower does not use. */
  static void startTimer(NodeImpl node) {
    var _ = node.getTimerManager().schedule(() -> {}, 0, TimeUnit.SECONDS);
  }

  /** If this timer fails to start, all later calls to other replicas wait for it. */
  static void startTimerOfCalls() {
    TimerHolder.getTimer().newTimeout(due -> {}, 0, TimeUnit.SECONDS);
  }

  /** Keeps answers to votes away from the engine's pool, which no option replaces. */
  static InvokeCallback inOurThreads(InvokeCallback callback) {
    if (!(callback.executor() instanceof ThreadPoolExecutor engines) || engines.isShutdown()) {
      return callback;
    }
    return new InvokeCallback() {
      @Override
      public void complete(Object result, Throwable failure) {
        callback.complete(result, failure);
      }

      @Override
      public Executor executor() {
        return task -> DaemonThreads.execute(task, "raft-answer");
      }
    };
  }

  static FixedThreadsExecutorGroup senders() {
    return DefaultFixedThreadsExecutorGroupFactory.INSTANCE.newExecutorGroup(
        Stream.generate(() -> DaemonThreads.pool(1, "raft-sender"))
            .limit(SENDERS)
            .toArray(ExecutorService[]::new));
  }

  /** Takes entries in their order. The engine's own would start a thread for each new leader. */
  static AppendEntriesRequestProcessor receiver(Executor threads) {
    Executor inOrder = DaemonThreads.pool(1, "raft-receiver");
    return new AppendEntriesRequestProcessor(threads) {
      @Override
      public ExecutorSelector executorSelector() {
        return (type, header) -> inOrder;
      }

      @Override
      public void onClosed(String address, Connection connection) {
        try {
          super.onClosed(address, connection);
        } catch (RuntimeException e) {
          // It starts the unused thread in order to end it.
          if (!(e.getCause() instanceof OutOfMemoryError)) {
            throw e;
          }
        }
      }
    };
  }

  /** The engine asks for this class, and only submits tasks. */
  private static final class ForwardingPool extends ThreadPoolExecutor {
    ForwardingPool() {
      super(0, 1, 0, TimeUnit.SECONDS, new SynchronousQueue<>());
    }

    @Override
    public void execute(Runnable task) {
      DaemonThreads.execute(task, "raft-task");
    }
  }
}
