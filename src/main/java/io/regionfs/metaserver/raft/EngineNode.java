package io.regionfs.metaserver.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.util.ThreadPoolsFactory;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;

/**
 * The engine's node, to which a thread can append an entry itself. {@link #apply} wakes a thread
 * that does no more than that, to collect entries; {@link Appender} has collected them already. The
 * engine has no public method for it, so this class calls the private one of that thread.
 */
final class EngineNode extends NodeImpl {
  private static final Constructor<?> NEW_TASK;
  private static final Field ENTRY;
  private static final Field DONE;
  private static final Field EXPECTED_TERM;
  private static final Method EXECUTE;

  static {
    try {
      Class<?> task = Class.forName(NodeImpl.class.getName() + "$LogEntryAndClosure");
      NEW_TASK = task.getDeclaredConstructor();
      ENTRY = task.getDeclaredField("entry");
      DONE = task.getDeclaredField("done");
      EXPECTED_TERM = task.getDeclaredField("expectedTerm");
      EXECUTE = NodeImpl.class.getDeclaredMethod("executeApplyingTasks", List.class);
      AccessibleObject.setAccessible(
          new AccessibleObject[] {NEW_TASK, ENTRY, DONE, EXPECTED_TERM, EXECUTE}, true);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this SOFAJRaft appends entries in another way", e);
    }
  }

  EngineNode(String group, PeerId self) {
    super(group, self);
  }

  /**
   * As {@link #apply}, but in the calling thread unless that would have to wait. The task may
   * overtake others, so all earlier ones must have ended.
   */
  void applyNow(Task task) {
    if (!writeLock.tryLock()) {
      apply(task);
      return;
    }
    try {
      LogEntry entry = new LogEntry();
      entry.setData(task.getData());
      Object queued = NEW_TASK.newInstance();
      ENTRY.set(queued, entry);
      DONE.set(queued, task.getDone());
      EXPECTED_TERM.setLong(queued, task.getExpectedTerm());
      EXECUTE.invoke(this, List.of(queued));
    } catch (ReflectiveOperationException e) {
      Status failure = new Status(RaftError.EINTERNAL, "not appended: %s", e.getCause());
      var unused = ThreadPoolsFactory.runClosureInThread(getGroupId(), task.getDone(), failure);
    } finally {
      writeLock.unlock();
    }
  }
}
