package io.regionfs.fs.fuse.cache.names;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.cache.names.KernelNames.Entry;
import io.regionfs.fs.fuse.cache.names.KernelNames.Suspect;
import io.regionfs.fs.fuse.cache.own.KernelInodes;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * Takes a changed name out of the kernel's cache without the lock of its directory.
 *
 * <p>One of the {@link SelfMountCalls} opens the name, and gets ESTALE for the directory's
 * attributes. The kernel repeats that walk and trusts no cached name in it, so it unhashes the
 * outdated dentry. Only then does it need the lock, to make a new one. So no other walk can find
 * the old dentry once the call has returned or sleeps on that lock.
 *
 * <p>Thread-safe. Source: LOOKUP_REVAL, lookup_fast and lookup_slow in fs/namei.c.
 */
public final class ForcedLookups {
  private static final long RETRY = Duration.ofMillis(50).toNanos();

  /** The function depends on what the compiler has inlined. A kernel without symbols says 0. */
  private static final Pattern LOCK_WAIT = Pattern.compile("lookup|walk|rwsem|down_read|^0$");

  private final KernelNames names;
  private final SelfMountCalls calls;
  private final SelfMountDescriptors descriptors;
  private final Map<Entry, Walk> byName = new ConcurrentHashMap<>();

  /** The walks that are about to get their ESTALE, by thread. */
  private final Map<Integer, Walk> beginning = new ConcurrentHashMap<>();

  private static final class Walk {
    final InodeId directory;
    final Suspect name;
    volatile int thread;
    volatile boolean repeated;

    Walk(InodeId directory, Suspect name) {
      this.directory = directory;
      this.name = name;
    }
  }

  public ForcedLookups(KernelNames names, SelfMountCalls calls) {
    this.descriptors = calls.descriptors;
    this.names = names;
    this.calls = calls;
  }

  /** Begins the work or checks it, and never waits. {@link KernelNames} gets the outcome. */
  void advance(InodeId directory, Suspect name) {
    Walk next = new Walk(directory, name);
    // A walk that began before the dentry existed may sleep without having seen it.
    Walk walk =
        byName.merge(
            name.entry(),
            next,
            (old, fresh) -> name.received() && !old.name.received() ? fresh : old);
    if (walk == next) {
      var _ =
          calls
              .start(mounted -> run(mounted, walk))
              .whenComplete((done, failure) -> byName.remove(name.entry(), walk));
    } else if (walk.name.received()
        && walk.repeated
        && sleepsOnLock(walk.thread)
        && walk.repeated) {
      names.onUnhashed(name.entry());
    }
  }

  /** Called before one of the {@link SelfMountCalls} gets attributes. */
  public void beforeAttributes(InodeId nodeId, int sender) {
    int thread = descriptors.callerOf(sender);
    Walk walk = beginning.get(thread);
    if (walk != null && walk.directory.equals(nodeId)) {
      beginning.remove(thread);
      walk.repeated = true;
      throw new FsException(Errno.ESTALE, "so that the kernel looks a changed name up again");
    }
  }

  private boolean run(KernelInodes mounted, Walk walk) {
    int directory = calls.openDirectory(mounted, walk.directory);
    boolean done = directory >= 0 && lookUp(directory, walk);
    if (directory >= 0) {
      descriptors.close(directory);
    }
    if (!done) {
      LockSupport.parkNanos(this, RETRY); // no other walk to this name begins meanwhile
    }
    return done;
  }

  private boolean lookUp(int directory, Walk walk) {
    int self = LibC.INSTANCE.gettid();
    walk.thread = self;
    beginning.put(self, walk);
    int child = calls.openChild(directory, walk.name.entry().name);
    beginning.remove(self);
    boolean done = walk.repeated && (child >= 0 || child == -Errno.ENOENT.code());
    walk.repeated = false; // the thread may soon sleep for another walk
    boolean isBack = child >= 0 && descriptors.known(child).inode() == walk.name.inode();
    if (child >= 0) {
      descriptors.close(child);
    }
    if (done && isBack) {
      names.mark(walk.name.entry(), false); // the dentry has stayed, and may be renewed
    } else if (done) {
      names.dropped(walk.directory.value(), walk.name.entry());
    }
    return done;
  }

  /** A thread that waits for the answer to a request is in state S. */
  private boolean sleepsOnLock(int caller) {
    int maker = descriptors.makerOf(caller);
    Path thread = Path.of("/proc/self/task/" + maker);
    try {
      String sleep = sleepOf(thread);
      Path function = thread.resolve("wchan");
      return !sleep.isEmpty()
          && (!Files.exists(function) || LOCK_WAIT.matcher(Files.readString(function)).find())
          && sleep.equals(sleepOf(thread))
          && maker == descriptors.makerOf(caller);
    } catch (IOException e) {
      return false; // the thread has ended, or only the call's return counts
    }
  }

  /** Empty unless the thread is in state D. The result differs from one sleep to the next. */
  private static String sleepOf(Path thread) throws IOException {
    String status = Files.readString(thread.resolve("status"));
    return status.contains("\nState:\tD")
        ? status.substring(Math.max(0, status.indexOf("voluntary_ctxt_switches")))
        : "";
  }
}
